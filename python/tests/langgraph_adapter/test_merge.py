"""Threads that have several branches."""

import itertools
import operator
import random
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Annotated, Any, TypedDict

import pytest
from langchain_core.messages import HumanMessage, RemoveMessage
from langgraph.checkpoint.memory import InMemorySaver
from langgraph.graph import START, StateGraph
from langgraph.graph.message import REMOVE_ALL_MESSAGES
from langgraph.types import Command, Overwrite

import rejoin
from rejoin.langgraph import Merged, RejoinSaver, amerge, merge
from rejoin.testing import Regions

DURABILITIES = ["sync", "async", "exit"]
THREAD = {"configurable": {"thread_id": "t"}}


class Notes(TypedDict):
    notes: Annotated[list[str], operator.add]


def part_after(regions: Regions, chat: Any, *words: str) -> None:
    chat.say(*words)
    regions.settle()
    regions.cut()


@pytest.mark.parametrize("durability", DURABILITIES)
@pytest.mark.parametrize("shared", [[], ["one"]])
async def test_every_reducer_gets_both_branches(
    regions: Regions, a: Any, b: Any, durability: str, shared: list[str], caplog: Any
) -> None:
    part_after(regions, a, *shared)
    a.say("same", "the longest", durability=durability)
    b.say("same", "b", durability=durability)
    regions.heal()
    assert a.words() == [*shared, "same", "b"]
    assert "has 2 branches" in caplog.text
    merged = await amerge(a.graph, a.config)
    assert (len(merged.ends), merged.unjoined) == (2, [])
    regions.settle()
    assert b.merge() == Merged()
    b.say("on", durability=durability)
    assert b.words() == [*shared, "same", "the longest", "same", "b", "on"]


@pytest.mark.parametrize("seed", range(3))
@pytest.mark.slow_over_http
def test_any_order_of_cuts_and_merges_keeps_each_turn_once(
    regions: Regions, a: Any, b: Any, seed: int
) -> None:
    chance = random.Random(seed)
    said = []
    for _ in range(5):
        regions.cut()
        for _ in range(5):
            chat = chance.choice([a, b])
            if chance.random() < 0.4:
                assert chat.merge().unjoined == []
            else:
                said.append(f"word {len(said):02}")
                chat.say(said[-1], at=chat.newest, durability=chance.choice(DURABILITIES))
        regions.heal()
    assert a.merge().unjoined == []
    regions.settle()
    assert sorted(b.words()) == said


def test_what_both_have_set_without_a_reducer_is_told(regions: Regions, a: Any, b: Any) -> None:
    part_after(regions, a, "one")
    a.say("a", plan="walk")
    b.say("b", plan="fly")
    regions.heal()
    (left,) = a.merge().unjoined
    assert (left.channel, left.value, a.state.values["plan"]) == ("plan", "walk", "fly")
    assert a.graph.get_state(left.config).values["plan"] == "walk"


def test_what_only_the_older_branch_has_set_stays(regions: Regions, a: Any, b: Any) -> None:
    part_after(regions, a, "one")
    a.say("a", plan="walk")
    b.say("b")
    regions.heal()
    assert (a.merge().unjoined, a.state.values["plan"]) == ([], "walk")


@pytest.mark.parametrize("durability", DURABILITIES)
def test_an_interrupt_that_both_answer_keeps_both_answers(
    regions: Regions, a: Any, b: Any, durability: str
) -> None:
    part_after(regions, a, "?")
    a.graph.invoke(Command(resume="yes"), a.config, durability=durability)
    b.graph.invoke(Command(resume="no"), b.config, durability=durability)
    regions.heal()
    assert [a.graph.get_state(e).values["log"] for e in a.saver.ends(a.config)] == [["no"], ["yes"]]
    assert a.merge().unjoined == []
    assert a.words() == ["yes", "no"]


def test_an_input_that_both_take_up_counts_once(regions: Regions, a: Any, b: Any) -> None:
    a.graph.update_state(a.config, {"messages": ["go"], "notes": ["given"]}, as_node="__input__")
    part_after(regions, a)
    for chat in a, b:
        chat.graph.invoke(None, chat.config)
    regions.heal()
    a.merge()
    assert a.state.values["notes"] == ["given", "go", "go"]


def test_equal_updates_by_two_callers_both_count(regions: Regions, a: Any, b: Any) -> None:
    part_after(regions, a, "one")
    for chat in a, b:
        chat.graph.update_state(chat.config, {"turns": 10, "log": ["x"]})
    regions.heal()
    a.merge()
    assert (a.state.values["turns"], a.state.values["log"]) == (21, ["one", "x", "x"])


def test_an_unfinished_branch_is_told_and_can_be_finished(regions: Regions, a: Any, b: Any) -> None:
    part_after(regions, a, "one")
    a.say("?")
    b.say("b")
    regions.heal()
    (left,) = a.merge().unjoined
    assert (left.channel, left.value) == (None, ("reply",))
    a.graph.invoke(Command(resume="late"), left.config)
    assert a.merge().unjoined == []
    assert sorted(a.words()) == ["b", "late", "one"]


