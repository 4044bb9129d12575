"""`resume_once`: an interrupt is resumed at most once in the cluster."""

import os
import signal
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from typing import TypedDict

import pytest
from langgraph.graph import START, StateGraph
from langgraph.types import Command, interrupt
from pydantic import BaseModel, ValidationError

import rejoin
from rejoin.langgraph import RejoinSaver, ResumeRefused, auto_merge

THREAD = {"configurable": {"thread_id": "t"}}
PATIENT, IMPATIENT = 60, 0.05


def guard(*agents, timeout=PATIENT):
    for agent in agents:
        auto_merge(agent.graph, resume_once=True, resume_timeout=timeout)
    return agents


def refusal(action, *arguments):
    with pytest.raises(ResumeRefused) as raised:
        action(*arguments)
    return raised.value


@pytest.mark.parametrize("durability", ["sync", "exit"])
def test_in_a_partition_only_the_holder_resumes(regions, agents, durability):
    a, b = guard(*agents(durability=durability), timeout=IMPATIENT)
    (asked,) = a.say("1 pay")["__interrupt__"]
    regions.settle()
    regions.cut()
    error = refusal(b.answer)
    assert (error.holder, error.resumed) == ("a", False)
    assert "node a holds" in str(error)
    assert refusal(b.graph.invoke, None, THREAD).holder == "a"
    assert refusal(b.graph.update_state, THREAD, {"messages": []}).holder == "a"
    a.answer()
    regions.heal()
    assert refusal(b.answer, asked).resumed
    assert (len(a.runs), b.runs) == (1, [])
    assert b.transcript() == ["1 pay", "call pay", "paid on a", "ok"]


async def test_a_connected_node_obtains_the_right(regions, agents):
    a, b = guard(*agents())
    a.say("1 pay then pay")
    regions.settle()
    await b.graph.ainvoke(b.answers(), THREAD)
    regions.settle()
    a.answer()
    assert [line for line in a.transcript() if "paid" in line] == ["paid on b", "paid on a"]


def test_a_refused_node_obtains_the_right_after_the_partition(regions, agents):
    a, b = guard(*agents(), timeout=IMPATIENT)
    a.say("1 pay")
    regions.settle()
    regions.cut()
    refusal(b.answer)
    regions.heal()
    guard(b)[0].answer()
    assert (a.runs, len(b.runs)) == ([], 1)


@pytest.mark.parametrize("mode", ["batched", "per_call"])
def test_of_simultaneous_approvals_one_runs(regions, agents, mode):
    workers = guard(*agents(mode=mode), *agents(mode=mode))
    (asked,) = workers[0].say("1 pay")["__interrupt__"]
    regions.settle()
    start = threading.Barrier(len(workers))

    def approve(agent):
        start.wait()
        with suppress(ResumeRefused):
            return agent.answer(asked)

    with ThreadPoolExecutor(len(workers)) as pool:
        assert sum(map(bool, pool.map(approve, workers))) == 1
    assert sum(len(agent.runs) for agent in workers) == 1


def test_parallel_interrupts_are_answered_in_different_regions(regions, agents):
    a, b = guard(*agents(mode="per_call"))
    first, second = a.say("1 pay delegate")["__interrupt__"]
    regions.settle()
    b.answer(first)
    assert refusal(b.answer, first).resumed
    a.answer(second)
    assert (len(a.runs), len(b.runs), a.state.next) == (1, 1, ())


def test_concurrent_merges_do_not_multiply_the_right(regions, agents):
    a, b = guard(*agents(), timeout=IMPATIENT)
    regions.cut()
    a.say("1 pay")
    b.say("2")
    regions.heal()
    regions.cut()
    assert (
        refusal(b.answer, *b.graph.get_state(b.merge().unjoined[0].config).interrupts).holder == "a"
    )
    a.merge()
    a.answer()
    regions.heal()
    assert (b.merge().repeated, b.state.next, len(a.runs + b.runs)) == ([], (), 1)


@pytest.mark.socket_only  # HTTP does not restart a node
def test_a_holder_that_restarts_in_a_partition_waits_for_the_cluster(regions, agents):
    _, b = guard(*agents(), timeout=IMPATIENT)
    b.say("1 pay")
    regions.settle()
    regions.a.call("link", peer="b", up=False)  # on this side it outlasts the restart
    os.kill(regions.b.status()["pid"], signal.SIGKILL)
    error = refusal(b.answer)
    assert (error.holder, "has restarted" in str(error)) == ("b", True)
    regions.a.call("link", peer="b", up=True)
    guard(b)[0].answer()
    assert len(b.runs) == 1


