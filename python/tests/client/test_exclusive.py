"""Exclusive writes and budgets, as the client presents them."""

import pytest

import rejoin


def transfers(regions):
    """How often ownership has moved."""
    lines = "".join(node.call("metrics")["text"] for node in (regions.a, regions.b)).splitlines()
    counts = [line for line in lines if line.startswith("rejoin_ownership_transfers_total ")]
    assert len(counts) == 2
    return sum(float(line.split()[1]) for line in counts)


async def test_conditions_pops_and_claims_have_one_winner(regions):
    a, b = regions.spaces("s")
    a["jobs"] = [1, 2, 3]
    a["named"] = {"x": 1}
    a.session("s").plan("book")
    regions.settle()

    with a.transaction() as t:
        t["lock"].expect(rejoin.MISSING)
        t["lock"] = "a"
    assert t.receipt.exclusive
    with pytest.raises(rejoin.Conflict) as lost, b.transaction() as t:
        t["lock"].expect(rejoin.MISSING)
        t["lock"] = "b"
    assert lost.value.answer["exclusive"]

    assert [a["jobs"].pop(0), b["jobs"].pop(0), await a.aio["jobs"].pop(0)] == [1, 2, 3]
    assert [space["named"].pop("x", None) for space in (b, a)] == [1, None]
    assert [space.setdefault("first", space.node.name) for space in (b, a)] == ["b", "b"]
    claim = await b.aio.session("s").claim("book", "bob", 3600)
    assert claim.exclusive
    with pytest.raises(rejoin.Busy):
        a.session("s").claim("book", "ann", 3600)
    assert b.session("s").complete(claim) == "chosen"
    assert not a["plain"].put(1).exclusive


def test_without_the_owner_a_write_is_refused_or_marked(regions):
    a, b = regions.spaces("s")
    required = regions.b.space("s", exclusive="required")
    a.session("s").plan("book")
    with a.transaction(exclusive="required") as t:
        t["jobs"] = [1, 2]
    regions.settle()
    regions.cut()

    with pytest.raises(rejoin.Busy):
        required["jobs"].pop(0)
    with required.transaction(exclusive="preferred") as t:
        t["jobs"].pop(0)
    assert (t.receipt.results, t.receipt.exclusive) == ([1], False)
    assert not b.session("s").claim("book", "bob", 3600).exclusive
    assert a.session("s").claim("book", "ann", 3600).exclusive


def test_resolving_a_type_or_an_index_does_not_move_ownership(regions):
    a, b = regions.spaces("s")
    with a.transaction(exclusive="required") as t:
        t["list"] = [1, 2, 3, 4]
    regions.settle()
    before = transfers(regions)
    b["list"].remove(2)
    del b["list"][:1]
    assert b.setdefault("list", []).value() == [3, 4]
    b["list"].clear()
    b.clear()
    assert (b.value(), transfers(regions)) == ({}, before)
    b.setdefault("list", [])
    assert transfers(regions) > before


def test_the_setting_of_a_handle_leaves_other_commands_alone(node):
    space = node.space("exclusive-handle", history=True, exclusive="required", author="ann")
    receipt = space["x"].put(1)
    assert receipt.exclusive
    space["x"].undo()
    space["x"].redo()
    space.revert(space["y"].put(2))
    space.index("i").create("/*", text="/")
    space.index("i").drop()
    space["x"].erase()
    assert (space.get("x"), space.get("y")) == (None, None)
    with pytest.raises(rejoin.InvalidArgument, match='"preferred", "required" or "local"'):
        space.transaction(exclusive=True)


def test_a_take_fetches_rights_and_its_refusal_gives_the_reason(regions):
    a, b = regions.spaces("s")
    a.bounded_counter("seats").add(100)
    a.budget("tokens").fund(100)
    regions.settle()
    seats = b.bounded_counter("seats")
    seats.take(10)
    b.budget("tokens").grant(100, 3600)
    with pytest.raises(rejoin.OutOfRange, match="only 90 remain") as refused:
        seats.take(91)
    assert not isinstance(refused.value, rejoin.OutOfReach)
    regions.cut()
    with pytest.raises(rejoin.OutOfReach):
        seats.take(90)
    regions.heal()
    assert seats.value() == 90
