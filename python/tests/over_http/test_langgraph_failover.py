"""Approvals behind a load balancer and over a lossy connection, and causal tokens per thread."""

import itertools

import pytest
from langgraph.graph import START, MessagesState, StateGraph
from langgraph.types import Command, interrupt

import rejoin
from rejoin.langgraph import RejoinSaver, ResumeRefused, auto_merge


def thread(name):
    return {"configurable": {"thread_id": str(name)}}


def shop(client, paid):
    builder = StateGraph(MessagesState).add_node("pay", lambda _: paid.append(interrupt("pay?")))
    graph = builder.add_edge(START, "pay").compile(RejoinSaver(client.space("s")))
    return auto_merge(graph, resume_once=True, resume_timeout=60)


def ask(graph, name):
    (asked,) = graph.invoke({"messages": []}, thread(name), durability="sync")["__interrupt__"]
    return Command(resume={asked.id: name})


@pytest.mark.parametrize("names", ["ab", "abc"])
def test_approvals_work_behind_a_round_robin_balancer(cluster, relay, connect, names):
    paid = []
    graph = shop(connect(relay(*cluster(names)), rule="writer"), paid)
    for number in range(4):
        command = ask(graph, number)
        graph.invoke(command, thread(number))
        with pytest.raises(ResumeRefused, match="not pending"):
            graph.invoke(command, thread(number))
    assert paid == [0, 1, 2, 3]
    listed = graph.checkpointer.list_threads().threads
    assert {each.thread_id for each in listed} <= set("0123")


def test_an_approval_survives_the_loss_of_any_response(cluster, relay, connect):
    proxy, paid = relay(*cluster("a")), []
    graph = shop(connect(proxy, rule="writer"), paid)
    for number in itertools.count():
        command = ask(graph, number)
        proxy.faults.extend([None] * number + ["lose response"])
        graph.invoke(command, thread(number))
        assert paid == list(range(number + 1))
        if proxy.faults:
            break
    assert number > 8


def test_a_stranded_write_blocks_only_its_own_thread(cluster, connect):
    a, b = cluster("ab")
    graph = shop(connect(a, b, retry_for=0), [])
    b.isolate(a)
    ask(graph, "stranded/1")
    a.kill()
    ask(graph, "other")
    assert [each.thread_id for each in graph.checkpointer.list_threads().threads] == ["other"]
    with pytest.raises(rejoin.CausalTimeout):
        graph.get_state(thread("stranded/1"))
