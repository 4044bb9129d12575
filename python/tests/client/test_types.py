"""Each data type: alone, and written in two regions at once."""

import math
import random
from collections.abc import Callable
from datetime import datetime, timedelta, timezone

import pytest

import rejoin
from rejoin import Space
from rejoin.testing import Regions

VALUES = [
    *(None, True, False, 0, -(2**63), 2**64, 10**40, 1.0, 0.1, 1e300, -math.inf, math.nan),
    *("", "ä\n\0😀", b"", b"\0\xff", [], {}, [[], [{}], [b"x", None]]),
    {"": 1, "$ref": {"a/b:c": [1, {"d": b"e"}]}},
]


def test_values_come_back_as_they_went_in_whatever_was_there(space: Space) -> None:
    quick = space.node.space(space.name, wait="applied")
    for before in VALUES:
        for value in VALUES:
            quick["x"] = before
            quick["x"] = value
            assert repr(quick["x"].value()) == repr(value), before


@pytest.mark.parametrize("name", ["a/b", "list:x", "%2F", "a b\n", "ü😀", "..", "#1", "\0", "7"])
def test_a_name_may_have_any_characters(space: Space, name: str) -> None:
    with space.watch(name, timeout=60) as changes:
        space[name].counter(name).add(2)
        assert next(changes).names == (name, name)
    assert space.value() == {name: {name: 2}}


def test_a_map_is_used_like_a_dict(space: Space) -> None:
    user = space["user"]
    assert (len(user), list(user), user.value(7), user.get("name")) == (0, [], 7, None)
    user.update({"name": "ada", "none": None})
    user.counter("calls").add()
    assert (len(user), list(user), user.keys("na")) == (3, ["calls", "name", "none"], ["name"])
    assert "none" in user and "other" not in user and user.get("none", 1) is None
    del user["calls"], user["none"]
    assert user.value() == {"name": "ada"}
    with pytest.raises(KeyError, match="/user/calls"):
        user["calls"].value()
    user["tags"] = ["a", 2]
    assert list(user["tags"]) == ["a", 2] and "a" in user["tags"] and 3 not in user["tags"]


def test_a_list_does_what_pythons_does(space: Space) -> None:
    draw = random.Random(1)
    ours, model = space.node.space(space.name, wait="applied").list("l"), []
    for step in range(400):
        element = draw.choice([step, {"n": step}, [step], None])
        index = draw.randrange(-len(model), len(model)) if model else 0
        choices = [("append", element), ("extend", [element, 1]), ("insert", index, element)]
        if model:
            choices += [("pop", index), ("__delitem__", index), ("__setitem__", index, element)]
            assert ours[index].value() == model[index]
        method, *arguments = draw.choice(choices)
        got, wanted = (getattr(side, method)(*arguments) for side in (ours, model))
        assert method != "pop" or got == wanted
        assert (list(ours), ours.slice(index, -1)) == (model, model[index:-1])
    assert list(reversed(ours)) == model[::-1]
    ours.delete()
    with pytest.raises(IndexError):
        ours.pop()


def test_elements_are_written_in_and_moved(space: Space) -> None:
    tasks = space.list("tasks")
    tasks.extend([{"name": "a"}, {"name": "b", "steps": [{"n": 1}, 2]}])
    tasks[-1].list("steps")[0]["n"] = 5
    assert tasks[1].list("steps").pop() == 2
    tasks[0].counter("tries").add(2)
    tasks.move(0, 1)
    assert tasks.value() == [{"name": "b", "steps": [{"n": 5}]}, {"name": "a", "tries": 2}]
    assert (tasks[1].counter("tries").value(), tasks[1].keys()) == (2, ["name", "tries"])
    assert tasks[0].list("steps")[0]["n"].value() == 5 and not tasks[2].exists()


def test_text_is_edited_and_marked(space: Space) -> None:
    text = space.text("t")
    text.append("😀 fox")
    text.insert(2, "red ")
    text.splice(0, 1, "a")
    text.mark(2, 5, "bold")
    assert (text.value(), len(text)) == ("a red fox", 9)
    assert [span for span in text.spans() if span.marks] == [rejoin.Span(2, 5, {"bold": True})]


