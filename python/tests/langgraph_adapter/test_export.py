"""The command that prints threads as JSON Lines."""

import json
from dataclasses import dataclass
from typing import Annotated, TypedDict

import pytest
from langgraph.channels.delta import DeltaChannel
from langgraph.graph import START, StateGraph, add_messages

from rejoin.langgraph import RejoinSaver
from rejoin.langgraph.__main__ import main


@dataclass
class Plan:
    city: str


@pytest.fixture
def export(capsys):
    def run(space):
        main(["export", str(space.node.directory), "--space", space.name])
        return [json.loads(line) for line in capsys.readouterr().out.split("\n")[:-1]]

    return run


def texts(state):
    return [(each["type"], each["content"]) for each in state["values"]["messages"]]


def test_each_thread_is_a_line_with_its_messages(export, space, chat, chat_on):
    chat.say("é\n", at=chat.config | {"metadata": {"user_id": "ada"}}, plan=Plan("Rome"))
    chat.say("?")
    chat_on(chat.saver, "u").say("other", plan=[b"\xff", 2**64 - 1, {(1, 2): 3}])
    first, second = export(space)
    assert (first["thread_id"], first["metadata"]) == ("t", {"user_id": "ada"})
    assert texts(first) == [("human", "é\n"), ("ai", "é\n"), ("human", "?")]
    assert first["interrupts"] == [{"id": chat.state.interrupts[0].id, "value": "which?"}]
    assert (first["values"]["plan"], first["values"]["tags"]) == ({"city": "Rome"}, ["é\n"])
    assert first["values"]["log"] == {"snapshot": None, "updates": [["é\n"]]}
    assert second["values"]["plan"] == [{"$bytes": "/w=="}, 2**64 - 1, {"(1, 2)": 3}]
    with pytest.raises(SystemExit, match="no space 'nope'"):
        main(["export", str(space.node.directory), "--space", "nope"])


def test_unmerged_branches_are_exported(export, regions, a, b):
    regions.cut()
    a.say("one")
    b.say("two")
    regions.heal()
    (thread,) = export(regions.a.space("threads"))
    assert [texts(each)[0][1] for each in (thread, *thread["other_branches"])] == ["two", "one"]


def test_the_messages_of_a_paused_subagent_are_exported(export, space, agent_on):
    agent_on(space, nested=True).say("1 pay")
    ((subgraph,),) = (each["subgraphs"] for each in export(space))
    assert subgraph["values"]["messages"][-1]["tool_calls"][0]["name"] == "pay"


def test_messages_in_a_delta_channel_are_rebuilt(export, space):
    def reducer(messages, updates):
        return add_messages(messages, [message for update in updates for message in update])

    class State(TypedDict):
        messages: Annotated[list, DeltaChannel(reducer, snapshot_frequency=5)]

    builder = StateGraph(State).add_node("model", lambda _: {"messages": [("ai", "ok")]})
    graph = builder.add_edge(START, "model").compile(RejoinSaver(space))
    for _ in range(4):
        state = graph.invoke({"messages": [("user", "hi")]}, {"configurable": {"thread_id": "t"}})
        assert texts(*export(space)) == [(each.type, each.content) for each in state["messages"]]
