"""Pruning takes account of members that are not peers of the pruning node."""

from contextlib import ExitStack

import pytest

import rejoin
from rejoin.langgraph import RejoinSaver
from rejoin.langgraph._threads import upkeep


@pytest.fixture
def spokes(tmp_path, until):
    with ExitStack() as stack:

        def start(name, **settings):
            node = rejoin.open(tmp_path / name, name=name, exchange_interval_ms=100, **settings)
            stack.enter_context(node).space("threads")
            return node

        hub = start("hub")
        nodes = [start(name, peers={"hub": hub.endpoint}) for name in "ab"]
        until(lambda: all(len(node.call("members")["all_members"]) == 3 for node in nodes))
        yield nodes


def test_a_spoke_prunes_only_when_the_other_spoke_has_responded(spokes, chat_on):
    here, there = (node.space("threads") for node in spokes)
    a, b = (chat_on(RejoinSaver(space)) for space in (here, there))
    a.say("one")
    there.wait_for(here.token())
    spokes[1].call("link", peer="hub", up=False)
    a.say(*"abcd")
    b.say("x")
    with pytest.MonkeyPatch.context() as patch, pytest.raises(rejoin.Timeout, match="b does not"):
        patch.setattr(upkeep, "_MEMBERS_TIMEOUT_MS", 1000)
        a.saver.prune(["t"])
    spokes[1].call("link", peer="hub", up=True)
    a.saver.prune(["t"])
    assert (a.merge().unjoined, a.words()) == ([], ["one", *"abcdx"])

    before = len(list(a.saver.list(a.config)))
    a.saver.prune(["t"])
    assert len(list(a.saver.list(a.config))) < before
