"""Sorted sets: on one node, and written in two regions at once."""

import math

import pytest

import rejoin
from rejoin import Space
from rejoin.testing import Regions


def test_members_are_read_by_rank_and_by_score(space: Space) -> None:
    board = space.sorted_set("board")
    assert (board.value(), len(board), board.score("ann"), board.rank("ann")) == ([], 0, None, None)
    board.update({"ann": 10, b"\xff": math.inf, 7: -1.5, None: 0, "gone": 1})
    board.discard("gone")
    assert board.increment("bob", 0.1) == 0.1
    assert board.increment("bob", 0.2) == 0.1 + 0.2
    pairs = [(7, -1.5), (None, 0), ("bob", 0.1 + 0.2), ("ann", 10), (b"\xff", math.inf)]
    assert board.value() == pairs
    assert list(board) == [member for member, _ in pairs]
    assert (board.rank("ann"), board.score(None), board.score(b"\xff")) == (3, 0, math.inf)
    assert "ann" in board
    assert "gone" not in board
    assert board.slice(-2) == pairs[-2:]
    assert board.slice(1, 3, min_score=0, max_score=math.inf) == pairs[2:4]
    assert board.slice(min_score=5, max_score=1) == []
    with space.transaction() as t:
        t.sorted_set("board").expect(pairs)
        t.sorted_set("board").increment("ann")
    assert board.score("ann") == 11
    space["board"].clear()
    assert (board.value(), board.exists()) == ([], True)


def test_every_reference_counts_and_lists_the_members(space: Space) -> None:
    space["games"] = [{}]
    inside = space["games"][0].sorted_set("board")
    for board in space.sorted_set("board"), inside:
        board.update({"ann": 2, "bob": 1})
    for board in space["board"], inside:
        assert (len(board), list(board)) == (2, ["bob", "ann"])
    assert "ann" in space["board"]
    for tree in space.tree("rounds"), space["games"][0].tree("rounds"):
        tree.add("final")
        tree.add("semi", "final")
        assert len(tree) == 2
    assert list(space["rounds"]) == ["final", "semi"]


@pytest.mark.parametrize("score", [math.nan, "1", None, True, [1]])
def test_a_score_must_be_a_number(space: Space, score: float) -> None:
    with pytest.raises(rejoin.InvalidArgument, match='"score" must be a number'):
        space.sorted_set("board").add("ann", score)


def test_a_name_of_another_type_is_refused(space: Space) -> None:
    space["board"] = "text"
    with pytest.raises(rejoin.WrongType, match="not a sorted_set"):
        space.sorted_set("board").add("ann", 1)


def test_concurrent_writes_merge(regions: Regions) -> None:
    here, there = (space.sorted_set("board") for space in regions.spaces("scores"))
    here.update({"summed": 10, "removed": 10, "assigned": 10})
    regions.settle()
    regions.cut()
    here.discard("removed")
    here.add("assigned", 20)
    here.increment("summed", 1)
    for member in "summed", "removed", "assigned":
        there.increment(member, 2)
    regions.heal()
    assert here.value() == there.value() == [("removed", 2), ("summed", 13), ("assigned", 22)]
