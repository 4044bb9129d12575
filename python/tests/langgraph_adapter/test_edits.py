"""Edited and regenerated turns, and messages that are sent during a run."""

import pytest
from langchain_core.messages import HumanMessage
from langgraph.types import Command

from rejoin.langgraph import Merged, ResumeRefused, auto_merge

DURABILITIES = ["sync", "exit"]


def before(chat, word):
    """Says the word, and returns the config from which it can be edited."""
    config = chat.state.config
    chat.say(word)
    return config


def partition(regions):
    regions.heal()
    regions.cut()


@pytest.mark.parametrize("durability", DURABILITIES)
def test_an_edit_replaces_all_known_branches_that_follow_it(regions, a, b, durability):
    a.say("hello")
    start = before(a, "send 900")
    partition(regions)
    a.say("is it sent?")
    b.say("anyone there?")
    regions.heal()
    a.say("send 90", at=start, durability=durability)
    assert (a.merge().unjoined, a.words()) == ([], ["hello", "send 90"])
    assert "rejoin" not in str([each.checkpoint.keys() for each in a.saver.list(a.config)])


@pytest.mark.parametrize("durability", DURABILITIES)
@pytest.mark.parametrize("edits_first", [False, True])
def test_an_edit_keeps_the_concurrent_turns(regions, a, b, durability, edits_first):
    a.say("hello")
    start = a.state.config
    a.say("send 900", plan="900", durability=durability)
    partition(regions)
    words = ["send 90", "b"] if edits_first else ["b", "send 90"]
    for word in words:
        chat, at = (b, None) if word == "b" else (a, start)
        chat.say(word, at=at, durability=durability)
    partition(regions)
    assert (a.merge().unjoined, a.words()) == ([], ["hello", *words])
    assert "plan" not in a.state.values
    b.graph.invoke(
        {"messages": ["late"]}, next(e for e in b.saver.ends(b.config) if has(b, e, "b"))
    )
    regions.heal()
    assert (b.merge().unjoined, b.words()) == ([], ["hello", *words, "late"])


def has(chat, config, word):
    return word in chat.graph.get_state(config).values["notes"]


@pytest.mark.parametrize("merges_first", [False, True])
@pytest.mark.parametrize("earlier", [["b1"], ["b1", "b2"]])
def test_an_edit_keeps_a_branch_that_forked_before_it(regions, a, b, merges_first, earlier):
    a.say("hello")
    partition(regions)
    a.say("a1")
    b.say(*earlier)
    start = before(b, "send 900")
    regions.heal()
    if merges_first:
        b.merge()
    b.say("send 90", at=start)
    assert (b.merge().unjoined, b.words()) == ([], ["hello", "a1", *earlier, "send 90"])


def test_an_edit_can_start_from_an_end_that_has_been_merged(regions, a, b):
    regions.cut()
    a.say("a")
    b.say("b")
    start = b.state.config
    regions.heal()
    b.merge()
    b.say("send 900")
    b.say("send 90", at=start)
    assert (b.merge().unjoined, b.words()) == ([], ["a", "b", "send 90"])


@pytest.mark.parametrize("returns", [False, True])
def test_a_later_edit_keeps_the_first_in_effect_or_returns_to_the_original(regions, a, b, returns):
    a.say("hello")
    start = before(a, "send 900")
    original = a.state.config
    partition(regions)
    b.say("b")
    a.say("send 90", at=start)
    a.say("last", at=original if returns else start)
    regions.heal()
    assert (a.merge().unjoined, a.words()) == ([], ["hello", *["send 900"] * returns, "b", "last"])


def test_a_regenerated_answer_replaces_the_old_one_on_all_branches(regions, a, b):
    a.say("one")
    old = a.state.values["messages"][-1]
    partition(regions)
    b.say("b")
    a.graph.invoke(None, a.state.parent_config)
    regions.heal()
    assert (a.merge().unjoined, a.words()) == ([], ["one", "b"])
    assert old.id not in [each.id for each in a.state.values["messages"]]