def test_a_tree_has_no_cycles(space: Space) -> None:
    tree = space.tree("plan")
    for name in ("trip", "book", "pay"):
        tree.add(name)
    tree.move("book", "trip")
    tree["book"]["seat"] = "12C"
    tree.remove("pay")
    with pytest.raises(ValueError):
        tree.move("trip", "book")
    assert tree.value()[1:] == [rejoin.TreeNode("book", "trip", {"seat": "12C"})]
    assert (list(tree), tree["book"]["seat"].value()) == (["trip", "book"], "12C")


def test_concurrent_writes_follow_their_types(regions: Regions) -> None:
    a, b = regions.spaces("s")
    a.set("kept").update("xy")
    a.set("gone", wins="remove").update("xy")
    regions.settle()
    regions.cut()
    for space, n in ((a, 1), (b, 2)):
        with space.transaction() as t:
            t.counter("sum").add(n)
            t.log("log").extend([n, n])
            t.text("text").append(f"{n}{n}")
            for wins in ("all", "max", "min"):
                t.register(wins, wins=wins).put(n)
            for wins in ("on", "off"):
                t.flag(wins, wins=wins).put(n == 1)
            for elements in (t.set("kept"), t.set("gone", wins="remove")):
                (elements.add if n == 1 else elements.discard)("x")
    assert (a.counter("sum").value(), b.counter("sum").value()) == (1, 2)
    regions.heal()
    assert a.value() == b.value()
    assert a.read("sum", "all", "max", "min", "on") == [3, [1, 2], 2, 1, True]
    assert a.read(a.flag("off", wins="off"), a.set("kept"), "gone") == [False, {"x", "y"}, ["y"]]
    assert a.get("log") in ([1, 1, 2, 2], [2, 2, 1, 1]) and a.get("text") in ("1122", "2211")


def test_a_float_counter_sums_concurrent_costs_as_decimals(regions: Regions) -> None:
    a, b = regions.spaces("s")
    assert a.float_counter("cost").value() == 0.0
    a.update({"cost": 1, "name": "ada"})
    regions.settle()
    regions.cut()
    a.float_counter("cost").add(0.1)
    cost = b.float_counter("cost")
    cost += 0.2
    regions.heal()
    assert cost.value() == a["cost"].value() == 1.3
    assert a.value() == {"cost": 1.3, "name": "ada"}
    cost.put(0)
    assert cost.value() == 0.0
    for wrong in b.float_counter("name").value, lambda: b.float_counter("name").add(1):
        with pytest.raises(rejoin.WrongType):
            wrong()
    with pytest.raises(rejoin.OutOfRange):
        cost.add(float("inf"))
    cost.delete()
    assert not cost.exists()


def test_a_local_take_spends_only_the_rights_of_its_node(regions: Regions, until: Callable) -> None:
    a, b = regions.a.space("s"), regions.b.space("s", exclusive="local")
    here, there = a.bounded_counter("seats"), b.bounded_counter("seats")
    here.create(0)
    here.add(10)
    here.transfer(4, to=b.replica())
    regions.settle()
    there.take(2)
    with pytest.raises(rejoin.OutOfRange):
        there.take(3)
    assert (there.value(), there.rights().here, here.rights().here) == (8, 2, 6)
    assert there.ask(1).event
    until(lambda: there.rights().here == 3)
    assert (there.value(), here.rights().here) == (8, 5)


def test_what_expires_goes_on_both_sides_of_a_cut(regions: Regions, until: Callable) -> None:
    a, b = regions.spaces("s")
    a.update({"brief": {"x": 1}, "long": 2, "kept": 3})
    later = datetime.now(timezone.utc).replace(microsecond=0) + timedelta(days=1)
    a["long"].expire(later)
    a["kept"].expire(timedelta(hours=1))
    a["kept"].persist()
    a["brief"].expire(0.5)
    regions.settle()
    regions.cut()
    until(lambda: a.value() == b.value() == {"long": 2, "kept": 3})
    assert (b["long"].expiry(), b["kept"].expiry()) == (later, None)
