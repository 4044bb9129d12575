"""Leases, stalled steps, and the ways to continue them."""

import asyncio
import itertools
import os
import signal
import threading
from concurrent.futures import ThreadPoolExecutor
from typing import Annotated

import pytest
from langchain.agents import create_agent
from langchain.agents.middleware import HumanInTheLoopMiddleware
from langchain_core.messages import HumanMessage
from langchain_core.tools import InjectedToolCallId, tool
from langgraph.graph import START, MessagesState, StateGraph
from langgraph.prebuilt import ToolNode, tools_condition
from langgraph.types import Command, interrupt
from real_nodes import wait_until

import rejoin
from rejoin._adapters import UNKNOWN_OUTCOME
from rejoin.langgraph import (
    RejoinSaver,
    ResumeRefused,
    adecide,
    auto_merge,
    decide,
    recover,
    recovering,
    send_message,
    stalled,
)
from rejoin.langgraph._merge.tool_calls import CANCELLED
from rejoin.langgraph._threads.scopes import ByThread

THREAD = {"configurable": {"thread_id": "t"}}
SHAPES = ["batched", "per_call", "nested", "tool_node"]


class Bank:
    """An agent whose tool `pay` needs approval. `before` and `after` surround each payment."""

    def __init__(self, space, model, shape="batched", *, name=None, **options):
        self.paid, self.before, self.after = [], lambda _: None, lambda _: None

        @tool
        def pay(call: Annotated[str, InjectedToolCallId]) -> str:
            """Pays."""
            if shape == "tool_node":
                interrupt({})
            self.before(call)
            self.paid.append(call)
            self.after(call)
            return "paid"

        @tool
        def look() -> str:
            """Looks."""
            return "seen"

        builder = StateGraph(MessagesState)
        if shape == "tool_node":
            builder.add_node("model", lambda state: {"messages": model.invoke(state["messages"])})
            builder.add_node("tools", ToolNode([pay, look])).add_edge(START, "model")
            builder.add_conditional_edges("model", tools_condition).add_edge("tools", "model")
            graph = builder.compile()
            options["idempotent"] = [*options.get("idempotent", ()), "model"]
        else:
            mode = "per_call" if shape == "per_call" else "batched"
            approval = HumanInTheLoopMiddleware({"pay": True}, interrupt_mode=mode)
            graph = create_agent(model, [pay, look], middleware=[approval], name=name)
        if shape == "nested":
            graph = builder.add_node("agent", graph).add_edge(START, "agent").compile()
        graph.checkpointer = RejoinSaver(space)
        self.graph = auto_merge(graph, **options)

    def ask(self, text="1 pay", thread=THREAD):
        """Returns the approval."""
        asked = self.graph.invoke({"messages": [("user", text)]}, thread)["__interrupt__"][0]
        answer = {"type": "approve"}
        if count := len(asked.value.get("action_requests", ())):
            answer = {"decisions": [answer] * count}
        return Command(resume={asked.id: answer})

    def approve(self, command, thread=THREAD):
        return self.graph.invoke(command, thread, durability="sync")

    def fail_after_paying(self, thread=THREAD):
        command = self.ask(thread=thread)
        self.after = lambda _: 1 / 0
        with pytest.raises(ZeroDivisionError):
            self.approve(command, thread)
        self.after = lambda _: None
        return command

    def results(self, thread=THREAD):
        """The tool results of a finished thread."""
        state = self.graph.get_state(thread)
        assert (state.next, state.values["messages"][-1].content) == ((), "ok")
        return [each.content for each in state.values["messages"] if each.type == "tool"]


@pytest.fixture
def bank_on(scripted_model):
    return lambda space, *arguments, **options: Bank(space, scripted_model, *arguments, **options)


def refusal(action, *arguments, **options):
    with pytest.raises(ResumeRefused) as raised:
        action(*arguments, **options)
    return raised.value


@pytest.mark.parametrize("shape", SHAPES)
@pytest.mark.parametrize(
    ("choice", "result", "payments"),
    [("record", "receipt 7", 1), ("unknown", UNKNOWN_OUTCOME, 1), ("repeat", "paid", 2)],
)
def test_a_failed_payment_needs_a_decision(space, bank_on, shape, choice, result, payments):
    bank = bank_on(space, shape)
    command = bank.fail_after_paying()
    assert refusal(bank.approve, None).reason == "started"
    assert refusal(bank.approve, command).resumed
    (step,) = stalled(bank.graph)
    assert (step.thread_id, step.nodes, step.needs_decision) == ("t", ("tools",), True)
    assert [call["id"] for call in step.tool_calls] == bank.paid
    assert not recover(bank.graph, step.config)
    outcomes = {"record": {bank.paid[0]: "receipt 7"}, "unknown": {}}.get(choice)
    decide(bank.graph, step.config, outcomes, repeat=choice == "repeat")
    assert (bank.results(), bank.paid) == ([result], bank.paid[:1] * payments)
    assert stalled(bank.graph) == []
    assert refusal(decide, bank.graph, step.config, repeat=True).reason == "resumed"


