"""OpenAI sessions that two regions compact, rewrite or resume at the same time."""

import json
import random
import uuid
from pathlib import Path
from types import SimpleNamespace

import pytest
from agents import Agent, Runner, SQLiteSession
from agents.extensions.memory.encrypt_session import EncryptedSession
from agents.memory import OpenAIResponsesCompactionSession
from agents.testing import ScriptedModel, assistant_message
from agents.tool import DEFAULT_APPROVAL_REJECTION_MESSAGE

from rejoin.openai_agents import RejoinSession

VECTORS = json.loads((Path(__file__).parents[3] / "tests/vectors/openai_sessions.json").read_text())


def user(text):
    return {"role": "user", "content": text}


def reply(text):
    return {"role": "assistant", "content": text}


def call(name):
    return {"type": "function_call", "call_id": name, "name": "pay", "arguments": "{}"}


def output(name, text="paid"):
    return {"type": "function_call_output", "call_id": name, "output": text}


def label(item):
    if "call_id" in item:
        return ("out:" if "output" in item else "call:") + item["call_id"]
    content = item.get("content", "summary")
    return content if isinstance(content, str) else content[0]["text"]


def compacting(session, meanwhile=None, automatic=False):
    """As the API does: user messages return in normal form, followed by one opaque summary."""

    async def compact(input, **_):
        if meanwhile:
            await meanwhile()
        kept = [
            {"type": "message", "id": uuid.uuid4().hex, **user([part])}
            for item in input
            if item.get("role") == "user"
            for part in [{"type": "input_text", "text": label(item)}]
        ]
        summary = {"type": "compaction", "encrypted_content": uuid.uuid4().hex}
        return SimpleNamespace(output=[*kept, summary], usage=None)

    return OpenAIResponsesCompactionSession(
        "s",
        session,
        client=SimpleNamespace(responses=SimpleNamespace(compact=compact)),
        compaction_mode="input",
        should_trigger_compaction=lambda _: automatic,
    )


async def compact(session):
    await compacting(session).run_compaction({"force": True})


async def rewrite(session, items):
    await session.clear_session()
    await session.add_items(items)


@pytest.fixture(scope="module")
def regions(tmp_path_factory, open_regions):
    with open_regions(tmp_path_factory.mktemp("regions")) as both:
        yield both


@pytest.fixture(params=["ab", "ba"])
def split(request, regions):
    """Gives two partitioned sessions with a shared past. Both list orders occur."""

    async def start(*past, tagged=True):
        name = uuid.uuid4().hex
        spaces = regions.spaces("s")[:: 1 if request.param == "ab" else -1]
        a, b = (RejoinSession(name, space) for space in spaces)
        if tagged:
            await a.add_items(list(past))
        else:  # as release 761828f stores them
            spaces[0]["openai"].list(name).extend(map(json.dumps, past))
        regions.heal()
        regions.cut()
        return a, b

    return start


async def merged(regions, a, b):
    regions.heal()
    items = await a.get_items()
    assert await b.get_items() == items
    for limit in range(1, len(items) + 2):
        assert await a.get_items(limit) == items[-limit:]
    return [label(item) for item in items]


def items_of(names):
    def compaction(text):
        return {"type": "compaction", "encrypted_content": text}

    kinds = {each.__name__: each for each in (user, reply, call, output, compaction)}
    return [kinds[kind](*fields) for kind, *fields in (name.split(":") for name in names)]


@pytest.mark.parametrize("vector", VECTORS["vectors"], ids=lambda vector: vector["name"])
async def test_shared_vector(regions, split, vector):
    sessions = await split(*items_of(vector["past"]))
    for session, steps in zip(sessions, (vector["a"], vector["b"]), strict=True):
        for step, *names in steps:
            if step in ("add", "replace"):
                await getattr(session, f"{step}_items")(items_of(names))
            else:
                await {"pop": session.pop_item, "clear": session.clear_session}[step]()
    await merged(regions, *sessions)
    assert await sessions[0].get_items() in map(items_of, vector["expected"])


@pytest.mark.parametrize("tagged", [True, False])
async def test_both_regions_compact_the_same_past(regions, split, tagged):
    a, b = await split(user("yes"), reply("ok"), user("yes"), reply("paid"), tagged=tagged)
    await compact(a)
    await compact(b)
    assert await merged(regions, a, b) == ["yes", "yes", "summary"]
    assert label(await b.pop_item()) == "summary"
    assert label(await b.pop_item()) == "yes"
    assert await merged(regions, a, b) == ["yes"]


