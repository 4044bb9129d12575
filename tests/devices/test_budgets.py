"""A budget refuses only when its amount is spent or out of reach."""

import pytest
from real_nodes import wait_until

BUDGET = "/bounded_counter:budget"


def take(node, amount):
    return node.try_write({"op": "add", "path": BUDGET, "amount": -amount})


def rights(node):
    [result] = node.ask("read", space="s", paths=[{"path": BUDGET, "as": "rights"}])["results"]
    return result["value"]["here"]


def funded(fleet, names, keys):
    nodes = [fleet.add(name, f"exchange_interval_ms = 100\n{keys}") for name in names]
    fleet.meet()
    nodes[0].write({"op": "add", "path": BUDGET, "amount": 300})
    fleet.agree()
    return nodes


@pytest.mark.parametrize("keys", ["", 'memory_max = "64MB"'], ids=["default", "memory_max"])
def test_three_nodes_spend_all_of_a_budget(fleet, keys):
    nodes = funded(fleet, "abc", f"exclusive.wait_ms = 60000\n{keys}")
    for number in range(29):
        answer = take(nodes[number % 3], 10)
        assert answer["ok"], (number, answer)
    fleet.agree()
    error = take(nodes[0], 11)["error"]
    assert (error["code"], error.get("retryable", False)) == ("out_of_range", False)
    assert "only 10 remain" in error["message"]
    assert take(nodes[2], 10)["ok"]


def test_a_node_that_has_been_spending_continues_in_a_partition(fleet):
    a, b = funded(fleet, "ab", "exclusive.wait_ms = 300")
    wait_until(lambda: take(b, 10)["ok"], "the first rights")
    wait_until(lambda: rights(b) >= 100, "rights ahead of need")
    b.ask("link", peer="a", up=False)
    assert take(b, 100)["ok"] and take(a, 10)["ok"]
    error = take(b, 180)["error"]
    assert (error["code"], error["retryable"]) == ("out_of_range", True)
    assert "out of reach" in error["message"]
    b.ask("link", peer="a", up=True)
    wait_until(lambda: take(b, 180)["ok"], "the remaining rights")
    fleet.agree()
    assert a.get("/budget") == 0
