"""Ownership and escrow rights between a hub and its devices."""

from hubs import SHOPS, agree
from real_nodes import wait_until

POP = {"op": "pop", "path": "/jobs", "index": 0}


def test_a_till_that_restarts_offline_owns_its_space(chain):
    def pop(node):
        return node.answer("apply", space="shop-1", ops=[POP], exclusive="required")

    hub = chain.hub()
    till = chain.device(hub, "shop-1")
    till.put("shop-1", "/jobs", [1, 2, 3])
    agree("shop-1", hub, till)
    assert pop(hub)["error"]["code"] == "busy"
    assert pop(till)["results"] == [{"value": 1}]

    hub.stop()
    till.kill()
    till.start()
    assert pop(till)["results"] == [{"value": 2}]
    free = {"if": [{"path": "/lock", "exists": False}]}
    lock = {"space": "shop-1", "ops": [{"op": "set", "path": "/lock", "value": 1}], **free}
    assert till.ask("apply", **lock)["exclusive"]
    assert till.answer("apply", **lock)["error"]["code"] == "conflict"

    hub.start()
    agree("shop-1", hub, till)
    assert pop(hub)["error"]["code"] == "busy"
    assert hub.ask("apply", space="shop-1", ops=[POP])["exclusive"] is False


def test_a_hub_gives_rights_to_a_device_only_under_a_rule(chain):
    def takes(counter):
        ops = [{"op": "add", "path": f"/bounded_counter:{counter}", "amount": -1}]
        return till.answer("apply", space="shop-1", ops=ops)["ok"]

    chain.timers += "exclusive.wait_ms = 300\n"
    hub = chain.hub(SHOPS + '[[carry]]\nspaces = "shop-*"\nanswers = [{ counter = "/stock" }]\n')
    till = chain.device(hub, "shop-1")
    till.put("shop-1", "/open", True)
    hub.wait_for("shop-1", "/open", True)
    for counter in "cash", "stock":
        hub.write("shop-1", {"op": "add", "path": f"/bounded_counter:{counter}", "amount": 10})
    agree("shop-1", hub, till)
    till.write("shop-1", {"op": "ask", "path": "/bounded_counter:cash", "amount": 5})
    wait_until(lambda: takes("stock"), "the answer to a later request")
    assert not takes("cash")