async def test_each_region_keeps_the_summary_of_its_own_turns(regions, split):
    a, b = await split(user("past"), reply("ok"))
    for session in a, b:
        await session.add_items([user("go on"), reply("done")])
        await compact(session)
    assert await merged(regions, a, b) == ["past", "go on", "summary", "go on", "summary"]


@pytest.mark.parametrize("times", [1, 2])
async def test_a_summary_that_covers_the_other_replaces_it(regions, split, times):
    a, b = await split(user("past"), reply("ok"))
    await compact(b)
    if times == 2:
        await compact(a)
    await a.add_items([user("more"), reply("done")])
    await compact(a)
    assert await merged(regions, a, b) == ["past", "more", "summary"]


@pytest.mark.parametrize("by_hand", [False, True])
async def test_a_concurrent_turn_follows_the_summary(regions, split, by_hand):
    a, b = await split(user("past"), reply("ok"))
    await b.add_items([user("new"), reply("done")])
    await (rewrite(a, [user("past"), reply("summary")]) if by_hand else compact(a))
    assert await merged(regions, a, b) == ["past", "summary", "new", "done"]


async def test_a_turn_that_arrives_during_compaction_is_kept(regions, split):
    a, b = await split(user("past"), reply("ok"))

    async def arrive():
        await b.add_items([user("new"), reply("done")])
        regions.heal()

    await compacting(a, arrive).run_compaction({"force": True})
    assert await merged(regions, a, b) == ["past", "summary", "new", "done"]


async def test_compaction_sees_turns_that_were_replicated_since_its_last_read(regions, split):
    a, b = await split(user("past"), reply("ok"))
    wrapper = compacting(a)
    await wrapper.run_compaction()
    await b.add_items([user("new"), reply("done")])
    regions.heal()
    await wrapper.run_compaction({"force": True})
    assert await merged(regions, a, b) == ["past", "new", "summary"]


async def test_encrypted_compaction_in_both_regions(regions, split):
    sessions = await split()
    a, b = (EncryptedSession("s", compacting(one), encryption_key="k") for one in sessions)
    await a.add_items([user("past"), reply("ok")])
    regions.heal()
    regions.cut()
    for session in a, b:
        await session.run_compaction({"force": True})
    assert await merged(regions, a, b) == ["past", "summary"]


@pytest.mark.parametrize("one_by_one", [False, True])
async def test_trimming_to_different_lengths_keeps_the_order(regions, split, one_by_one):
    past = [user("1"), reply("2"), user("3"), call("c"), output("c"), user("4"), reply("5")]
    a, b = await split(*past)
    for session, kept in (a, past[-2:]), (b, past[2:]):
        await session.clear_session()
        for batch in [[item] for item in kept] if one_by_one else [kept]:
            await RejoinSession(session.session_id, session._space).add_items(batch)
    assert await merged(regions, a, b) == ["3", "call:c", "out:c", "4", "5"]


@pytest.mark.parametrize("tagged", [True, False])
async def test_popping_and_adding_again_in_both_regions(regions, split, tagged):
    a, b = await split(user("1"), call("c"), output("c"), reply("2"), tagged=tagged)
    for session in a, b:
        popped = [await session.pop_item() for _ in range(3)]
        await session.add_items([*popped[:0:-1], reply("edited")])
    assert await merged(regions, a, b) == ["1", "call:c", "out:c", "edited"]


async def test_a_call_that_ran_outranks_a_concurrent_rejection(regions, split):
    a, b = await split(user("pay"), call("c"))
    await a.add_items([output("c"), reply("done")])
    await b.add_items([output("c", DEFAULT_APPROVAL_REJECTION_MESSAGE), reply("done")])
    assert await merged(regions, a, b) == ["pay", "call:c", "out:c", "done", "done"]
    assert (await a.get_items())[2] == output("c")


async def test_an_edited_message_does_not_return_from_a_concurrent_compaction(regions, split):
    a, b = await split(user("hello"), reply("hi"), user("send 900"))
    await a.pop_item()
    await a.add_items([user("send 90")])
    await compact(b)
    assert await merged(regions, a, b) == ["hello", "summary", "send 90"]
    await a.pop_item()
    assert await merged(regions, a, b) == ["hello", "summary"]


