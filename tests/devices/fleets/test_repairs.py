"""Devices that have more than their restored hub."""

from hubs import QUICK, agree, back_up, error_of, lose_and_restore, output_of
from real_nodes import put, wait_until

SHOP = "shop-1"


def held_on(node):
    return {one["path"]: (one["reason"], one["value"]) for one in node.ask("held")["held"]}


def test_a_device_returns_to_the_catalogue_of_its_restored_hub_and_holds_the_rest(chain):
    hub = chain.hub()
    shop = chain.device(hub, SHOP)
    hub.write("catalogue", put("/tea", 1), put("/cake", 2), put("/ann", "a customer"))
    agree("catalogue", hub, shop)
    backup = back_up(hub)
    hub.write("catalogue", put("/tea", 9), put("/cake", 8), put("/ann", "her address"))
    agree("catalogue", hub, shop)
    lose_and_restore(hub, backup)
    output_of(hub.run("confirm-restore"))
    hub.put("catalogue", "/milk", 3)

    agree("catalogue", hub, shop)
    assert shop.get("catalogue", "/tea") == 1
    assert sorted(held_on(shop).values(), key=str) == [
        ("lost_by_hubs", "her address"),
        ("lost_by_hubs", 8),
        ("lost_by_hubs", 9),
    ]
    assert "lost_by_hubs" in output_of(shop.run("held", "list"))
    hub.wait_for_health("run `rejoin held list` on the device")

    hub.put("catalogue", "/tea", 9)
    hub.ask("erase", space="catalogue", path="/register:ann")
    wait_until(lambda: len(held_on(shop)) == 1, "the price and the erased value to be discarded")
    shop.kill()
    shop.start()
    (cake,) = shop.ask("held")["held"]
    assert "read-only" in error_of(shop.run("held", "reapply", "catalogue", cake["id"]))
    output_of(shop.run("held", "discard", "catalogue", cake["id"]))
    hub.wait_for_state(SHOP, "synced")


def insert_into_an_old_backup(chain, settings, is_collected):
    chain.timers = QUICK + "member_away_after_ms = 60000\nforget_after_ms = 500\n" + settings
    a, b = chain.hubs("a", "b", rules="")
    a.write("catalogue", {"op": "push", "path": "/orders", "values": [0, 1, 2, 3, 4]})
    agree("catalogue", a, b)
    backup = back_up(a)
    b.write("catalogue", {"op": "erase", "path": "/orders", "index": 1, "count": 3})
    b.write("catalogue", {"op": "add", "path": "/sold"})
    b.write("catalogue", {"op": "delete", "path": "/sold"})
    wait_until(lambda: is_collected(b), "garbage collection")
    b.stop()
    lose_and_restore(a, backup)
    a.write("catalogue", {"op": "insert", "path": "/orders", "index": 3, "value": "new"})
    b.start()
    return a, b


def test_an_insertion_into_an_old_backup_keeps_its_place(chain):
    a, b = insert_into_an_old_backup(chain, "", lambda hub: hub.space("catalogue")["touches"] == 0)
    agree("catalogue", a, b)
    assert b.get("catalogue", "/orders") == [0, "new", 4]
    assert a.counter("divergences") + b.counter("divergences") == 0


def test_a_late_insertion_into_a_compacted_list_ends_in_one_order(chain):
    settings = "compact_after_removals = 3\n"
    a, b = insert_into_an_old_backup(chain, settings, lambda hub: hub.counter("elements_forgotten"))
    wait_until(lambda: a.counter("repairs") + b.counter("repairs") > 0, "a repair")
    wait_until(lambda: a.space("catalogue")["hash"] == b.space("catalogue")["hash"], "agreement")
    orders = a.get("catalogue", "/orders")
    ((reason, other),) = held_on(a).values()
    assert sorted(orders, key=str) == sorted(other, key=str) == [0, 4, "new"]
    assert reason == "diverged" and other != orders
