"""The session store of the Claude Agent SDK, as the SDK's own functions read it."""

import asyncio
import itertools
import random
from collections.abc import Callable

import claude_agent_sdk as sdk
import pytest
from claude_agent_sdk.testing import run_session_store_conformance

import rejoin
from rejoin.claude_agent import RejoinSessionStore as Store
from rejoin.testing import Regions

SESSION = "11111111-2222-4333-8444-555555555555"
PROJECT = sdk.project_key_for_directory("/project")
KEY = {"project_key": PROJECT, "session_id": SESSION}


def entry(uuid: str, parent: str | None, kind: str = "user", content: object = None) -> dict:
    message = {"role": kind, "content": content or uuid}
    return {"type": kind, "uuid": uuid, "parentUuid": parent, "message": message}


async def conversation(store: Store) -> list[str]:
    return [m.uuid for m in await sdk.get_session_messages_from_store(store, SESSION, "/project")]


async def test_the_conformance_suite_passes_with_all_optional_parts(node: rejoin.Node) -> None:
    assert {name for name in vars(sdk.SessionStore) if name[0] != "_"} <= vars(Store).keys()
    numbers = itertools.count()
    await run_session_store_conformance(lambda: Store(node.space(f"claude-{next(numbers)}")))


@pytest.mark.parametrize("seed", range(3))
async def test_every_turn_of_both_regions_stays_readable(regions: Regions, seed: int) -> None:
    draw = random.Random(seed)
    stores = [Store(space) for space in regions.spaces("s")]
    turns = 0
    for _ in range(5):
        regions.cut()
        for store in draw.choices(stores, k=4):
            last = [None, *await conversation(store)][-1]
            await store.append(KEY, [entry(f"q{turns}", last)])
            await store.append(KEY, [entry(f"a{turns}", f"q{turns}", "assistant")])
            turns += 1
        regions.heal()
        here, there = [await conversation(store) for store in stores]
        assert here == there and len(here) == 2 * turns
        assert [name.replace("q", "a") for name in here[::2]] == here[1::2]


async def test_an_answer_follows_its_call_and_a_rewind_stays_one(regions: Regions) -> None:
    a, b = (Store(space) for space in regions.spaces("s"))
    await a.append(KEY, [entry("q", None), entry("call", "q", "assistant")])
    regions.settle()
    regions.cut()
    await b.append(KEY, [entry("other", "call")])
    await a.append(KEY, [entry("result", "call", content=[{"type": "tool_result"}])])
    regions.heal()
    await a.append(KEY, [entry("done", "result", "assistant")])  # its process never loaded again
    regions.settle()
    assert await conversation(b) == ["q", "call", "result", "done", "other"]
    await b.append(KEY, [entry("anew", "q")])
    assert await conversation(b) == ["q", "anew"]


async def test_the_summary_has_what_both_regions_said(regions: Regions) -> None:
    a, b = (Store(space) for space in regions.spaces("s"))
    await a.append(KEY, [entry("q", None)])
    regions.settle()
    regions.cut()
    await sdk.rename_session_via_store(a, SESSION, "Trip", "/project")
    await sdk.tag_session_via_store(b, SESSION, "urgent", "/project")
    regions.heal()
    for _ in range(2):
        (info,) = await sdk.list_sessions_from_store(a, "/project")
        assert (info.custom_title, info.tag, info.first_prompt) == ("Trip", "urgent", "q")
        await a.append(KEY, [{"type": "mode"}])


async def test_racing_appends_keep_their_order_and_repeats_count_once(space: rejoin.Space) -> None:
    stores = {"a": Store(space), "b": Store(space)}
    await asyncio.gather(
        *(
            store.append(KEY, [{"type": "same", "uuid": "u"}, {"type": name, "n": n}])
            for n in range(10)
            for name, store in stores.items()
        )
    )
    loaded = await stores["a"].load(KEY)
    assert len(loaded) == 21
    for name in stores:
        assert [one["n"] for one in loaded if one["type"] == name] == list(range(10))


async def test_a_session_expires_with_its_subagents(space: rejoin.Space, until: Callable) -> None:
    await Store(space).append(KEY | {"subpath": "subagents/1"}, [{"type": "x"}])
    store = Store(space, ttl=0.05)
    await store.append(KEY, [{"type": "x"}])
    until(lambda: SESSION not in space["claude"][PROJECT])
    assert await store.list_sessions(PROJECT) == await store.list_subkeys(KEY) == []