async def say_and_rewrite(regions, sessions, seed):
    draw = random.Random(seed)
    asked = []
    for _ in range(6):
        regions.cut()
        for session in draw.choices(sessions, k=5):
            action = draw.choice(["turn", "turn", "compact", "rewrite", "pop"])
            if action == "turn":
                asked.append(name := f"q{len(asked)}")
                await session.add_items([user(name), call(name)])
                await session.add_items([output(name), reply("ok")])
            elif action == "compact":
                await compact(session)
            elif action == "rewrite":
                await rewrite(session, await session.get_items())
            else:
                popped = [await session.pop_item() for _ in range(draw.randint(1, 4))]
                await session.add_items([item for item in reversed(popped) if item])
        shown = await merged(regions, *sessions)
        assert sorted(name for name in shown if name[0] == "q") == sorted(asked)
        calls = [index for index, name in enumerate(shown) if name.startswith("call:")]
        assert len({shown[index] for index in calls}) == len(calls)
        outputs = [(index, name) for index, name in enumerate(shown) if name.startswith("out:")]
        assert outputs == [(index + 1, shown[index].replace("call", "out")) for index in calls]


@pytest.mark.parametrize("seed", range(4))
@pytest.mark.slow_over_http
async def test_random_partitions_keep_each_message_once(regions, split, seed):
    await say_and_rewrite(regions, await split(), seed)


def test_simulated_partitions_keep_each_message_once(simulate_regions):
    async def schedule(regions, seed):
        sessions = [RejoinSession("s", space) for space in regions.spaces("s")]
        await say_and_rewrite(regions, sessions, seed)
        agent = Agent(name="travel", model=ScriptedModel([[assistant_message("Booked.")]]))
        await Runner.run(agent, "Book it.", session=sessions[0])
        assert (await merged(regions, *sessions))[-2:] == ["Book it.", "Booked."]

    simulate_regions(schedule, 4)


@pytest.mark.parametrize("seed", range(5))
async def test_one_region_reads_exactly_what_sqlite_reads(space, seed):
    draw = random.Random(seed)
    ours, theirs = RejoinSession("s", space), SQLiteSession("s")
    summary = {"type": "compaction", "encrypted_content": "x"}
    items = [user("a"), user("b"), reply("a"), call("c"), output("c"), output("d"), summary, {}]
    for _ in range(150):
        batch = draw.choices(items, k=draw.randint(1, 3))
        limit = draw.choice([None, 2])
        calls = [("add_items", batch), ("pop_item",), ("get_items", limit), ("clear_session",)]
        [(method, *arguments)] = draw.choices(calls, [4, 4, 2, 0.5])
        assert await getattr(ours, method)(*arguments) == await getattr(theirs, method)(*arguments)


@pytest.mark.parametrize("automatic", [False, True])
@pytest.mark.parametrize("limit", [1, 2, 3, 5, None])
async def test_a_window_under_the_compaction_wrapper_is_as_with_sqlite(space, limit, automatic):
    async def run(session):
        await session.add_items([user("weather?"), call("c"), output("c"), reply("sunny")])
        model = ScriptedModel([[assistant_message(f"ok {n}", item_id=f"m{n}")] for n in range(3)])
        wrapper = compacting(session, automatic=automatic)
        for number in range(3):
            await Runner.run(Agent(name="a", model=model), f"and {number}?", session=wrapper)
        histories = [*(one.input for one in model.calls), await session.get_items(100)]
        return [[label(item) for item in items] for items in histories]

    settings = {"limit": limit}
    expected = await run(SQLiteSession("s", session_settings=settings))
    assert await run(RejoinSession("s", space, session_settings=settings)) == expected


@pytest.mark.parametrize("encrypted", [False, True])
async def test_automatic_compaction_replaces_the_history_after_each_run(space, encrypted):
    session = RejoinSession("s", space)
    if encrypted:
        session = EncryptedSession("s", session, encryption_key="secret")
    model = ScriptedModel([[assistant_message("ok", item_id=f"m{n}")] for n in range(2)])
    wrapper = compacting(session, automatic=True)
    for question in "12":
        result = await Runner.run(Agent(name="a", model=model), question, session=wrapper)
        assert result.final_output == "ok"
    assert [label(item) for item in await session.get_items()] == ["1", "2", "summary"]


async def test_an_item_that_arrives_once_a_compaction_has_its_input_is_kept(space):
    def approve(_):
        space["openai"].list("s").insert(0, json.dumps(reply("from another region")))
        return True

    session = RejoinSession("s", space)
    await session.add_items([user("past"), reply("ok")])
    wrapper = compacting(session)
    wrapper.should_trigger_compaction = approve
    await wrapper.run_compaction()
    assert [label(i) for i in await session.get_items()] == [
        "past",
        "summary",
        "from another region",
    ]


async def test_compaction_does_not_bypass_a_subclass(space):
    class Shouting(RejoinSession):
        async def add_items(self, items):
            await super().add_items([item | {"seen": True} for item in items])

    session = Shouting("s", space)
    await session.add_items([user("past"), reply("ok")])
    await compact(session)
    assert [item["seen"] for item in await session.get_items()] == [True, True]
