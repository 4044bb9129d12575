"""The ledger's verdicts, and a short run on real nodes."""

import random

import pytest
from hubs import Chain
from soak.accidents.fleet import Fleet
from soak.accidents.ledger import BUDGET, Ledger, Write

SALE = Write("sale", "s", "shop")
PRICE = Write("price", "s", "hub", key="tea")


@pytest.mark.parametrize(
    ("writes", "state", "held", "problem"),
    [
        ([SALE], {}, [], "w0 is lost"),
        ([SALE], {"orders": ["w0", "w0"]}, [], "w0 appears 2 times"),
        ([SALE, Write("deletion", "s", "hub", target="w0")], {"w0": 1, "w1": 1}, [], "w0 exists"),
        ([SALE, Write("erasure", "s", "hub", target="w0")], {"w1": 1}, ["w0"], "w0 is held"),
        ([PRICE, Write("price", "s", "hub", "tea", "w0")], {"prices": {"tea": "w0"}}, [], "w1 is"),
        ([SALE], {"spending": {"w0": True}, "budget": BUDGET}, [], "s has spent 1"),
    ],
)
def test_a_wrong_state_is_reported(writes, state, held, problem):
    ledger = Ledger({f"w{number}": write for number, write in enumerate(writes)})
    _, (found,) = ledger.account({"s": state}, held)
    assert found.startswith(problem)


def test_every_write_is_accounted_for_after_accidents(tmp_path_factory):
    with Chain(tmp_path_factory.mktemp("accidents")) as chain:
        fleet = Fleet(chain, random.Random(1), devices=3)
        north, _, first, second, third = fleet.nodes()
        for accident, node in [
            (fleet.kill, first),
            (fleet.set_clock, second),
            (fleet.replace, third),
            (fleet.restore, north),
            (fleet.restore, second),
        ]:
            for _ in range(40):
                fleet.write()
            assert accident(node) is not False
        outcomes, problems = fleet.finish()
    assert problems == [] and outcomes["present"] > 0
