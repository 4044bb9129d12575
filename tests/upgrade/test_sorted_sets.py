"""Release 0.1.1 cannot read sorted sets, so they prevent a downgrade."""

import pytest
from fleet import Fleet
from real_nodes import wait_until

QUICK = "exchange_interval_ms = 200\npeer_timeout_ms = 60000\n"
ASSIGNMENT = {"op": "set_score", "path": "/board", "member": "ann", "score": 1}
AS_JSON = {"$sorted_set": [{"member": "ann", "score": 1}]}


def assign_once_supported(node):
    wait_until(lambda: node.try_write(ASSIGNMENT)["ok"], "a sorted set")


@pytest.mark.parametrize("to", ["2", "3"])
def test_a_store_with_one_is_not_downgraded(fleet: Fleet, to: str) -> None:
    node = fleet.add("alone", QUICK)
    assign_once_supported(node)
    node.stop()
    refusal = node.refusal("--downgrade", "--store-format", to)
    assert "contains a sorted set, /sorted_set:board" in refusal
    node.start()
    assert node.get() == {"board": AS_JSON}
