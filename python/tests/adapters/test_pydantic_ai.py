"""Pydantic AI conversations, through the framework's scripted model."""

import asyncio
import json
import random
import uuid
from collections import Counter
from contextlib import suppress
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from decimal import Decimal
from functools import partial
from pathlib import Path
from unittest import mock

import pytest
from pydantic_ai import (
    Agent,
    BinaryImage,
    CallDeferred,
    Conversation,
    ConversationTypeAdapter,
    DeferredToolRequests,
    RunContext,
    RunUsage,
    UsageLimits,
)
from pydantic_ai.capabilities import AbstractCapability, CompactionResult, HandleDeferredToolCalls
from pydantic_ai.conversation_store import ConversationConflict, InMemoryConversationStore
from pydantic_ai.exceptions import UserError
from pydantic_ai.messages import (
    CompactionPart,
    ModelRequest,
    ModelResponse,
    TextPart,
    ToolCallPart,
    ToolReturnPart,
    UserPromptPart,
    post_compaction_window,
    repair_messages,
)
from pydantic_ai.models.function import DeltaToolCall, FunctionModel
from pydantic_ai.ui.vercel_ai import VercelAIAdapter

from rejoin._adapters import CANCELLED, UNKNOWN_OUTCOME
from rejoin.pydantic_ai import ApprovalRefused, ApproveOnce, RejoinConversationStore
from rejoin.pydantic_ai._merge import STILL_WAITING
from rejoin.testing import Regions, check_messages

VECTORS = json.loads((Path(__file__).parents[3] / "tests/vectors/openai_sessions.json").read_text())

pytestmark = pytest.mark.slow_over_http


def labels(messages):
    def label(part):
        if isinstance(part, ToolCallPart):
            return f"call:{part.args_as_dict().get('order', part.tool_call_id)}"
        return f"summary:{part.content}" if isinstance(part, CompactionPart) else part.content

    return [label(part) for message in messages for part in message.parts]


def prompts(messages):
    """Those that the model can read, directly or in a summary."""
    parts = [part for message in post_compaction_window(messages) for part in message.parts]
    summarized = [t for p in parts if isinstance(p, CompactionPart) for t in json.loads(p.content)]
    return [*summarized, *(p.content for p in parts if isinstance(p, UserPromptPart))]


class Summarize(AbstractCapability):
    async def compact_history(self, ctx, request):
        part = CompactionPart(json.dumps(prompts(request.messages[:-1])))
        return CompactionResult(
            messages=[ModelRequest([part]), request.messages[-1]], part=part, handler="test"
        )


class App:
    """For the prompt "pay+look 7", the model calls those tools. It always reuses the call IDs."""

    def __init__(self, space, paid=None, name="c", timeout=60, **options):
        self.store = RejoinConversationStore(space, **options)
        self.space, self.name, self.paid = space, name, [] if paid is None else paid
        self.is_model_down, self.while_paying = False, None
        self.agent = Agent(
            FunctionModel(self.model, stream_function=self.stream),
            output_type=[str, DeferredToolRequests],
            capabilities=[ApproveOnce(self.store, timeout=timeout), Summarize()],
        )

        @self.agent.tool_plain(requires_approval=True)
        async def pay(order: str):
            self.paid.append(order)
            if self.while_paying:
                await self.while_paying()
            return f"paid {order}"

        @self.agent.tool_plain
        async def look(order: str):
            return f"found {order}"

        @self.agent.tool
        async def ask(ctx: RunContext, order: str):
            raise CallDeferred

    async def model(self, messages, _):
        check_messages(messages)
        if self.is_model_down:
            raise ConnectionError("the model is down")
        last = messages[-1].parts[-1]
        if isinstance(last, UserPromptPart) and " " in last.content:
            tools, order = last.content.split()
            calls = enumerate(tools.split("+"))
            return ModelResponse([ToolCallPart(t, {"order": order}, f"c{n}") for n, t in calls])
        return ModelResponse([TextPart("ok")])

    async def stream(self, messages, info):
        for n, part in enumerate((await self.model(messages, info)).parts):
            if isinstance(part, TextPart):
                yield part.content
            else:
                call = part.tool_name, part.args_as_json_str()
                yield {n: DeltaToolCall(*call, tool_call_id=part.tool_call_id)}

    async def load(self):
        return await self.store.load(self.name) or Conversation(conversation_id=self.name)

    async def run(self, prompt=None, conversation=None, **options):
        options |= {"usage_limits": UsageLimits(request_limit=None)}
        conversation = conversation or await self.load()
        result = await self.agent.run(prompt, conversation=conversation, **options)
        await self.store.save(result)
        return result.conversation

    async def answer(self, conversation=None, approve=True, **options):
        conversation = conversation or await self.load()
        results = answers(conversation, approve)
        return await self.run(None, conversation, deferred_tool_results=results, **options)

    async def shown(self):
        return labels((await self.load()).messages)


