"""Transactions, conditions, receipts, tokens and history."""

from datetime import datetime, timedelta

import pytest

import rejoin
from rejoin import MISSING, Space
from rejoin.testing import Regions


def test_a_transaction_is_one_commit_or_nothing(space: Space) -> None:
    with pytest.raises(ZeroDivisionError), space.transaction() as t:
        t["a"] = 1
        t["b"] = 1 / 0
    with pytest.raises(rejoin.OutOfRange) as refused, space.transaction() as t:
        t["a"] = 1
        del t.list("l")[3]
    assert (refused.value.code, refused.value.where) == ("out_of_range", "/list:l")
    with space.transaction() as t:
        t["l"] = elements = [1, b"2"]
        elements.clear()
        t.list("l").pop()
        assert space.value() == {}
    assert (space.value(), t.receipt.results) == ({"l": [1]}, [b"2"])


def test_a_transaction_refuses_reads_and_writes_outside_its_block(space: Space) -> None:
    with pytest.raises(rejoin.Closed, match="with"):
        space.transaction()["a"] = 1
    with space.transaction() as t, pytest.raises(TypeError, match="only writes; read with"):
        t["a"].value()
    with pytest.raises(rejoin.Closed):
        t["a"] = 1
    assert t.receipt.event is None


def test_what_was_read_can_be_expected_until_it_changes(space: Space) -> None:
    cases = [("counter", "add", 1), ("list", "append", {"a": b"b"}), ("text", "append", "x")]
    for kind, write, value in [*cases, ("set", "update", [3, "b", "a"]), ("flag", "put", True)]:
        ref = getattr(space, kind)(kind)
        empty = ref.value()
        for _ in range(2):
            with space.transaction() as t:
                getattr(t, kind)(kind).expect(ref.value())
                getattr(getattr(t, kind)(kind), write)(value)
        for stale in (empty, MISSING):
            with pytest.raises(rejoin.Conflict, match=kind), space.transaction() as t:
                getattr(t, kind)(kind).expect(stale)
                t["written"] = True
    assert "written" not in space


def test_the_value_of_a_tree_can_be_expected(space: Space) -> None:
    tree = space.tree("tasks")
    for name, parent in ("plan", ""), ("step", "plan"), ("review", "plan"):
        seen = tree.value()
        with space.transaction() as t:
            t.tree("tasks").expect(seen)
            t.tree("tasks").add(name, parent)
        tree["plan"]["data"] = name.encode()
        with pytest.raises(rejoin.Conflict), space.transaction() as t:
            t.tree("tasks").expect(seen)


def test_receipts_and_tokens_wait_for_the_other_region(regions: Regions) -> None:
    a, b = regions.spaces("s")
    regions.cut()
    with (
        pytest.raises(TimeoutError, match="is committed"),
        a.transaction(wait=1, timeout=0.05) as t,
    ):
        t["x"] = 1
    receipt = a["y"].put(2)
    with pytest.raises(rejoin.Timeout):
        receipt.wait(peers=1, timeout=0.05)
    with pytest.raises(rejoin.Timeout):
        b.wait_for(receipt.token, 0.05)
    with pytest.raises(rejoin.Timeout), b.transaction(after=receipt.token, timeout=0.05) as t:
        t["z"] = 3
    regions.heal()
    receipt.wait(peer="b", timeout=60)
    b.wait_for(a.token())
    assert b.value() == {"x": 1, "y": 2}


def test_defaults_of_two_regions_count_once(regions: Regions) -> None:
    regions.cut()
    for space in regions.spaces("s"):
        with space.transaction(defaults=True) as t:
            t["plan"] = ["greet"]
    regions.heal()
    assert space.value() == {"plan": ["greet"]}


@pytest.mark.parametrize("history", [True, timedelta(days=30)])
def test_history_tells_and_undoes(node: rejoin.Node, history: bool | timedelta, transport) -> None:
    bob = "ann" if transport == "http" else "bob"  # an access token has one author
    space = node.space(f"history {history}", history=history, author="ann")
    node.space(space.name)  # leaves the history on
    plan = space["plan"]
    first = plan.put("walk")
    with space.transaction(author=bob, note="far") as t:
        t["plan"] = "fly"
        t["seat"] = None
    events = space.history()
    assert [(e.author, e.note, len(e.writes)) for e in events] == [
        (bob, "far", 2),
        ("ann", "", 1),
    ]
    (reason,) = plan.why()
    assert (reason.value, reason.by.name) == ("fly", t.receipt.event)
    assert [former.value for former in reason.overwrote] == ["walk"]
    assert space.at(first) == space.at(events[1]) == {"plan": "walk"}
    assert plan.at(datetime.now() + timedelta(seconds=1)) == "fly"
    assert space.diff(first) == [
        rejoin.Difference("/plan", "walk", "fly"),
        rejoin.Difference("/seat", MISSING, None),
    ]
    assert space.feed(space.feed(limit=1)[0]["cursor"])[0]["author"] == bob
    assert space.undo(bob).target == t.receipt.event
    assert space.value() == {"plan": "walk"}
    space.redo(bob)
    assert space.revert(plan.put("swim")).kept == []
    assert plan.value() == "fly"
    plan.erase()
    assert not plan.exists()
