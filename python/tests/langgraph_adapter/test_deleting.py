"""A run whose thread is deleted does not bring it back."""

import asyncio

import pytest
from langgraph.graph import START, MessagesState, StateGraph

from rejoin.langgraph import RejoinSaver, auto_merge

THREAD = {"configurable": {"thread_id": "t"}}


def chat(space, actions):
    """Each step of a turn takes one of the actions. The second step is a subgraph."""

    def step(_):
        if actions:
            actions.pop(0)()
        return {"messages": [("ai", "ok")]}

    inner = StateGraph(MessagesState).add_node(step).add_edge(START, "step").compile()
    builder = StateGraph(MessagesState).add_sequence([step, ("inner", inner), ("last", step)])
    return builder.add_edge(START, "step").compile(RejoinSaver(space))


def say(graph, text, **options):
    messages = graph.invoke({"messages": [("user", text)]}, THREAD, **options)["messages"]
    return [each.content for each in messages if each.type == "human"]


@pytest.mark.parametrize("durability", ["sync", "async", "exit"])
@pytest.mark.parametrize("merges", [False, True])
def test_nothing_is_stored_after_the_deletion(space, caplog, durability, merges):
    actions = []
    graph = auto_merge(chat(space, actions)) if merges else chat(space, actions)
    for steps, saver in enumerate([graph.checkpointer, RejoinSaver(space), graph.checkpointer]):
        assert say(graph, "secret") == ["secret"]
        actions += [lambda: None] * steps + [lambda saver=saver: saver.delete_thread("t")]
        caplog.clear()
        say(graph, "more", durability=durability)
        assert space.value() == {}
        assert "was deleted" in caplog.text


def test_the_first_turn_of_an_async_run_is_deleted_too(space):
    graph = chat(space, [lambda: RejoinSaver(space).delete_thread("t")])
    asyncio.run(graph.ainvoke({"messages": [("user", "secret")]}, THREAD, durability="sync"))
    assert space.value() == {}


def test_a_new_conversation_under_the_same_id_is_left_alone(space):
    actions = []
    graph = auto_merge(chat(space, actions))
    say(graph, "secret")
    other = auto_merge(chat(space, []))
    actions.append(lambda: (other.checkpointer.delete_thread("t"), say(other, "new")))
    say(graph, "more", durability="sync")
    assert say(graph, "next") == ["new", "next"]


def test_a_deletion_that_arrives_from_another_region_ends_the_storing(regions):
    here, there = regions.spaces("s")
    actions = []
    graph = chat(there, actions)
    say(graph, "secret")
    regions.settle()
    regions.cut()
    RejoinSaver(here).delete_thread("t")
    actions += lambda: None, regions.heal
    say(graph, "more", durability="sync")
    assert list(graph.checkpointer.list(None)) == graph.checkpointer.list_threads().threads == []


def test_a_run_continues_if_only_the_stamp_is_removed(space):
    graph = chat(space, [lambda: space.__delitem__("stamps")])  # as a full node does when it prunes
    say(graph, "one", durability="sync")
    assert len(chat(space, []).get_state(THREAD).values["messages"]) == 4