def answers(conversation, approve=True):
    requests = conversation.deferred_tool_requests
    return requests.build_results(
        approvals={call.tool_call_id: approve for call in requests.approvals},
        calls={call.tool_call_id: "answered" for call in requests.calls},
    )


def serialized(conversation):
    return ConversationTypeAdapter.validate_json(ConversationTypeAdapter.dump_json(conversation))


async def refusal(attempt):
    with pytest.raises(ApprovalRefused) as refused:
        await attempt
    return refused.value.reason


@pytest.fixture(scope="module")
def regions(tmp_path_factory, open_node):
    with mock.patch("rejoin.open", partial(open_node, exclusive={"wait_ms": 100})):
        both = Regions(tmp_path_factory.mktemp("regions"))
    with both:
        yield both


@pytest.fixture(params=["ab", "ba"])
def apps(request, regions):
    """One conversation in two regions. Both list orders occur."""
    spaces = regions.spaces("s")[:: 1 if request.param == "ab" else -1]
    regions.heal()
    paid, name = [], uuid.uuid4().hex
    return [App(space, paid, name) for space in spaces]


@pytest.fixture
def app(space):
    return App(space)


def split(regions):
    regions.heal()
    regions.cut()


async def merged(regions, apps):
    regions.heal()
    here, there = [await app.load() for app in apps]
    assert here == there
    check_messages(repair_messages(here.messages, repair_last_response=False), allow_pending=True)
    return here


# Merges


def messages_of(names, time):
    messages = []
    for kind, text, *output in (name.split(":") for name in names):
        kind = "compaction" if text.startswith("summary") else kind
        if kind == "output":
            outcome = "denied" if "not approved" in output[0] else "success"
            part = ToolReturnPart("pay", output[0], text, outcome=outcome, timestamp=time)
        else:
            part = {
                "user": UserPromptPart(text, timestamp=time),
                "reply": TextPart(text),
                "call": ToolCallPart("pay", {}, text),
                "compaction": CompactionPart(text),
            }[kind]
        if kind == "call" and messages and isinstance(messages[-1].parts[-1], ToolCallPart):
            messages[-1].parts.append(part)
        else:
            message = ModelResponse if kind in ("reply", "call") else ModelRequest
            messages.append(message([part], timestamp=time + timedelta(seconds=len(messages))))
    return messages


async def apply_steps(app, steps):
    past = (await app.load()).messages
    for step, *names in steps:
        conversation = await app.load()
        kept = {"add": conversation.messages, "pop": conversation.messages[:-1]}.get(step, [])
        unused = [old for old in [*past, *conversation.messages] if old not in kept]
        for new in messages_of(names, datetime.now(UTC)):
            same = [old for old in unused if labels([old]) == labels([new]) and old not in kept]
            kept = [*kept, same[0] if same else new]
            if is_prompt(new) and not same:
                unused = []
        conversation.messages = kept
        await app.store.save(conversation)


# Here, a message has an identity, and a summary that lacks a correction gives way to the originals.
OTHER_OUTCOMES = {
    "the same edit on both sides counts once": ["1", "call:c", "paid", "edited", "edited"],
    "an edited message does not return from a compaction": ["hello", "hi", "send 90"],
    "an output goes with a call that was compacted": ["pay", "call:c", "paid", "done"],
}


