"""The session store of the Claude Agent SDK, as the SDK's own functions read it."""

import asyncio
import itertools
import random
from collections.abc import Callable

import claude_agent_sdk as sdk
import pytest
from claude_agent_sdk.testing import run_session_store_conformance

import rejoin
from rejoin._adapters import UNKNOWN_OUTCOME
from rejoin.claude_agent import RejoinSessionStore as Store
from rejoin.testing import Regions, check_messages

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


def compaction(name, last):
    boundary = {"type": "system", "subtype": "compact_boundary", "uuid": f"boundary-{name}"}
    summary = entry(f"summary-{name}", boundary["uuid"]) | {"isCompactSummary": True}
    return [boundary | {"parentUuid": None, "logicalParentUuid": last}, summary]


def tool(uuid, parent):
    if uuid == "call":
        return entry(uuid, parent, "assistant", [{"type": "tool_use", "id": "t"}])
    return entry(uuid, parent, content=[{"type": "tool_result", "tool_use_id": "t"}])


@pytest.fixture(params=[1, -1])
async def split(request, regions):
    """Two partitioned stores that share `PAST`, in both list orders."""
    a, b = (Store(space) for space in regions.spaces("s")[:: request.param])
    for one in PAST:
        await a.append(KEY, [one])
    regions.settle()
    regions.cut()
    return a, b


PAST = [entry("q", None), {"type": "tag", "tag": "x"}, entry("a", "q", "assistant")]


async def test_a_turn_follows_a_concurrent_compaction(regions, split):
    a, b = split
    await a.append(KEY, [*compaction("a", "a"), entry("a2", "summary-a")])
    await b.append(KEY, [entry("b1", "a")])
    regions.heal()
    assert await conversation(a) == await conversation(b) == ["summary-a", "a2", "b1"]


async def test_two_compactions_show_the_past_once_and_every_later_turn(regions, split):
    for store, n in zip(split, "ab", strict=True):
        turns = [entry(f"{n}1", "a"), *compaction(n, f"{n}1"), entry(f"{n}2", f"summary-{n}")]
        await store.append(KEY, turns)
    regions.heal()
    shown = await conversation(split[0])
    assert shown in (["summary-a", "a2", "b1", "b2"], ["summary-b", "b2", "a1", "a2"])
    await split[1].append(KEY, [*compaction("all", shown[-1]), entry("next", "summary-all")])
    assert await conversation(split[1]) == ["summary-all", "next"]


async def test_deleting_and_appending_again_in_both_regions(regions, split):
    for store, name in zip(split, "xy", strict=True):
        await store.delete(KEY)
        await store.append(KEY, [*PAST, entry(name, "a")])
    regions.heal()
    assert "".join(await conversation(split[0])) in ("qaxy", "qayx")
    assert len(await split[1].load(KEY)) == len(PAST) + 2


async def test_a_rewritten_transcript_keeps_its_turn_next_to_a_concurrent_one(regions, split):
    a, b = split
    await a.delete(KEY)
    await a.append(KEY, [*PAST, entry("x", "a")])
    await b.append(KEY, [entry("y", "a")])
    regions.heal()
    assert "".join(await conversation(a)) in ("qaxy", "qayx")


async def test_trimming_to_different_lengths_keeps_the_order(regions, split):
    a, b = split
    for store, kept in (a, [entry("a", None, "assistant")]), (b, PAST):
        await store.delete(KEY)
        await store.append(KEY, kept)
    regions.heal()
    assert await conversation(a) == ["q", "a"]


@pytest.mark.parametrize("deletes", [False, True])
async def test_a_call_has_one_result_and_a_result_has_its_call(regions, split, deletes):
    a, b = split
    await a.append(KEY, [tool("call", "a")])
    regions.heal()
    regions.cut()
    await (a.delete(KEY) if deletes else a.append(KEY, [tool("result-a", "call")]))
    await b.append(KEY, [tool("result-b", "call"), entry("done", "result-b", "assistant")])
    regions.heal()
    shown = [name.split("-")[0] for name in await conversation(a)]
    assert shown == (["done"] if deletes else ["q", "a", "call", "result", "done"])