async def test_a_decision_spares_the_calls_that_wait_or_have_finished(space, bank_on):
    bank = bank_on(space, "per_call")
    command = bank.ask("1 pay pay look")
    bank.after = lambda _: 1 / 0
    with pytest.raises(ZeroDivisionError):
        bank.approve(command)
    bank.after = lambda _: None
    (asked,) = (await adecide(bank.graph, THREAD, {bank.paid[0]: "receipt"}))["__interrupt__"]
    bank.approve(Command(resume={asked.id: {"type": "approve"}}))
    assert (sorted(bank.results()), len(set(bank.paid))) == (["paid", "receipt", "seen"], 2)


def test_wrong_decisions_change_nothing(space, bank_on):
    bank = bank_on(space)
    bank.fail_after_paying()
    with pytest.raises(rejoin.InvalidArgument, match="no open tool call"):
        decide(bank.graph, THREAD, {"other": "paid"})
    with pytest.raises(rejoin.WrongType, match="must be a string"):
        decide(bank.graph, THREAD, {bank.paid[0]: 7})
    with pytest.raises(rejoin.InvalidArgument, match="either"):
        decide(bank.graph, THREAD, {}, repeat=True)
    with pytest.raises(rejoin.WrongType, match="idempotent"):
        auto_merge(bank.graph, idempotent="pay")
    assert (len(stalled(bank.graph)), len(bank.paid)) == (1, 1)


def test_a_node_needs_its_update_and_stores_that_of_the_answer_once(space):
    def refund(_):
        interrupt("refund?")
        raise TimeoutError

    builder = StateGraph(MessagesState).add_node(refund).add_edge(START, "refund")
    graph = auto_merge(builder.compile(RejoinSaver(space)))
    graph.invoke({"messages": []}, THREAD)
    with pytest.raises(TimeoutError):
        graph.invoke(Command(resume="yes", update={"messages": ["note"]}), THREAD)
    with pytest.raises(rejoin.InvalidArgument, match="update of node 'refund'"):
        decide(graph, THREAD)
    result = decide(graph, THREAD, {"refund": {"messages": ["done"]}})
    assert [each.content for each in result["messages"]] == ["note", "done"]


def test_a_repeat_does_not_answer_the_next_question(space):
    failures = [TimeoutError()]

    def refund(_):
        interrupt("first")
        if failures:
            raise failures.pop()
        interrupt("second")

    builder = StateGraph(MessagesState).add_node(refund).add_edge(START, "refund")
    graph = auto_merge(builder.compile(RejoinSaver(space)))
    graph.invoke({"messages": []}, THREAD)
    with pytest.raises(TimeoutError):
        graph.invoke(Command(resume="yes"), THREAD)
    assert decide(graph, THREAD, repeat=True)["__interrupt__"][0].value == "second"


@pytest.mark.parametrize("shape", ["batched", "per_call", "nested"])
def test_a_malformed_answer_can_be_corrected(space, bank_on, shape):
    bank = bank_on(space, shape)
    command = bank.ask()
    with pytest.raises(ValueError, match=r"decisions|type"):
        bank.approve(Command(resume={"decisions": []}))
    assert stalled(bank.graph) == []
    bank.approve(command)
    assert (bank.results(), len(bank.paid)) == (["paid"], 1)


def test_a_recorded_outcome_replaces_a_subgraph(space, bank_on):
    bank = bank_on(space, "nested")
    bank.fail_after_paying()
    result = decide(bank.graph, THREAD, {"agent": {"messages": [("ai", "Done.")]}})
    assert (result["messages"][-1].content, len(bank.paid)) == ("Done.", 1)


def test_a_repeated_message_creates_no_second_right_to_approve(regions, bank_on):
    a, b = (bank_on(space, resume_timeout=0.05) for space in regions.spaces("s"))
    message = HumanMessage("1 pay", id="1")
    chunks = a.graph.stream({"messages": [message]}, THREAD, durability="sync")
    next(chunks)
    chunks.close()
    a.graph.update_state(THREAD, None, "model")  # the step before the interrupt
    regions.settle()
    regions.cut()
    assert b.graph.get_state(THREAD).next == ("HumanInTheLoopMiddleware.after_model",)
    assert refusal(send_message, b.graph, THREAD, message).reason == "held_elsewhere"