@pytest.mark.socket_only
async def test_shared_vectors(regions, apps):
    pairs = []
    for vector in VECTORS["vectors"]:
        name = apps[0].name + vector["name"]
        pairs.append([App(app.space, name=name) for app in apps])
        past = messages_of(vector["past"], datetime(2020, 1, 1, tzinfo=UTC))
        await apps[0].store.save(Conversation(conversation_id=name, messages=past))
    split(regions)
    for vector, (a, b) in zip(VECTORS["vectors"], pairs, strict=True):
        await apply_steps(a, vector["a"])
        await apply_steps(b, vector["b"])
    wrong = {}
    for vector, pair in zip(VECTORS["vectors"], pairs, strict=True):
        expected = [labels(messages_of(each, datetime.now(UTC))) for each in vector["expected"]]
        expected.append(OTHER_OUTCOMES.get(vector["name"]))
        if (shown := labels((await merged(regions, pair)).messages)) not in expected:
            wrong[vector["name"]] = shown
    assert not wrong, str(wrong)


async def test_overlapping_runs_on_one_node_are_all_kept(app):
    await app.run("first")
    loaded = await app.load()
    await asyncio.gather(*(app.run(f"look {n}", serialized(loaded)) for n in range(5)))
    shown = (await app.shown())[2:]
    turns = sorted(shown[n : n + 4] for n in range(0, 20, 4))
    assert turns == [[f"look {n}", f"call:{n}", f"found {n}", "ok"] for n in range(5)]
    usage = (await app.load()).usage
    assert (usage.requests, usage.tool_calls) == (11, 5)


async def test_repairing_a_history_is_not_an_edit(app):
    await app.run("look+pay 1")
    await app.answer()  # leaves two adjacent requests, which a repair joins
    paused = await app.run("look+pay 2")
    before = await app.store.load_entries("c")
    await app.run("no", replace(paused, messages=repair_messages(paused.messages)))
    after = await app.store.load_entries("c")
    assert after[: len(before)] == before
    assert labels(entry.message for entry in after[len(before) :])[1:] == ["no", "ok"]
    assert (await app.store.read_record("c")).branches == []


async def test_saving_a_result_again_adds_nothing(app):
    result = await app.agent.run("hi", conversation=await app.load())
    for copy in [serialized(result.conversation) for _ in range(2)]:
        await app.store.save(copy)
    assert (await app.shown(), (await app.load()).usage.requests) == (["hi", "ok"], 1)


async def test_a_paused_turn_moves_behind_a_concurrent_one_and_stays_there(regions, apps):
    a, b = apps
    split(regions)
    await a.run("look+pay 1")
    await b.run("hello")
    turn = ["look+pay 1", "call:1", "call:1", "found 1"]
    assert labels((await merged(regions, apps)).messages) == ["hello", "ok", *turn]
    resumed = await b.answer()
    assert labels(resumed.messages) == ["hello", "ok", *turn, "paid 1", "ok"]
    assert await merged(regions, apps) == resumed


@pytest.mark.parametrize("order", [(0, 1), (1, 0)])
async def test_two_pauses_can_both_be_answered(regions, apps, order):
    split(regions)
    paused = [await app.run(f"pay {n}") for n, app in enumerate(apps)]
    assert STILL_WAITING in labels((await merged(regions, apps)).messages)
    for n in order:
        assert (await merged(regions, apps)).deferred_tool_requests
        await apps[n].answer(paused[n])
    final = await merged(regions, apps)
    assert sorted(labels(final.messages)[2::4]) == ["paid 0", "paid 1"]
    assert not final.deferred_tool_requests


async def test_a_pause_that_the_caller_has_not_been_shown_is_not_cancelled(regions, apps):
    split(regions)
    for n, app in enumerate(apps):
        await app.run(f"pay {n}")
    resumed = await apps[0].answer(await merged(regions, apps))
    await apps[0].run("thanks", resumed)
    await apps[0].answer()
    assert sorted(apps[0].paid) == ["0", "1"]


async def test_a_summary_never_hides_a_turn_that_it_lacks(regions, apps):
    a, b = apps
    await a.run("past")
    split(regions)
    await a.run("a", compact=True)
    await b.run("b")
    assert sorted(prompts((await merged(regions, apps)).messages)) == ["a", "b", "past"]
    await b.run("later", compact=True)
    window = post_compaction_window((await merged(regions, apps)).messages)
    assert len(window) == 3
    assert sorted(prompts(window)) == ["a", "b", "later", "past"]


