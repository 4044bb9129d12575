"""A LangGraph saver whose token is limited to the paths of one thread."""

import pytest
from http_client import SPACE, rule
from langgraph.graph import START, MessagesState, StateGraph

import rejoin
from rejoin.langgraph import RejoinSaver, auto_merge

PARTS = ["checkpoints", "writes", "ends", "values", "stamps", "reruns", "resumes"]
PARTS += ["labels", "summaries"]
ONE_THREAD = rule("ada", "write", "s", " ".join(f"/{part}/own" for part in PARTS))


@pytest.mark.parametrize("ttl", [None, 3600])
def test_it_writes_only_its_thread(cluster, connect, ttl):
    (node,) = cluster("a", SPACE + ONE_THREAD)
    saver = RejoinSaver(connect(node, rule="ada").space("s"), ttl=ttl)
    builder = StateGraph(MessagesState).add_node("model", lambda _: {"messages": [("ai", "Hi.")]})
    graph = auto_merge(builder.add_edge(START, "model").compile(checkpointer=saver))

    def turn(thread):
        config = {"configurable": {"thread_id": thread}, "metadata": {"user_id": "ada"}}
        return graph.invoke({"messages": [("user", "Hello.")]}, config)["messages"]

    assert [len(turn("own")), len(turn("own"))] == [2, 4]
    with pytest.raises(rejoin.Forbidden):
        turn("foreign")

    operator = RejoinSaver(connect(node).space("s"))
    assert [each.thread_id for each in operator.list_threads({"user_id": "ada"}).threads] == ["own"]
    saver.delete_thread("own")
    assert operator.list_threads().threads == []