async def test_a_call_that_ran_outranks_a_concurrent_rejection(regions, split):
    a, b = split
    await a.append(KEY, [tool("call", "a")])
    regions.heal()
    regions.cut()
    paid = {"type": "tool_result", "tool_use_id": "t", "content": "paid"}
    await a.append(KEY, [entry("ran", "call", content=[paid])])
    await b.append(KEY, [entry("rejected", "call", content=[paid | {"is_error": True}])])
    regions.heal()
    _, _, _, result = await sdk.get_session_messages_from_store(a, SESSION, "/project")
    assert result.message["content"] == [paid]


@pytest.mark.parametrize("compacts", [False, True])
@pytest.mark.parametrize("turns", [[], ["b1"]])
async def test_an_edited_message_does_not_return_from_another_branch(
    regions, split, turns, compacts
):
    a, b = split
    await b.append(KEY, [entry("900", "a")])
    regions.heal()
    regions.cut()
    await a.append(KEY, [entry("90", "a")])
    rest = [entry("sent 900", "900", "assistant"), *compaction("b", "sent 900") * compacts]
    await b.append(KEY, rest + [entry(turn, rest[-1]["uuid"]) for turn in turns])
    regions.heal()
    shown = await conversation(a)
    assert sorted(shown) == sorted(["q", "a", "90", *turns])
    await b.append(KEY, [entry("next", shown[-1])])
    assert await conversation(b) == [*shown, "next"]


@pytest.mark.parametrize("order", [1, -1])
async def test_a_message_during_a_tool_call_follows_that_turn(regions, order):
    a, b = (Store(space) for space in regions.spaces("s"))
    await a.append(KEY, [entry("q", None), tool("call", "q")])
    appends = [(a, tool("result", "call")), (b, entry("second", "call"))][::order]
    for store, line in (*appends, (a, entry("done", "result", "assistant"))):
        regions.settle()
        await store.append(KEY, [line])
    assert await conversation(a) == ["q", "call", "result", "done", "second"]


async def results_for_the_model(store):
    messages = [
        m.message for m in await sdk.get_session_messages_from_store(store, SESSION, "/project")
    ]
    check_messages(messages)
    blocks = [block for m in messages if isinstance(m["content"], list) for block in m["content"]]
    return {b["tool_use_id"]: b.get("content") for b in blocks if b["type"] == "tool_result"}


async def test_a_call_without_a_result_has_an_unknown_outcome_until_it_arrives(regions, split):
    a, b = split
    await a.append(KEY, [entry("pay", "a"), tool("call", "pay")])
    await b.append(KEY, [entry("hello", "a"), entry("hi", "hello", "assistant")])
    regions.heal()
    assert await results_for_the_model(b) == {"t": UNKNOWN_OUTCOME}
    await b.append(KEY, [entry("next", (await conversation(b))[-1])])
    assert await results_for_the_model(b) == {"t": UNKNOWN_OUTCOME}
    paid = {"type": "tool_result", "tool_use_id": "t", "content": "paid"}
    await a.append(KEY, [entry("result", "call", content=[paid])])
    regions.settle()
    assert await results_for_the_model(b) == {"t": "paid"}
    assert {*await conversation(b)} == {"q", "a", "pay", "call", "result", "hello", "hi", "next"}


async def test_only_the_unanswered_one_of_parallel_calls_has_an_unknown_outcome(regions, split):
    a, b = split
    first, second = (
        tool("call", "pay"),
        entry("other", "call", "assistant", [{"type": "tool_use", "id": "u"}]),
    )
    first["message"]["id"] = second["message"]["id"] = "msg_1"
    paid = {"type": "tool_result", "tool_use_id": "u", "content": "paid"}
    await a.append(
        KEY, [entry("pay", "a"), first, second, entry("result", "other", content=[paid])]
    )
    await b.append(KEY, [entry("hello", "a")])
    regions.heal()
    shown = await sdk.get_session_messages_from_store(b, SESSION, "/project")
    note = shown[[message.uuid for message in shown].index("result") + 1].message["content"]
    assert [(block["tool_use_id"], block["content"]) for block in note] == [("t", UNKNOWN_OUTCOME)]
    assert len(shown) == 8
