"""Sessions of the OpenAI Agents SDK, through its Runner and its own tests."""

import os
import re
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

import pytest
from agents import Agent, Runner, function_tool
from agents.testing import ScriptedModel, assistant_message, function_call

import rejoin
from rejoin.openai_agents import RejoinSession
from rejoin.testing import Regions


@function_tool
def book(city: str) -> str:
    return f"booked {city}"


async def turn(space: rejoin.Space, city: str) -> list[dict]:
    """Returns what the model was shown of earlier turns."""
    call = function_call("book", {"city": city}, call_id=city)
    model = ScriptedModel([[call], [assistant_message("done", item_id=f"done-{city}")]])
    agent = Agent(name="travel", model=model, tools=[book])
    await Runner.run(agent, city, session=RejoinSession("trip", space))
    return model.calls[0].input[:-1]


async def test_the_model_sees_the_whole_turns_of_both_regions(regions: Regions) -> None:
    a, b = regions.spaces("s")
    await turn(a, "0")
    regions.settle()
    regions.cut()
    for space, city in ((a, "1"), (b, "3"), (a, "2"), (b, "4")):
        await turn(space, city)
    regions.heal()
    shown = await turn(b, "5")
    cities = [item["content"] for item in shown[::4]]
    assert "".join(cities) in ("01234", "03412")
    assert [item["call_id"] for item in shown[1::4]] == cities
    assert [item["output"] for item in shown[2::4]] == [f"booked {city}" for city in cities]


async def test_any_json_is_kept_and_a_bad_item_keeps_all_out(space: rejoin.Space) -> None:
    session = RejoinSession("user:1/a", space)
    odd = {"z": "\\\ud83d", "a": {"$bytes": "AA=="}}
    await session.add_items([odd])
    with pytest.raises(TypeError, match=re.escape("items[1]['tags']: a value of type set")):
        await session.add_items([{}, {"tags": {1}}])
    assert repr(await session.get_items()) == repr([odd])
    with pytest.raises(TypeError, match=r"node\.space"):
        RejoinSession("s", space.node)


async def test_a_session_expires(space: rejoin.Space, until: Callable) -> None:
    await RejoinSession("long", space, ttl=3600).add_items([{}])
    await RejoinSession("brief", space, ttl=0.05).add_items([{}])
    until(lambda: space["openai"].keys() == ["long"])
    assert await RejoinSession("brief", space).pop_item() is None


def test_the_sdks_own_session_tests_pass(
    sdist: Callable[[str], Path], node: rejoin.Node, environment_for
) -> None:
    files = ["tests/memory/test_session.py", "tests/memory/test_session_limit.py"]
    ran = subprocess.run(
        [sys.executable, "-m", "pytest", "-q", "--noconftest", "-p", "openai_suite", *files],
        cwd=sdist("openai-agents"),
        env=os.environ | {"PYTHONPATH": str(Path(__file__).parent)} | environment_for(node),
        capture_output=True,
        text=True,
    )
    assert ran.returncode == 0, ran.stdout + ran.stderr
    assert int(re.findall(r"(\d+) passed", ran.stdout)[-1]) >= 48  # later versions add tests
