"""A change in one private hook of the OpenAI Agents SDK disables only the feature that needs it."""

import importlib
import sys
from collections.abc import Awaitable, Callable
from types import SimpleNamespace

import pytest
from agents import Agent, Runner, SQLiteSession, memory
from agents.memory import OpenAIResponsesCompactionSession as Compacting
from agents.testing import ScriptedModel, assistant_message

import rejoin

HISTORY = [
    {"role": "user", "content": "weather?"},
    {"type": "function_call", "call_id": "c", "name": "weather", "arguments": "{}"},
    {"type": "function_call_output", "call_id": "c", "output": "sunny"},
    {"role": "assistant", "content": "Sunny."},
]
SUMMARY = {"type": "compaction", "encrypted_content": "summary"}
FourValues = Callable[[int | None], Awaitable[tuple[list, bool, None, int]]] | None

CHANGES = {
    "nothing": (None, lambda patch: None),
    "the window hook is removed": (
        "window",
        lambda patch: patch.delattr(memory.SessionABC, "_take_history_window"),
    ),
    "the snapshot class is removed": (
        "suffix",
        lambda patch: patch.delattr(memory.session, "_CompactionSnapshot"),
    ),
    "the snapshot needs another field": (
        "suffix",
        lambda patch: patch.setattr(
            memory.session, "_CompactionSnapshot", lambda items, complete, replace_suffix, new: 0
        ),
    ),
    "the snapshot hook takes another argument": (
        "suffix",
        lambda patch: patch.setattr(
            SQLiteSession, "_get_compaction_snapshot", lambda self, limit, branch: None
        ),
    ),
    "the read hook returns four values": (
        "arrivals",
        lambda patch: patch.setitem(
            Compacting._ensure_compaction_candidates.__annotations__, "read_items", FourValues
        ),
    ),
}


@pytest.fixture
def import_adapter(monkeypatch):
    """Imports a separate copy of the adapter while the SDK is changed."""

    def load(change):
        import rejoin.openai_agents

        monkeypatch.setattr(rejoin, "openai_agents", rejoin.openai_agents)
        for name in [name for name in sys.modules if name.startswith("rejoin.openai_agents")]:
            monkeypatch.delitem(sys.modules, name)
        with monkeypatch.context() as patch:
            change(patch)
            return importlib.import_module("rejoin.openai_agents").RejoinSession

    return load


def compacting(session, automatic=False, meanwhile=None):
    async def compact(**_):
        if meanwhile:
            await meanwhile()
        return SimpleNamespace(output=[SUMMARY], usage=None)

    client = SimpleNamespace(responses=SimpleNamespace(compact=compact))
    options = {"compaction_mode": "input", "should_trigger_compaction": lambda _: automatic}
    return Compacting("s", session, client=client, **options)


async def run(session):
    model = ScriptedModel([[assistant_message("ok")]])
    result = await Runner.run(Agent(name="a", model=model), "and?", session=session)
    assert result.final_output == "ok"
    return model.calls[0].input


@pytest.mark.parametrize("change", CHANGES)
async def test_only_the_feature_of_a_changed_hook_is_lost(
    space: rejoin.Space, import_adapter, caplog, change
):
    lost, apply = CHANGES[change]
    session_class = import_adapter(apply)
    assert len([each for each in caplog.records if each.name == "rejoin.openai_agents"]) == bool(
        lost
    )

    async def session(name, limit=None):
        created = session_class(name, space, session_settings={"limit": limit})
        await created.add_items(HISTORY)
        return created

    works = {"window": HISTORY[2] not in await run(compacting(await session("window", 2)))}

    await run(compacting(suffix := await session("suffix", 1), automatic=True))
    works["suffix"] = await suffix.get_items(99) == [*HISTORY, SUMMARY]

    arrivals, late = await session("arrivals"), {"role": "user", "content": "late"}
    wrapper = compacting(arrivals, meanwhile=lambda: arrivals.add_items([late]))
    await wrapper.run_compaction({"force": True})
    works["arrivals"] = await arrivals.get_items() == [SUMMARY, late]

    await run(compacting(whole := await session("whole"), automatic=True))
    assert await whole.get_items() == [SUMMARY]
    assert works == {feature: feature != lost for feature in works}