def die_at(moment, action):
    """Runs the action in a process that is killed after one of its writes, or at `tick`."""
    if not (child := os.fork()):
        moments, route = itertools.count(), ByThread._for

        def tick(*_):
            if next(moments) == moment:
                os.kill(os.getpid(), signal.SIGKILL)

        class Deadly:
            def __init__(self, *arguments):
                self.transport = route(*arguments)

            def call(self, request):
                answer = self.transport.call(request)
                if "ops" in request and threading.current_thread().name != "rejoin-lease":
                    tick()
                return answer

        ByThread._for = lambda *arguments: Deadly(*arguments)
        try:
            action(tick)
            os._exit(0)
        finally:
            os._exit(1)
    code = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
    assert code in (0, -signal.SIGKILL)
    return code != 0


@pytest.mark.socket_only
@pytest.mark.filterwarnings("ignore:.*fork.*:DeprecationWarning")
@pytest.mark.parametrize("shape", SHAPES)
@pytest.mark.parametrize("idempotent", [[], ["pay"]])
def test_the_worker_dies_after_every_write(space, bank_on, tmp_path, shape, idempotent):
    bank, outcomes = bank_on(space, shape, idempotent=idempotent, lease=0.1), []
    for moment in itertools.count():
        thread, ledger = {"configurable": {"thread_id": moment}}, tmp_path / str(moment)
        command = bank.ask(thread=thread)
        ledger.touch()

        def pay(call, ledger=ledger):
            ledger.write_text(ledger.read_text() + call + "\n")

        def approve(tick, command=command, thread=thread):
            bank.after = tick
            bank.approve(command, thread)

        bank.before = pay
        if not die_at(moment, approve):
            break
        if bank.graph.get_state(thread).tasks:
            (step,) = wait_until(lambda thread=thread: stalled(bank.graph, thread))
            outcomes.append("decided" if step.needs_decision else "recovered")
            if not recover(bank.graph, step.config):
                decide(bank.graph, step.config)
        payments = ledger.read_text().split()
        if outcomes[-1] == "decided":
            assert (bank.results(thread), len(payments) <= 1) == ([UNKNOWN_OUTCOME], True)
        else:
            assert (bank.results(thread), len(set(payments))) == (["paid"], 1)
            assert idempotent or len(payments) == 1
    stages = [stage for stage, _ in itertools.groupby(outcomes)]
    assert stages == (["recovered"] if idempotent else ["recovered", "decided", "recovered"])


@pytest.mark.parametrize("is_async", [False, True])
def test_a_live_step_outlasts_its_lease(space, bank_on, is_async):
    bank = bank_on(space, idempotent=["pay"], lease=3, resume_timeout=0)
    has_started, may_finish = threading.Event(), threading.Event()
    bank.before = lambda _: has_started.set() or may_finish.wait()
    command = bank.ask()

    def approve():
        if is_async:
            return asyncio.run(bank.graph.ainvoke(command, THREAD, durability="sync"))
        return bank.approve(command)

    def lease():
        return max(each.get("lease", 0) for each in space["resumes"]["t"].value().values())

    with ThreadPoolExecutor(1) as pool:
        run = pool.submit(approve)
        has_started.wait()
        try:
            first = lease()
            assert refusal(bank.approve, None).reason == "running"
            wait_until(lambda: lease() > first + 3000)
            assert stalled(bank.graph) == []
            assert refusal(decide, bank.graph, THREAD, repeat=True).reason == "running"
        finally:
            may_finish.set()
        run.result()
    assert (bank.results(), len(bank.paid)) == (["paid"], 1)


def test_recovery_waits_for_the_node_that_saw_the_start(regions, bank_on):
    a, b = (bank_on(s, idempotent=["pay"], resume_timeout=0.05) for s in regions.spaces("s"))
    a.fail_after_paying()
    regions.settle()
    regions.cut()
    assert not recover(b.graph, THREAD)
    assert refusal(decide, b.graph, THREAD, repeat=True).reason == "held_elsewhere"
    regions.heal()
    with recovering(auto_merge(b.graph, idempotent=["pay"], lease=0.3)):
        wait_until(lambda: b.paid)
    assert (b.results(), b.paid) == (["paid"], a.paid)


