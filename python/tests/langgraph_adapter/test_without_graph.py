"""Merges by a saver without `auto_merge`, and by a graph that lacks some channels."""

import json
import operator
from pathlib import Path
from typing import Annotated

import pytest
from langchain_core.messages import AIMessage, HumanMessage, RemoveMessage, ToolMessage
from langgraph.graph import START, MessagesState, StateGraph
from langgraph.types import Command

from rejoin.langgraph import RejoinSaver, UnmergedBranches, auto_merge, merge

THREAD = {"configurable": {"thread_id": "t"}}
VECTORS = json.loads((Path(__file__).parents[3] / "tests/vectors/langgraph.json").read_text())


class Newer(MessagesState):
    plan: str
    language: str
    turns: Annotated[int, operator.add]


def graph_on(space, state=MessagesState, checkpointer=None):
    builder = StateGraph(state).add_node("model", lambda _: {}).add_edge(START, "model")
    return builder.compile(checkpointer or RejoinSaver(space))


def say(graph, text, **state):
    result = graph.invoke({"messages": [text], **state}, THREAD)
    return [each.content for each in result["messages"]]


async def test_a_plain_saver_merges_what_needs_no_reducer(regions):
    a, b = (graph_on(space, Newer) for space in regions.spaces("s"))
    say(a, "1", turns=1)
    regions.settle()
    regions.cut()
    say(a, "2", plan="gold", language="en")
    say(b, "3", turns=1, language="en")
    regions.heal()
    state = await b.ainvoke({"messages": ["4"]}, THREAD)
    assert [each.content for each in state.pop("messages")] == ["1", "2", "3", "4"]
    assert state == {"plan": "gold", "language": "en", "turns": 2}


@pytest.mark.parametrize(
    ("here", "there"), [({"turns": 1}, {"turns": 1}), ({"plan": "gold"}, {"plan": "free"})]
)
def test_a_plain_saver_refuses_to_guess_a_reducer(regions, here, there):
    a, b = (graph_on(space, Newer) for space in regions.spaces("s"))
    regions.cut()
    say(a, "1", **here)
    say(b, "2", **there)
    regions.heal()
    with pytest.raises(UnmergedBranches, match=f"'{next(iter(here))}'.*auto_merge"):
        say(a, "3")
    assert len(a.checkpointer.ends(THREAD)) == 2
    assert say(auto_merge(a), "3") == ["1", "2", "3"]


def test_a_plain_saver_refuses_a_changed_delta_channel(regions, a, b):
    regions.cut()
    a.say("a")
    b.graph.update_state(b.config, {"plan": "fly"})
    regions.heal()
    with pytest.raises(UnmergedBranches, match="'log'"):
        a.say("again")


def test_a_plain_saver_continues_the_only_waiting_branch(regions, agents):
    a, b = agents()
    regions.cut()
    (asked,) = a.say("1 pay")["__interrupt__"]
    b.say("2")
    regions.heal()
    b.answer(asked)
    assert b.transcript() == ["2", "ok", "1 pay", "call pay", "paid on b", "ok"]
    regions.settle()
    regions.cut()
    a.say("3 pay")
    b.say("4 pay")
    regions.heal()
    with pytest.raises(UnmergedBranches, match="several of them are unfinished"):
        a.graph.invoke(Command(resume={"decisions": [{"type": "approve"}]}), THREAD)


def test_a_plain_saver_refuses_the_branches_of_a_subgraph(regions):
    def outer(space):
        builder = StateGraph(MessagesState).add_node("inner", graph_on(space, checkpointer=True))
        return builder.add_edge(START, "inner").compile(RejoinSaver(space))

    a, b = map(outer, regions.spaces("s"))
    regions.cut()
    say(a, "1")
    say(b, "2")
    regions.heal()
    with pytest.raises(UnmergedBranches, match="subgraph"):
        say(a, "3")


@pytest.mark.parametrize("is_newest", [False, True])
def test_an_older_graph_keeps_the_channels_that_it_lacks(regions, is_newest):
    here, there = regions.spaces("s")
    new, old = graph_on(here, Newer), graph_on(there)
    regions.cut()
    turns = [lambda: say(new, "1", plan="gold", turns=1), lambda: say(old, "2")]
    for turn in turns if is_newest else reversed(turns):
        turn()
    regions.heal()
    assert merge(old, THREAD).unjoined == []
    say(old, "3")
    regions.settle()
    assert {"plan": "gold", "turns": 1}.items() <= new.get_state(THREAD).values.items()


def test_an_older_graph_reports_a_channel_that_needs_its_reducer(regions):
    here, there = regions.spaces("s")
    regions.cut()
    say(graph_on(here, Newer), "1", turns=1)
    say(graph_on(there, Newer), "2", turns=1)
    regions.heal()
    assert [(e.channel, e.value) for e in merge(graph_on(here), THREAD).unjoined] == [("turns", 1)]


def message_of(fields):
    if "remove" in fields:
        return RemoveMessage(fields["remove"])
    text, key = fields.get("text", fields["id"]), fields["id"]
    if "answers" in fields:
        status = fields.get("status", "success")
        return ToolMessage(text, id=key, tool_call_id=fields["answers"], status=status)
    if fields["role"] == "user":
        return HumanMessage(text, id=key)
    calls = [{"id": call, "name": "tool", "args": {}} for call in fields.get("calls", ())]
    return AIMessage(text, id=key, tool_calls=calls)


@pytest.mark.parametrize("vector", VECTORS["vectors"], ids=lambda vector: vector["name"])
@pytest.mark.parametrize("has_graph", [False, True])
def test_the_shared_vectors(regions, vector, has_graph):
    a, b = map(graph_on, regions.spaces("s"))

    def run(graph, turns):
        for turn in turns:
            graph.invoke({"messages": [*map(message_of, turn)]}, THREAD)

    run(a, vector["shared"])
    regions.settle()
    regions.cut()
    run(a, vector["first"])
    run(b, vector["second"])
    regions.heal()
    merged = (auto_merge(a) if has_graph else a).invoke(None, THREAD)["messages"]
    assert [each.content for each in merged] == vector["merged"]
