"""The saver of release 0.2.0 shares threads and approvals with this one."""

import json
import os
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from langchain_core.callbacks import BaseCallbackHandler
from langgraph.types import Command

from rejoin.langgraph import RejoinSaver, ResumeRefused

pytestmark = pytest.mark.socket_only

BOTH = """
from langgraph.graph import START, MessagesState, StateGraph
from langgraph.types import Command, interrupt
from rejoin.langgraph import RejoinSaver, ResumeRefused, auto_merge

paid = []

def desk(state):
    if state["messages"][-1].content == "pay":
        paid.append(interrupt("pay?"))
    elif state["messages"][-1].content == "pay twice":
        first = interrupt("first?")
        paid.append([first, interrupt("second?")])
    return {"messages": [("ai", "ok")]}

saver = RejoinSaver(space, ttl=3600)
graph = StateGraph(MessagesState).add_node(desk).add_edge(START, "desk").compile(saver)
graph = auto_merge(graph, resume_once=True, resume_timeout=60)

def thread(name, **metadata):
    return {"configurable": {"thread_id": name}, "metadata": metadata}

def say(name, text, **metadata):
    result = graph.invoke({"messages": [text]}, thread(name, **metadata))
    return [each.id for each in result.get("__interrupt__", ())]

def answer(name, asked, value):
    try:
        result = graph.invoke(Command(resume={asked: value}), thread(name))
    except ResumeRefused:
        return "refused"
    return [each.id for each in result.get("__interrupt__", ())]
"""
OLD_WORKER = f"""
import json, sys
import rejoin
space = rejoin.connect(sys.argv[1]).space("threads")
{BOTH}
assert not hasattr(saver, "list_threads")
for line in sys.stdin:
    print(json.dumps(eval(line)), flush=True)
"""


@pytest.fixture(scope="module")
def both(tmp_path_factory, open_regions):
    """Functions that evaluate an expression with the old saver on b, and the new one on a."""
    folder = tmp_path_factory.mktemp("third")
    command = ["git", "archive", "f1240960", "python/rejoin"]
    archive = subprocess.run(command, cwd=Path(__file__).parents[3], capture_output=True)
    if archive.returncode:
        pytest.skip("this clone does not have the commit of the release")
    subprocess.run(["tar", "-x", "-C", folder], input=archive.stdout, check=True)
    with open_regions(folder) as regions:
        names = {"space": regions.spaces("threads")[0]}
        exec(BOTH, names)
        with subprocess.Popen(
            [sys.executable, "-c", OLD_WORKER, regions.b.directory],
            env=os.environ | {"PYTHONPATH": str(folder / "python")},
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
        ) as worker:

            def old(expression):
                regions.settle()
                print(expression, file=worker.stdin, flush=True)
                result = json.loads(worker.stdout.readline())
                regions.settle()
                return result

            yield old, names


@pytest.fixture
def old(both):
    both[0]("paid.clear()")
    return both[0]


@pytest.fixture
def new(both):
    both[1]["paid"].clear()
    return type("New", (), both[1])


def test_each_release_resumes_the_interrupts_of_the_other(old, new):
    (asked,) = old("say('turns', 'pay')")
    assert new.answer("turns", asked, "new") == []
    assert old(f"answer('turns', '{asked}', 'again')") == "refused"
    (asked,) = new.say("turns", "pay")
    assert old(f"answer('turns', '{asked}', 'old')") == []
    assert new.answer("turns", asked, "again") == "refused"
    assert (old("paid"), new.paid) == (["old"], ["new"])


def test_of_simultaneous_approvals_by_both_releases_one_runs(old, new):
    for number in range(4):
        (asked,) = new.say("race", "pay") if number % 2 else old("say('race', 'pay')")
        with ThreadPoolExecutor() as pool:
            other = pool.submit(old, f"answer('race', '{asked}', {number})")
            assert {str(new.answer("race", asked, number)), str(other.result())} == {
                "[]",
                "refused",
            }
        old("None")
    assert sorted(old("paid") + new.paid) == [0, 1, 2, 3]


def test_the_old_release_overtakes_an_answer_that_has_not_started(old, new):
    (first,) = new.say("overtaken", "pay twice")
    asked = []

    class Meanwhile(BaseCallbackHandler):
        def on_chain_start(self, *_, parent_run_id=None, **__):
            if parent_run_id and not asked:  # it takes the right, pauses again and gives it back
                asked.extend(old(f"answer('overtaken', '{first}', 'old')"))

    config = {**new.thread("overtaken"), "callbacks": [Meanwhile()]}
    with pytest.raises(ResumeRefused, match="not pending"):
        new.graph.invoke(Command(resume={first: "new"}), config)
    assert new.graph.invoke(None, new.thread("overtaken"))["__interrupt__"][0].id == asked[0]
    new.answer("overtaken", asked[0], "second")
    assert (old("paid"), new.paid) == ([], [["old", "second"]])


def test_the_old_release_is_refused_while_a_step_may_be_running(old, new):
    (asked,) = new.say("running", "pay")
    outcomes = []

    class Ledger(list):
        def append(self, _):
            outcomes.append(old(f"answer('running', '{asked}', 'old')"))

    with pytest.MonkeyPatch.context() as patch:
        patch.setitem(new.desk.__globals__, "paid", Ledger())
        new.answer("running", asked, "new")
    assert (outcomes, old("paid")) == (["refused"], [])


def test_threads_of_the_old_release_are_listed(old, new):
    saver = RejoinSaver(new.space)

    def threads(user):
        return [each.thread_id for each in saver.list_threads({"user": user}).threads]

    def checkpoints(config=None, **metadata):
        return len(list(saver.list(config, filter=metadata)))

    old("[say(name, 'hi', user='ada') for name in ('one', 'two', 'three')]")
    assert (checkpoints(user="ada"), threads("ada")) == (9, ["three", "two", "one"])
    assert new.space["summaries"]["one"].expiry() == new.space["checkpoints"]["one"].expiry()
    old("say('one', 'hi', user='ada')")
    assert (checkpoints(user="ada"), threads("ada")) == (12, ["one", "three", "two"])
    old("say('one', 'hi', topic='tea')")
    assert checkpoints(new.thread("one"), topic="tea") == 3
    old("[saver.delete_thread('two'), saver.delete_thread('three'), say('two', 'hi', owner='bob')]")
    assert (threads("ada"), checkpoints(user="ada")) == (["one"], 6)
    assert "three" not in new.space["summaries"]
    old("say('two', 'hi', user='bob')")
    saver.reindex()
    assert threads("bob") == ["two"]
    old("saver.prune(['one'])")
    assert checkpoints(topic="tea") == 1


def test_the_old_release_continues_an_edited_thread(old, new):
    new.say("edit", "hello")
    (start,) = new.saver.ends(new.thread("edit"))
    new.say("edit", "900")
    new.graph.invoke({"messages": ["90"]}, start)
    old("say('edit', 'thanks')")
    messages = new.graph.get_state(new.thread("edit")).values["messages"]
    assert [each.content for each in messages[::2]] == ["hello", "90", "thanks"]
