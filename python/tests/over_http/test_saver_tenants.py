"""A LangGraph saver whose token is limited to the paths that release 0.2.0 writes."""

import pytest
from http_client import SPACE, rule
from langgraph.graph import START, MessagesState, StateGraph

import rejoin
from rejoin.langgraph import RejoinSaver, auto_merge

PARTS = ["checkpoints", "writes", "ends", "values", "stamps", "reruns", "resumes"]
ONE_THREAD = rule("ada", "write", "s", " ".join(f"/{part}/own" for part in PARTS))


@pytest.mark.parametrize("ttl", [None, 3600])
def test_it_writes_its_thread_without_labels(cluster, connect, caplog, ttl):
    (node,) = cluster("a", SPACE + ONE_THREAD)
    saver = RejoinSaver(connect(node, rule="ada").space("s"), ttl=ttl)
    builder = StateGraph(MessagesState).add_node("model", lambda _: {"messages": [("ai", "Hi.")]})
    graph = auto_merge(builder.add_edge(START, "model").compile(checkpointer=saver))

    def turn(thread):
        config = {"configurable": {"thread_id": thread}, "metadata": {"user_id": "ada"}}
        return graph.invoke({"messages": [("user", "Hello.")]}, config)["messages"]

    assert [len(turn("own")), len(turn("own"))] == [2, 4]
    assert caplog.text.count("may not write /labels") == 1
    with pytest.raises(rejoin.Forbidden):
        turn("foreign")

    operator = RejoinSaver(connect(node).space("s"))
    operator.reindex()
    assert [each.thread_id for each in operator.list_threads({"user_id": "ada"}).threads] == ["own"]
    saver.delete_thread("own")
    assert operator.list_threads().threads == []
