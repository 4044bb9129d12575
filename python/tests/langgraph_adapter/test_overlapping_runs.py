"""Runs that share a saver and start from one checkpoint keep their writes apart."""

import pytest

from rejoin.langgraph import auto_merge


def start(chat, word, at=None):
    """Returns the rest of a run that has loaded its checkpoint and stored nothing."""
    turn = {"messages": [("user", word)]}
    steps = chat.graph.stream(turn, at or chat.config, durability="exit", stream_mode="values")
    next(steps)
    return steps


@pytest.mark.parametrize("is_automatic", [False, True])
@pytest.mark.parametrize("is_read", [False, True])
def test_each_branch_has_only_the_writes_of_its_own_run(chat, is_read, is_automatic):
    if is_automatic:
        auto_merge(chat.graph)
    chat.say("first")
    fork = chat.state.config
    slow = start(chat, "slow")
    chat.say("quick", durability="exit")
    if is_read:  # this must neither add to what the slow run has loaded, nor make it an edit
        chat.graph.get_state(fork)
    list(slow)
    logs = [chat.graph.get_state(end).values["log"] for end in chat.saver.ends(chat.config)]
    assert sorted(logs) == [["first", "quick"], ["first", "slow"]]
    chat.merge()
    assert sorted(chat.words()) == ["first", "quick", "slow"]


@pytest.mark.parametrize("is_automatic", [False, True])
def test_a_run_does_not_take_the_write_of_an_overlapping_update(chat, is_automatic):
    if is_automatic:
        auto_merge(chat.graph)
    chat.say("first")
    slow = start(chat, "slow")
    chat.graph.update_state(chat.config, {"log": ["update"]}, as_node="reply")
    list(slow)
    logs = [chat.graph.get_state(end).values["log"] for end in chat.saver.ends(chat.config)]
    assert sorted(logs) == [["first", "slow"], ["first", "update"]]


def test_a_copy_has_the_writes_of_its_original(chat):
    chat.say("first")
    slow = start(chat, "slow")
    chat.say("quick", durability="exit")
    list(slow)
    logs = []
    for end in chat.saver.ends(chat.config):
        copy = chat.graph.update_state(end, None, as_node="__copy__")
        logs.append(chat.graph.get_state(copy).values["log"])
    assert sorted(logs) == [["first", "quick"], ["first", "slow"]]


def test_an_edit_stays_an_edit_when_another_checkpoint_is_read(chat):
    chat.say("first")
    first = chat.state.config
    chat.say("second")
    second = chat.state.config
    chat.say("third")
    edit = start(chat, "edited", at=second)
    chat.graph.get_state(first)
    list(edit)
    chat.merge()
    assert chat.words() == ["first", "second", "edited"]