async def test_an_edit_replaces_only_what_its_node_had(regions, apps):
    a, b = apps
    await a.run("hello")
    old = await a.run("send900")
    split(regions)
    await a.run("send90", await a.store.branch(a.name, at=2, expected_revision=old.revision))
    await b.run("thanks")
    assert sorted(prompts((await merged(regions, apps)).messages)) == ["hello", "send90", "thanks"]
    (tip,) = (await b.store.read_record(b.name)).branches
    assert [entry.message for entry in await b.store.read_history(tip)] == old.messages


async def test_a_deletion_keeps_a_concurrent_turn_in_its_scope(regions, apps):
    a, b = apps
    await a.store.save(await a.agent.run("secret", conversation=await a.load()), scope=a.name)
    split(regions)
    stale = await a.load()
    await a.store.delete(a.name)
    with pytest.raises(ConversationConflict):
        await a.run("late", stale)
    await b.run("new")
    assert labels((await merged(regions, apps)).messages) == ["new", "ok"]
    assert [r.scope for r in await a.store.list_conversations(scope=a.name)] == [a.name]


async def test_two_scopes_that_create_one_id_do_not_share_it(regions, apps):
    split(regions)
    for app, user in zip(apps, ("ada", "bob"), strict=True):
        await app.store.save(await app.agent.run(user, conversation=await app.load()), scope=user)
    stale = await apps[1].load()
    await apps[1].store.update(apps[1].name, title="Bob's")
    assert labels((await merged(regions, apps)).messages) == ["ada", "ok"]
    store, name = apps[1].store, apps[1].name
    assert (await store.read_record(name)).title is None
    assert await store.load(name, scope="bob") is None
    assert await store.list_conversations(scope="bob") == []
    for conversation in stale, Conversation(conversation_id=name):
        for scope in "bob", None:
            with pytest.raises(ConversationConflict):
                await store.save(conversation, scope=scope)


async def test_a_move_and_a_title_outrank_concurrent_defaults(regions, apps):
    a, b = apps
    await a.run("hi")
    split(regions)
    await a.store.move(a.name, source_scope=None, scope="ada")
    await a.store.update(a.name, title="Mine")
    await b.run("more")
    await b.store.update(b.name, title="Generated", expected_title=None)
    assert prompts((await merged(regions, apps)).messages) == ["hi", "more"]
    record = await b.store.read_record(b.name)
    assert (record.scope, record.title) == ("ada", "Mine")


# Approvals


async def test_one_of_many_answers_on_two_nodes_takes_effect(regions, apps):
    await apps[0].run("pay+pay 1")
    paused = await merged(regions, apps)
    attempts = [app.answer(serialized(paused)) for app in apps * 4]
    outcomes = await asyncio.gather(*attempts, return_exceptions=True)
    assert Counter(getattr(each, "reason", type(each)) for each in outcomes) == {
        "answered": 7,
        Conversation: 1,
    }
    assert apps[0].paid == ["1", "1"]
    assert labels((await merged(regions, apps)).messages)[3:] == ["paid 1", "paid 1", "ok"]


async def test_only_the_owners_side_of_a_partition_answers(regions, apps):
    a, b = apps
    await a.run("pay 1")
    await a.answer()
    paused = await a.run("pay 2")
    split(regions)
    assert await refusal(App(b.space, b.paid, b.name, timeout=0).answer()) == "unreachable"
    await a.answer()
    await b.run("never_mind", replace(paused, messages=repair_messages(paused.messages)))
    shown = labels((await merged(regions, apps)).messages)
    assert (a.paid, shown[4:7]) == (["1", "2"], ["pay 2", "call:2", "paid 2"])
    assert "never_mind" in shown


@pytest.mark.parametrize("first", ["approve", "deny", "abandon", "edit", "delete"])
@pytest.mark.parametrize("approve", [True, False])
@pytest.mark.socket_only
async def test_a_late_answer_is_refused(app, first, approve):
    paused = await app.run("pay 1")
    if first == "abandon":
        conversation = await app.load()
        conversation.messages.append(ModelRequest([UserPromptPart("no")]))
        await app.run(None, conversation)
        assert (await app.shown())[2] == CANCELLED
    elif first == "edit":
        await app.store.branch("c", at=0, expected_revision=paused.revision)
    elif first == "delete":
        await app.store.delete("c")
    else:
        await app.answer(approve=first == "approve")
    reason = await refusal(app.answer(paused, approve))
    assert reason == ("not_stored" if first == "delete" else "answered")
    assert app.paid == ["1"] * (first == "approve")