def test_take_over_replaces_a_lost_holder(regions, agents):
    a, b = guard(*agents(), timeout=IMPATIENT)
    (asked,) = a.say("1 pay")["__interrupt__"]
    regions.settle()
    regions.cut()
    b.saver.take_over(THREAD)
    b.answer()
    regions.heal()
    refusal(a.answer, asked)
    assert (a.runs, len(b.runs)) == ([], 1)
    with pytest.raises(rejoin.NotFound, match="no such thread"):
        b.saver.take_over({"configurable": {"thread_id": "other"}})


def test_an_old_checkpoint_has_no_right(regions, agents):
    a, _ = agents()
    (asked,) = a.say("1 pay")["__interrupt__"]
    del regions.a.space("threads")["resumes"]
    paused = a.state.config
    guard(a)
    assert "without resume_once" in str(refusal(a.answer))
    a.saver.take_over(THREAD)
    a.answer()
    refusal(lambda: a.answer(asked, at=paused))
    refusal(a.graph.invoke, None, paused)
    assert len(a.runs) == 1


class Order(TypedDict):
    paid: int


class Approval(BaseModel):
    amount: int


def graph_of(space, node, timeout=IMPATIENT, **options):
    builder = StateGraph(Order).add_node("pay", node).add_edge(START, "pay")
    graph = builder.compile(RejoinSaver(space), **options)
    return auto_merge(graph, resume_once=True, resume_timeout=timeout)


def test_a_static_breakpoint_is_guarded(regions):
    a, b = (
        graph_of(s, lambda _: {"paid": 1}, interrupt_before=["pay"]) for s in regions.spaces("s")
    )
    a.invoke({"paid": 0}, THREAD)
    regions.settle()
    regions.cut()
    assert refusal(b.invoke, None, THREAD).holder == "a"
    assert a.invoke(None, THREAD) == {"paid": 1}


def test_an_invalid_answer_keeps_the_right_and_a_failed_run_does_not(space):
    failures = [ConnectionError()]

    def pay(_):
        amount = interrupt("how much?", response_schema=Approval).amount
        if failures:
            raise failures.pop()
        return {"paid": amount}

    graph = graph_of(space, pay)
    graph.invoke({"paid": 0}, THREAD)
    with pytest.raises(ValidationError):
        graph.invoke(Command(resume={"amount": "much"}), THREAD)
    with pytest.raises(ConnectionError):
        graph.invoke(Command(resume={"amount": 3}), THREAD)
    error = refusal(graph.invoke, None, THREAD)
    assert (error.holder, error.resumed) == (space.node.name, True)
    graph.checkpointer.take_over(THREAD)
    assert graph.invoke(None, THREAD) == {"paid": 3}


def test_a_stream_that_is_closed_at_the_next_interrupt_keeps_the_right(space):
    graph = graph_of(space, lambda _: {"paid": interrupt("first") + interrupt("second")})
    graph.invoke({"paid": 0}, THREAD)
    chunks = graph.stream(Command(resume=1), THREAD)
    assert next(chunks)["__interrupt__"][0].value == "second"
    chunks.close()
    assert graph.invoke(Command(resume=2), THREAD) == {"paid": 3}


def test_the_bookkeeping_does_not_grow(regions):
    spaces = regions.spaces("s")
    a, b = (graph_of(space, lambda _: {"paid": interrupt("?")}, PATIENT) for space in spaces)
    for number in range(1, 6):
        a.invoke({"paid": 0}, THREAD)
        regions.settle()
        b.invoke(Command(resume=number), THREAD)
        regions.settle()
        assert len(spaces[0]["resumes"]["t"]) == 1
        assert len(spaces[0]["reruns"]["t"]) == 1
    a.checkpointer.delete_thread("t")
    assert spaces[0].value() == {}


def test_wrong_arguments_are_refused(chat, chat_on):
    async def report(_): ...

    with pytest.raises(rejoin.InvalidArgument, match="compiled with a RejoinSaver"):
        auto_merge(chat_on(None).graph)
    with pytest.raises(rejoin.InvalidArgument, match="resume_timeout"):
        auto_merge(chat.graph, resume_timeout=-1)
    with pytest.raises(rejoin.WrongType, match="on_merge"):
        auto_merge(chat.graph, on_merge=report)


def test_a_failing_step_without_an_interrupt_can_be_retried_repeatedly(space):
    failures = [ConnectionError()] * 3

    def call_model(_):
        if failures:
            raise failures.pop()
        return {"paid": 1}

    graph = graph_of(space, call_model)
    for given in {"paid": 0}, None, None:
        with pytest.raises(ConnectionError):
            graph.invoke(given, THREAD)
    assert graph.invoke(None, THREAD) == {"paid": 1}
