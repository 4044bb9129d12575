"""The adapter of release 761828f shares a cluster with this one."""

import os
import subprocess
import sys
from pathlib import Path

import pytest
from langgraph.graph import START, MessagesState, StateGraph
from langgraph.types import Command, interrupt

from rejoin.langgraph import RejoinSaver, auto_merge, merge

ROOT = Path(__file__).parents[3]
THREAD = {"configurable": {"thread_id": "t"}}
OLD_WORKER = """
import sys
import rejoin
from langgraph.graph import START, MessagesState, StateGraph
from langgraph.types import Command, interrupt
from rejoin.langgraph import RejoinSaver, merge

assert not hasattr(rejoin.langgraph, "auto_merge")

def reply(state):
    return {"messages": [("ai", interrupt("?") if state["messages"][-1].content == "?" else "ok")]}

saver = RejoinSaver(rejoin.connect(sys.argv[1]).space("threads"))
graph = StateGraph(MessagesState).add_node(reply).add_edge(START, "reply").compile(saver)
thread = {"configurable": {"thread_id": "t"}}
merge(graph, thread)
graph.invoke(Command(resume={sys.argv[2]: "old answer"}), thread)
saver.prune(["t"])
graph.invoke({"messages": ["?"]}, thread)
"""


def reply(state):
    return {"messages": [("ai", interrupt("?") if state["messages"][-1].content == "?" else "ok")]}


@pytest.mark.socket_only
def test_both_adapters_continue_one_thread(regions, tmp_path):
    archive = subprocess.run(
        ["git", "archive", "761828f", "python/rejoin"], cwd=ROOT, capture_output=True
    )
    if archive.returncode:
        pytest.skip("this clone does not have the commit of the release")
    subprocess.run(["tar", "-x", "-C", tmp_path], input=archive.stdout, check=True)
    builder = StateGraph(MessagesState).add_node(reply).add_edge(START, "reply")
    a, b = (
        auto_merge(builder.compile(RejoinSaver(space, ttl=3600)), resume_once=True)
        for space in regions.spaces("threads")
    )
    regions.cut()
    (asked,) = a.invoke({"messages": ["?"]}, THREAD)["__interrupt__"]
    b.invoke({"messages": ["hi"]}, THREAD)
    regions.heal()
    merge(a, THREAD)
    regions.settle()

    worker = [sys.executable, "-c", OLD_WORKER, regions.b.directory, asked.id]
    subprocess.run(worker, env=os.environ | {"PYTHONPATH": str(tmp_path / "python")}, check=True)
    regions.settle()
    a.checkpointer.take_over(THREAD)  # the old adapter creates no rights
    messages = a.invoke(Command(resume="new answer"), THREAD)["messages"]
    assert [each.content for each in messages] == ["hi", "ok", "?", "old answer", "?", "new answer"]
    a.checkpointer.prune(["t"])
    assert len(regions.a.space("threads")["resumes"]["t"]) == 1