async def test_going_back_does_not_repeat_an_approved_call(app):
    paused = await app.run("pay 1")
    done = await app.answer()
    await app.store.branch("c", at=2, expected_revision=done.revision)
    assert await refusal(app.answer(paused)) == "answered"
    assert (await app.shown(), app.paid) == (["pay 1", "call:1", UNKNOWN_OUTCOME], ["1"])


async def test_a_result_survives_the_failure_of_its_run(app):
    paused = await app.run("pay 1")
    app.is_model_down = True
    with pytest.raises(ConnectionError):
        await app.answer()
    app.is_model_down = False
    assert await refusal(app.answer(paused)) == "answered"
    await app.run()
    assert (await app.shown(), app.paid) == (["pay 1", "call:1", "paid 1", "ok"], ["1"])


async def test_an_answer_that_had_no_effect_can_be_repeated(app):
    paused = await app.run("pay+pay 1")
    incomplete = paused.deferred_tool_requests.build_results(approvals={"c0": True})
    with pytest.raises(UserError, match="all deferred"):
        await app.run(deferred_tool_results=incomplete, run_id="reused")
    assert (await app.run()).deferred_tool_requests  # pauses again
    app.is_model_down = True
    with pytest.raises(ConnectionError):
        await app.answer(approve=False)
    app.is_model_down = False
    await app.answer(run_id="reused")
    assert await refusal(app.answer(paused)) == "answered"
    assert app.paid == ["1", "1"]


@pytest.mark.parametrize("is_cancelled", [False, True])
async def test_a_running_call_has_an_unknown_outcome_until_its_result_arrives(app, is_cancelled):
    await app.run("pay 1")
    started, finish = asyncio.Event(), asyncio.Event()
    app.while_paying = lambda: (started.set(), finish.wait())[1]
    run = asyncio.create_task(app.answer())
    await started.wait()
    await app.run("hello")
    assert await app.shown() == ["pay 1", "call:1", UNKNOWN_OUTCOME, "hello", "ok"]
    run.cancel() if is_cancelled else finish.set()
    with suppress(asyncio.CancelledError):
        await run
    outcome = [UNKNOWN_OUTCOME] if is_cancelled else ["paid 1", "ok"]
    assert await app.shown() == ["pay 1", "call:1", *outcome, "hello", "ok"]


async def run_stream(app, prompt, **options):
    async with app.agent.run_stream(prompt, **options) as stream:
        await stream.get_output()
    return stream.result


async def stream_nodes(app, prompt, **options):
    async with app.agent.iter(prompt, **options) as run:
        async for node in run:
            if hasattr(node, "stream"):
                async with node.stream(run.ctx) as events:
                    [event async for event in events]
    return run.result


async def inline_handler(app, prompt, conversation, deferred_tool_results=None):
    handler = HandleDeferredToolCalls(lambda _, requests: deferred_tool_results)
    return await app.agent.run(prompt, conversation=conversation, capabilities=[handler])


@pytest.mark.socket_only
@pytest.mark.parametrize("run", [run_stream, stream_nodes, inline_handler])
async def test_every_way_to_resume_is_guarded(app, run):
    await app.store.save(await run(app, "pay 1", conversation=await app.load()))
    paused = await app.load()
    options = {"conversation": paused, "deferred_tool_results": answers(paused)}
    await app.store.save(await run(app, None, **options))
    assert await refusal(run(app, None, **options)) == "answered"
    assert (await app.shown(), app.paid) == (["pay 1", "call:1", "paid 1", "ok"], ["1"])


async def test_a_request_for_approval_needs_the_capability(app, space):
    agent = Agent(app.agent.model, output_type=[str, DeferredToolRequests])
    agent.tool_plain(name="pay", requires_approval=True)(lambda order: "paid")
    result = await agent.run("pay 1", conversation=await app.load())
    with pytest.raises(UserError, match="ApproveOnce"):
        await app.store.save(result)
    await RejoinConversationStore(space, require_approve_once=False).save(result)
    assert (await app.load()).deferred_tool_requests == result.output