async def test_a_step_that_always_fails_is_left_to_a_decision(space, bank_on):
    bank = bank_on(space, idempotent=["pay"], lease=0.3)
    bank.fail_after_paying()
    bank.after = lambda _: 1 / 0
    async with recovering(bank.graph):
        await asyncio.to_thread(
            wait_until, lambda: [step for step in stalled(bank.graph) if step.needs_decision]
        )
    assert len(bank.paid) == 1 + 5


def test_another_graph_does_not_continue_the_step(space, bank_on):
    bank_on(space, name="billing", idempotent=["pay"]).fail_after_paying()
    assert stalled(bank_on(space, name="support", idempotent=["pay"]).graph) == []
    newer = bank_on(space, name="billing", idempotent=["pay"])
    del newer.graph.nodes["tools"].bound.tools_by_name["look"]
    (step,) = stalled(newer.graph)
    assert step.needs_decision
    assert recover(newer.graph, step.config)
    assert newer.results() == ["paid"]


@pytest.mark.parametrize("shape", ["batched", "nested"])
def test_an_approved_run_finishes_when_its_stream_is_closed(space, bank_on, shape):
    bank = bank_on(space, shape)
    chunks = bank.graph.stream(bank.ask(), THREAD, stream_mode="values")
    next(chunks)
    chunks.close()
    assert bank.results() == ["paid"]


def test_a_stream_that_was_closed_without_an_approval_is_not_stalled(space, bank_on):
    bank = bank_on(space, lease=600)
    chunks = bank.graph.stream({"messages": [("user", "1 look")]}, THREAD, durability="sync")
    next(chunks)
    chunks.close()
    assert stalled(bank.graph) == []
    bank.approve(None)
    assert bank.results() == ["seen"]


@pytest.mark.parametrize("is_async", [False, True])
def test_two_approvals_in_one_tool_node_are_refused(space, bank_on, is_async):
    bank, turn = bank_on(space, "tool_node"), {"messages": [("user", "1 pay pay")]}
    run = (
        (lambda *given: asyncio.run(bank.graph.ainvoke(*given))) if is_async else bank.graph.invoke
    )
    with pytest.raises(rejoin.InvalidArgument, match="several approvals"):
        run(turn, THREAD)
    assert bank.paid == []
    bank.approve(bank.ask("2 pay look"))
    assert (bank.results()[2:], len(bank.paid)) == (["paid", "seen"], 1)


def test_new_input_cancels_a_call_only_if_it_cannot_have_run(regions, bank_on):
    a, b = (bank_on(space, resume_timeout=60) for space in regions.spaces("s"))
    turn = {"messages": [("user", "stop")]}
    command = a.ask()
    regions.settle()
    a.graph.invoke(turn, THREAD)
    assert refusal(a.approve, command).reason == "resumed"
    a.fail_after_paying()
    a.graph.invoke(turn, THREAD)
    assert (a.results(), stalled(a.graph)) == ([CANCELLED, UNKNOWN_OUTCOME], [])
    command = a.ask()
    regions.settle()
    regions.cut()
    a.approve(command)
    b.graph.invoke(turn, THREAD)
    assert b.results() == [CANCELLED, UNKNOWN_OUTCOME, UNKNOWN_OUTCOME]
    regions.heal()
    b.graph.invoke(turn, THREAD)
    assert b.results() == [CANCELLED, UNKNOWN_OUTCOME, "paid"]


def test_time_travel_needs_a_right_only_to_repeat_an_approval(space, bank_on):
    bank = bank_on(space)
    bank.approve(bank.ask())
    steps = {state.next: state.config for state in bank.graph.get_state_history(THREAD)}
    assert refusal(bank.approve, None, steps["tools",]).reason == "resumed"
    assert "__interrupt__" in bank.approve(None, steps["model",])
    assert len(bank.paid) == 1


def test_a_message_is_sent_once_and_its_turn_is_finished(space):
    failures = [ConnectionError()] * 2

    def model(_):
        if failures:
            raise failures.pop()
        return {"messages": [("ai", "Hello.")]}

    builder = StateGraph(MessagesState).add_node(model).add_edge(START, "model")
    graph, message = auto_merge(builder.compile(RejoinSaver(space))), HumanMessage("Hi.", id="1")
    for _ in range(2):
        with pytest.raises(ConnectionError):
            send_message(graph, THREAD, message)
    for _ in range(2):
        send_message(graph, THREAD, message)
    assert [m.content for m in graph.get_state(THREAD).values["messages"]] == ["Hi.", "Hello."]
    with pytest.raises(rejoin.InvalidArgument, match="with an id"):
        send_message(graph, THREAD, "Hi.")
