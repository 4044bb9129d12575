"""The views of sessions and budgets."""

import pytest

import rejoin
from rejoin import Space


def test_a_turn_with_an_id_is_written_once_with_its_usage(space: Space) -> None:
    session = space.session("user:1/a")
    assert session.turns() == session.context()["turns"] == []
    for turn_id in "1213":
        with space.transaction() as t:
            t.session("user:1/a").append({"role": "user", "content": "hi", "id": turn_id})
            t.session("user:1/a").add_usage(tokens_in=5)
    session.summarize("greetings", keep=1)
    assert [turn["id"] for turn in session.turns()] == ["1", "2", "3"]
    assert session["usage"].get("tokens_in") == 15
    context = session.context()
    assert (context["summary"]["content"], context["turns"]) == ("greetings", session.turns(-1))


def test_workers_claim_steps_in_their_order(space: Space) -> None:
    session = space.session("s")
    session.advance("think", "done", "quickly")
    session.plan("book", after="think")
    session.plan("pay", after=["book"])
    session.fail(session.claim("book", "ann", 3600), "sold out")
    claim = session.claim("book", "bob", 3600)
    for step in ("book", "pay"):
        with pytest.raises(rejoin.Busy):
            session.claim(step, "eve", 3600)
    assert (claim.attempt, session.complete(claim, "12C")) == (2, "chosen")
    assert session.workflow()["book"]["result"] == "12C" and session.workflow()["pay"]["ready"]


def test_a_decision_supersedes_another(space: Space) -> None:
    with space.transaction() as t:
        t.session("s").decide("seat", "aisle", author="ann")
    space.session("s").decide("seat", "window", author="bob", supersedes=t.receipt.results)
    decisions = space.session("s").decisions()["seat"]
    assert [(d["choice"], d["stands"]) for d in decisions] == [("aisle", False), ("window", True)]


async def test_a_budget_grants_no_more_than_it_has(space: Space) -> None:
    budget = space.aio.budget("tokens")
    await budget.fund(1000)
    grant = await budget.grant(700, 3600)
    with pytest.raises(rejoin.OutOfRange):
        await budget.grant(301, 3600)
    await budget.spend(grant, 120)
    await budget.close(grant)
    await budget.reclaim()
    balance = await budget.balance()
    assert (balance["available"], balance["spent"]) == (880, 120)