def test_an_interrupt_of_the_newest_branch_is_resumed(regions: Regions, a: Any, b: Any) -> None:
    part_after(regions, a, "one")
    a.say("a")
    b.say("?")
    regions.heal()
    assert [left.value for left in a.merge().unjoined] == [("reply",)]
    a.graph.invoke(Command(resume="yes"), a.config)
    assert a.words() == ["one", "a", "yes"]


def test_removing_messages_spares_those_of_the_other(regions: Regions, a: Any, b: Any) -> None:
    part_after(regions, a, "one")
    first = a.state.values["messages"][0]
    a.graph.update_state(a.config, {"messages": [RemoveMessage(first.id), HumanMessage("new")]})
    summary = [RemoveMessage(REMOVE_ALL_MESSAGES), HumanMessage("summary")]
    b.graph.update_state(b.config, {"messages": summary})
    regions.heal()
    assert a.merge().unjoined == []
    assert [message.content for message in a.state.values["messages"]] == ["new", "summary"]


@pytest.mark.parametrize(
    ("update", "notes", "left"), [(["a"], ["b", "a"], []), (Overwrite(["a"]), ["b"], [["a"]])]
)
def test_an_overwrite_loses_nothing_silently(
    regions: Regions, a: Any, b: Any, update: Any, notes: list[str], left: list[Any]
) -> None:
    part_after(regions, a, "one")
    a.graph.update_state(a.config, {"notes": update})
    b.graph.update_state(b.config, {"notes": Overwrite(["b"])})
    regions.heal()
    assert [each.value for each in a.merge().unjoined] == left
    assert a.state.values["notes"] == notes


@pytest.mark.parametrize("durability", DURABILITIES)
@pytest.mark.parametrize("savers", [1, 3])
def test_runs_that_race_on_one_node_are_branches(
    space: rejoin.Space, chat: Any, chat_on: Any, durability: str, savers: int
) -> None:
    chat.say("one")
    all_have_read = threading.Barrier(3)

    class Racing(RejoinSaver):
        def get_tuple(self, config: Any) -> Any:
            saved = super().get_tuple(config)
            all_have_read.wait()
            return saved

    chats = itertools.cycle([chat_on(Racing(space)) for _ in range(savers)])
    with ThreadPoolExecutor(3) as pool:
        list(pool.map(lambda each, word: each.say(word, durability=durability), chats, "xyz"))
    merged, values = chat.merge(), chat.state.values
    assert (len(merged.ends), merged.unjoined) == (3, [])
    assert sorted(values["notes"]) == sorted(values["log"]) == ["one", "x", "y", "z"]
    assert (values["turns"], len(values["messages"])) == (4, 8)


@pytest.mark.parametrize("durability", DURABILITIES)
async def test_a_branch_that_time_travel_has_left_is_not_merged(chat: Any, durability: str) -> None:
    chat.say("one")
    then = chat.state.config
    chat.say("regretted")
    chat.say("also regretted", at=then, durability=durability)
    chat.graph.update_state(then, {"turns": 5})
    await chat.graph.ainvoke({"messages": ["two"]}, then, durability=durability)
    assert chat.merge() == Merged()
    assert chat.words() == ["one", "two"]


def test_a_subgraph_that_keeps_state_is_merged(regions: Regions) -> None:
    inner = StateGraph(Notes).add_node("note", lambda _: {}).add_edge(START, "note").compile(True)
    seen = []

    def ask(state: Notes) -> None:
        seen.append(inner.invoke({"notes": state["notes"][-1:]})["notes"])

    outer = StateGraph(Notes).add_node(ask).add_edge(START, "ask")
    here, there = (outer.compile(RejoinSaver(space)) for space in regions.spaces("threads"))
    regions.cut()
    here.invoke({"notes": ["a"]}, THREAD)
    there.invoke({"notes": ["b"]}, THREAD)
    regions.heal()
    assert merge(here, THREAD).unjoined == []
    here.invoke({"notes": ["c"]}, THREAD)
    assert seen[-1] == ["a", "b", "c"]


def test_branches_whose_fork_was_deleted_are_told(regions: Regions, a: Any, b: Any) -> None:
    a.say("one", at={**a.config, "metadata": {"run_id": "first"}})
    part_after(regions, a)
    a.say("a")
    b.say("b")
    regions.heal()
    a.saver.delete_for_runs(["first"])
    assert {left.channel: left.value for left in a.merge().unjoined}["notes"] == ["one", "a"]


def test_another_saver_is_refused(chat_on: Any) -> None:
    with pytest.raises(rejoin.InvalidArgument, match="compiled with a RejoinSaver"):
        chat_on(InMemorySaver()).merge()


def test_the_example_loses_turns_only_with_sqlite() -> None:
    example = Path(__file__).parents[3] / "examples/python/two_regions.py"
    said = subprocess.check_output([sys.executable, example, "--runs", "3"], text=True)
    ours, theirs = said.splitlines()
    assert ours == "Rejoin: 0 of 24 turns lost"
    assert int(theirs.split()[1]) >= 3