async def test_the_ui_adapter_approves_once_and_regenerates(app):
    async def send(*messages, trigger="submit-message"):
        body = json.dumps({"trigger": trigger, "id": "c", "messages": messages})
        adapter = VercelAIAdapter(
            app.agent,
            VercelAIAdapter.build_run_input(body.encode()),
            sdk_version=6,
            conversation_store=app.store,
            conversation_scope="ada",
        )
        return [chunk async for chunk in adapter.run_stream()]

    def user(text):
        return {"id": text, "role": "user", "parts": [{"type": "text", "text": text}]}

    await send(user("pay 1"))
    part = {"type": "tool-pay", "toolCallId": "c0", "input": {"order": "1"}}
    part |= {"state": "approval-responded", "approval": {"id": "c0", "approved": True}}
    approval = user("pay 1"), {"id": "r", "role": "assistant", "parts": [part]}
    streams = await asyncio.gather(send(*approval), send(*approval))
    assert sorted(any(c.type == "error" for c in chunks) for chunks in streams) == [False, True]
    await send(user("thanks"))
    await send(user("thanks"), trigger="regenerate-message")
    assert await app.shown() == ["pay 1", "call:1", "paid 1", "ok", "thanks", "ok"]
    assert (app.paid, len((await app.store.read_record("c")).branches)) == (["1"], 1)


# Random schedules


async def converse(regions, seed, rounds):
    draw, paid, name = random.Random(seed), [], uuid.uuid4().hex
    apps = [App(space, paid, name, timeout=0) for space in regions.spaces("s")]
    asked, replaced, copies = [], set(), []
    regions.heal()
    for _ in range(rounds):
        if draw.random() < 0.7:
            regions.cut()
        for app in draw.choices(apps, k=6):
            conversation = await app.load()
            if conversation.messages and draw.random() < 0.1:
                starts = [n for n, m in enumerate(conversation.messages) if is_prompt(m)]
                replaced.update(labels(conversation.messages[starts[-1] :]))
                with suppress(ConversationConflict):
                    await app.store.branch(
                        app.name, at=starts[-1], expected_revision=conversation.revision
                    )
                continue
            copies.append(conversation)
            if draw.random() < 0.3:  # a run that overlaps with later ones, or a repeated answer
                conversation = draw.choice(copies[-4:])
            conversation = serialized(conversation) if draw.random() < 0.5 else conversation
            app.is_model_down = draw.random() < 0.1
            with suppress(ApprovalRefused, ConversationConflict, ConnectionError):
                if conversation.deferred_tool_requests and draw.random() < 0.8:
                    await app.answer(conversation, approve=draw.random() < 0.7)
                    continue
                if conversation.deferred_tool_requests:
                    repaired = repair_messages(conversation.messages)
                    conversation = replace(conversation, messages=repaired)
                tools = draw.choice(["say", "look ", "pay ", "look+pay ", "ask ", "ask+pay "])
                prompt = f"{tools}{len(copies)}"
                await app.run(prompt, conversation, compact=draw.random() < 0.15)
                asked.append(prompt)
            app.is_model_down = False
        messages = (await merged(regions, apps)).messages
        readable, shown = prompts(messages), labels(messages)
        assert set(asked) - replaced <= set(readable) <= set(asked)
        assert [prompt for prompt in set(asked) - replaced if shown.count(prompt) != 1] == []
        for order in paid:
            assert f"paid {order}" in shown or f"call:{order}" not in shown
    patient = App(apps[0].space, paid, name)
    while (await patient.load()).deferred_tool_requests:
        await patient.answer()
    await patient.run("bye")
    assert len(paid) == len(set(paid))


def is_prompt(message):
    return any(isinstance(part, UserPromptPart) for part in message.parts)


@pytest.mark.parametrize("seed", range(3))
async def test_random_partitions(regions, seed):
    await converse(regions, seed, rounds=4)


@pytest.mark.socket_only
def test_simulated_partitions(simulate_regions):
    simulate_regions(partial(converse, rounds=3), 2)


# One node