@pytest.mark.parametrize("durability", DURABILITIES)
def test_a_concurrent_replay_does_not_restore_an_edited_message(regions, a, b, durability):
    a.say("hello")
    start = before(a, "send 900")
    partition(regions)
    given = next(b.saver.list(b.config, filter={"source": "input"}))
    b.graph.invoke(None, given.config, durability=durability)
    a.say("send 90", at=start)
    regions.heal()
    a.merge()
    assert a.words() == ["hello", "send 90"]


def test_a_replaced_interrupt_cannot_be_resumed(regions, a, b):
    auto_merge(a.graph)
    a.say("hello")
    partition(regions)
    b.say("b")
    start = before(a, "?")
    (asked,) = a.state.interrupts
    regions.heal()
    a.say("edited", at=start)
    assert (a.merge().unjoined, a.state.next) == ([], ())
    with pytest.raises(ResumeRefused, match="not pending"):
        a.graph.invoke(Command(resume={asked.id: "yes"}), a.config)
    assert a.words() == ["hello", "edited"]


@pytest.mark.parametrize("nested", [False, True])
def test_a_replaced_turn_that_was_continued_is_reported(regions, agents, nested):
    a, b = agents(nested=nested)
    a.say("1")
    start = a.state.config
    a.say("900 pay")
    partition(regions)
    b.answer()
    b.say("2")
    a.graph.invoke({"messages": ["90"]}, start)
    regions.heal()
    (lost,) = (each for each in a.merge().unjoined if each.channel == "messages")
    assert "paid on b" in [each.content for each in lost.value]
    assert a.transcript() == ["1", "ok", "2", "ok", "90", "ok"]


def test_a_concurrent_summary_of_an_edited_message_is_undone(regions, agents):
    a, b = agents(summarize=True)
    a.say("1")
    start = a.state.config
    a.say("900")
    partition(regions)
    a.graph.invoke({"messages": ["90"]}, start)
    for turn in "234":
        b.say(turn)
    assert "summary" in b.transcript()
    regions.heal()
    a.merge()
    assert [line for line in a.transcript() if line != "ok"] == ["1", "90", *"234"]


def test_an_edit_during_the_run_that_it_replaces(chat):
    chat.say("hello")
    start = chat.state.config
    run = chat.graph.stream(
        {"messages": ["900"]}, chat.config, stream_mode="checkpoints", durability="sync"
    )
    next(run)
    next(run)
    chat.say("90", at=start)
    assert list(run)
    chat.merge()
    assert (chat.words(), chat.merge()) == (["hello", "90"], Merged())


@pytest.mark.parametrize("nested", [False, True])
@pytest.mark.parametrize("sent_after", [[1], [2], [3], [1, 3], [1, 1], [2, 4]])
def test_messages_that_are_sent_during_a_turn_follow_it(agents, nested, sent_after):
    agent, _ = agents(nested=nested)
    auto_merge(agent.graph)
    turn = {"messages": [HumanMessage("first look then look")]}
    later = []
    steps = agent.graph.stream(turn, agent.config, durability="sync", subgraphs=True)
    for step, _ in enumerate(steps, 1):
        for _ in range(sent_after.count(step)):
            later += [f"later{len(later)}", "ok"]
            agent.say(later[-2])
    agent.say("last")
    first = ["first look then look", "call look", "seen", "call look", "seen", "ok"]
    assert agent.transcript() == [*first, *later, "last", "ok"]


def test_overlapping_turns_stay_whole_when_an_earlier_message_is_edited(regions, agents):
    a, b = agents()
    auto_merge(b.graph)
    a.say("1")
    start = before(a, "900")
    partition(regions)
    a.graph.invoke({"messages": ["90"]}, start)
    steps = b.graph.stream({"messages": ["2 look"]}, b.config, durability="sync")
    next(steps)
    next(steps)  # the model has made its call, and its checkpoint is stored
    b.say("3")
    assert list(steps)
    b.say("4")
    regions.heal()
    a.merge()
    turns = ["2 look", "call look", "seen", "ok", "3", "ok", "4", "ok"]
    assert a.transcript() == ["1", "ok", "90", "ok", *turns]
