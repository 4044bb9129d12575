"""The saver with a limited token, behind a load balancer, and after the loss of a node."""

import pytest
from langgraph.graph import START, MessagesState, StateGraph
from langgraph.types import Command, interrupt

import rejoin
from rejoin.langgraph import RejoinSaver, ResumeRefused, auto_merge

THREAD = {"configurable": {"thread_id": "t"}}


def chat(node, **options):
    builder = StateGraph(MessagesState).add_node("model", lambda _: {"messages": [("ai", "ok")]})
    saver = RejoinSaver(node.space("s", **options))
    graph = auto_merge(builder.add_edge(START, "model").compile(saver))

    def say(word):
        config = {**THREAD, "metadata": {"run_id": word}}
        state = graph.invoke({"messages": [("user", word)]}, config, durability="sync")
        return [message.content for message in state["messages"][::2]]

    return say, saver


def test_a_thread_continues_on_another_node(cluster, connect):
    nodes = cluster("abc")
    say, saver = chat(connect(*nodes, rule="writer"), wait=1, timeout=50)
    say("one")
    nodes[0].kill()
    assert say("two") == ["one", "two"]
    assert len(saver.ends(THREAD)) == 1


def test_a_write_token_deletes_runs_but_does_not_prune(cluster, connect):
    say, saver = chat(connect(*cluster("a"), rule="writer"))
    say("one")
    say("two")
    saver.delete_for_runs(["two"])
    assert say("three") == ["one", "three"]
    with pytest.raises(rejoin.Forbidden):
        saver.prune(["t"])


def test_a_load_balancer_serves_a_thread_but_does_not_prune_it(cluster, relay, connect):
    a, b, c = cluster("abc")
    proxy = relay(a, b, c)
    say, saver = chat(connect(proxy), wait=2, timeout=50)
    say("one")
    assert say("two") == ["one", "two"]
    checkpoints = len(list(saver.list(THREAD)))
    for _ in range(3):
        with pytest.raises((rejoin.Unavailable, rejoin.Timeout), match="nothing was pruned"):
            saver.prune(["t"])
    assert len(list(saver.list(THREAD))) == checkpoints


def test_a_refusal_after_a_failover_names_the_lost_node_as_another_one(cluster, connect):
    a, b = cluster("ab")
    builder = StateGraph(MessagesState).add_node("ask", lambda _: interrupt("sure?"))
    saver = RejoinSaver(connect(a, b).space("s", wait=1, timeout=50))
    graph = builder.add_edge(START, "ask").compile(saver)
    graph = auto_merge(graph, resume_once=True, resume_timeout=0)
    graph.invoke({"messages": []}, THREAD)
    a.kill()
    with pytest.raises(ResumeRefused, match="did not hand it over") as refused:
        graph.invoke(Command(resume="yes"), THREAD)
    assert refused.value.holder == "a"


def test_prune_opens_a_space_that_the_node_has_lost(cluster, connect):
    (a,) = cluster("a")
    saver = RejoinSaver(connect(a).space("ephemeral", durable=False))
    a.kill()
    a.start()
    saver.prune(["t"])
    assert saver.threads() == []