@pytest.mark.parametrize("seed", range(4))
async def test_one_writer_reads_what_the_frameworks_own_store_reads(app, seed):
    draw = random.Random(seed)
    stores = app.store, InMemoryConversationStore()

    async def state(store):
        found = []
        for record in await store.list_conversations():
            name = record.conversation_id
            tips = [await store.read_history(tip) for tip in record.branches]
            entries = await store.load_entries(name, limit=3)
            assert (entries[-1].id if entries else None) == record.head_id
            found.append(replace(await store.load(name), revision=None))
            found += [[e.message for e in line] for line in (entries, *tips)]
            found += record.scope, record.title, record.metadata, record.forked_from
            found += record.branch_deferred_tool_requests.values()
        return [*found, len(await store.list_conversations(scope="ada", limit=2))]

    async def change(store, name, action, number, result):
        record, loaded = await store.read_record(name), await store.load(name)
        loaded = loaded or Conversation(conversation_id=name)
        starts = [n for n, m in enumerate(loaded.messages) if is_prompt(m)] or [0]
        at = starts[number % len(starts)]
        if action == "turn":
            loaded.messages += result.messages
            loaded.usage += result.usage
            loaded.deferred_tool_requests = result.deferred_tool_requests
            await store.save(serialized(loaded) if number % 2 else loaded)
        elif not record:
            return
        elif action == "trim":
            await store.save(replace(loaded, messages=loaded.messages[at:], new_message_index=None))
        elif action == "insert":
            loaded.messages.insert(at, result.messages[0])
            await store.save(loaded)
        elif action == "branch":
            await store.branch(name, at=at, expected_revision=record.revision)
        elif action == "return" and record.branches:
            tip = record.branches[number % len(record.branches)]
            await store.branch(name, from_entry=tip, expected_revision=record.revision)
        elif action == "fork":
            await store.fork(name, at=at if number % 2 else None, new_conversation_id=name + "/f")
        elif action == "move":
            await store.move(name, source_scope=record.scope, scope=["ada", "", None][number % 3])
        elif action == "title":
            await store.update(name, title=str(number), expected_title=None)
        elif action == "update":
            await store.update(name, title=[None, "mine"][number % 2], metadata={"n": number})
        elif action == "delete":
            await store.delete(name)

    others = ["trim", "insert", "branch", "return", "return", "fork", "move", "title", "update"]
    actions = [*others, "delete", *["turn"] * 6]
    for number in range(40):
        name, action = draw.choice(["a:b", "a:b", "a:b/f", "ü"]), draw.choice(actions)
        loaded = await stores[1].load(name)
        if action == "turn" and loaded and loaded.deferred_tool_requests:
            action = "branch"
        prompt = draw.choice(["say", "look ", "look ", "look+pay "]) + str(number)
        result = (await app.agent.run(prompt)).conversation
        outcomes = []
        for store in stores:
            try:
                await change(store, name, action, number, result)
            except ConversationConflict:
                outcomes.append("conflict")
            else:
                outcomes.append(await state(store))
        assert outcomes[0] == outcomes[1], (number, action)


async def test_files_usage_and_windows_are_kept(app):
    image = BinaryImage(bytes(range(256)), media_type="image/png")
    usage = RunUsage(requests=1, details={"x": 2}, cost=Decimal("0.25"))
    messages = [ModelRequest([UserPromptPart(["look", image])]), ModelResponse([TextPart("ok")])]
    saved = Conversation(conversation_id="c", messages=messages * 2, usage=usage)
    entries = await app.store.save(saved)
    assert await app.load() == saved
    assert await app.store.load_entries("c") == entries
    assert await app.store.read_entry(entries[1].id) == entries[1]
    await app.run("more", await app.store.load("c", limit=2))
    assert (await app.load()).messages[:-2] == saved.messages


async def test_a_conversation_expires_after_its_last_change(space, until):
    app = App(space, ttl=3600)
    await app.run("hi")
    place = space["pydantic_ai"]["conversations"]["c"]
    place.expire(60)
    await app.run("again")
    assert place.expiry() > datetime.now(UTC) + timedelta(minutes=30)
    app = App(space, name="brief", ttl=0.05)
    await app.run("hi")
    until(lambda: space["pydantic_ai"]["scopes"]["null"].keys() == ["c"])
    assert await app.store.load("brief") is None
