"""Paused threads without a right to resume get exactly one."""

import pytest
from langgraph.checkpoint.memory import InMemorySaver
from langgraph.graph import START, MessagesState, StateGraph
from langgraph.types import Command, interrupt

import rejoin
from rejoin.langgraph import RejoinSaver, ResumeRefused, auto_merge, copy_threads
from rejoin.langgraph.__main__ import main
from rejoin.langgraph._threads import upkeep

THREAD = {"configurable": {"thread_id": "t"}}


def forget_rights(space):
    """Leaves the threads as release 0.3.0 stored them without `resume_once`."""
    space.call("apply", ops=[{"op": "remove", "path": "/resumes"}])


def rights(space):
    threads = space.value().get("resumes", {})
    return [each["rejoin.handover"] for origins in threads.values() for each in origins.values()]


def resume(chat, answer):
    auto_merge(chat.graph, resume_once=True, resume_timeout=60)
    chat.graph.invoke(Command(resume=answer), chat.config)


async def test_a_paused_thread_gets_one_right_however_often_it_is_asked(regions, a, b, chat_on):
    here, there = regions.spaces("threads")
    a.say("?")
    chat_on(a.saver, "finished").say("a")
    forget_rights(here)
    regions.settle()
    assert (a.saver.create_rights(), a.saver.create_rights()) == (["t"], [])
    assert await b.saver.acreate_rights() == []
    regions.settle()
    assert rights(there) == [1]
    paused = a.state.config
    resume(b, "yes")
    assert a.saver.create_rights() == b.saver.create_rights() == []
    with pytest.raises(ResumeRefused):
        b.graph.invoke(None, paused)
    assert b.words() == ["yes"]
    assert "creating_rights" not in here.value()


def test_no_right_is_created_during_a_partition(regions, a, b):
    here, _ = regions.spaces("threads")
    a.say("?")
    forget_rights(here)
    regions.settle()
    regions.cut()
    b.saver.take_over(THREAD)
    with pytest.raises(rejoin.Timeout, match="no right to resume was created: b does not respond"):
        a.saver.create_rights()
    regions.heal()
    assert (a.saver.create_rights(), rights(here)) == ([], [1])


def test_of_two_simultaneous_calls_one_creates_the_right(regions, a, b, monkeypatch):
    here, _ = regions.spaces("threads")
    a.say("?")
    forget_rights(here)
    regions.settle()
    catch_up = upkeep.catch_up

    def overtaken(*arguments):
        absent = yield from catch_up(*arguments)
        monkeypatch.undo()
        with pytest.raises(rejoin.Busy, match="another call"):
            b.saver.create_rights()
        regions.settle()
        return absent

    monkeypatch.setattr(upkeep, "catch_up", overtaken)
    assert a.saver.create_rights() == ["t"]
    regions.settle()
    assert rights(here) == [1]


@pytest.mark.parametrize("has_spent_right", [False, True])
def test_an_answered_step_that_failed_gets_no_right(space, has_spent_right):
    builder = StateGraph(MessagesState).add_node("pay", lambda _: 1 / interrupt("?"))
    graph = builder.add_edge(START, "pay").compile(RejoinSaver(space))
    graph = auto_merge(graph, resume_once=True)
    graph.invoke({"messages": []}, THREAD)
    with pytest.raises(ZeroDivisionError):
        graph.invoke(Command(resume=0), THREAD)
    if not has_spent_right:
        forget_rights(space)
    assert graph.checkpointer.create_rights() == []
    assert not any(rights(space))


def test_the_alias_of_a_resumed_checkpoint_gets_no_right(regions, a, b):
    regions.cut()
    a.say("?")
    b.say("b")
    regions.heal()
    regions.cut()
    b.merge()
    a.graph.invoke(Command(resume="yes"), a.saver.ends(THREAD)[1])
    regions.heal()
    forget_rights(regions.a.space("threads"))
    assert a.saver.create_rights() == []


def test_the_command_covers_a_breakpoint_and_keeps_the_ttl(space, capsys):
    builder = StateGraph(MessagesState).add_node("pay", lambda _: {"messages": [("ai", "paid")]})
    saver = RejoinSaver(space, ttl=3600)
    graph = builder.add_edge(START, "pay").compile(saver, interrupt_before=["pay"])
    graph.invoke({"messages": []}, THREAD)
    forget_rights(space)
    main(["create-rights", str(space.node.directory), "--space", space.name])
    assert capsys.readouterr().out.endswith(": 1\n")
    queries = [{"path": f"/{part}/t", "as": "expiry"} for part in ("checkpoints", "resumes")]
    thread, right = space.call("read", paths=queries)["results"]
    assert right == thread
    assert auto_merge(graph, resume_once=True).invoke(None, THREAD)["messages"][0].content == "paid"


def test_a_migration_creates_one_right_also_when_it_is_repeated_elsewhere(regions, a, b, chat_on):
    here, _ = regions.spaces("threads")
    old = chat_on(InMemorySaver())
    old.say("?")
    copy_threads(old.saver, a.saver)
    old.graph.invoke(Command(resume="a"), THREAD)
    old.say("?")
    regions.settle()
    regions.cut()
    with pytest.raises(rejoin.Timeout, match="the threads were copied"):
        copy_threads(old.saver, b.saver)
    regions.heal()
    for chat in a, b, a:
        copy_threads(old.saver, chat.saver)
        regions.settle()
        assert rights(here) == [1]
    resume(b, "b")
    regions.settle()
    before = here.value()["resumes"]
    copy_threads(old.saver, a.saver)
    assert (a.words(), here.value()["resumes"]) == (["a", "b"], before)
