"""Restoring a hub, replacing and removing devices, and escrow rights that are in doubt."""

import shutil

from fake_clocks import clock_off_by
from hubs import SHOPS, agree, back_up, error_of, lose_and_restore, output_of
from real_nodes import wait_until

BUDGET = "/bounded_counter:budget"


def spends(node, space, amount):
    """With the node's own rights."""
    ops = [{"op": "add", "path": BUDGET, "amount": -amount}]
    fields = {"ops": ops, "exclusive": "local", "wait": {"durable": True}}
    return node.answer("apply", space=space, **fields)["ok"]


def create_budget(node, space):
    node.write(
        space,
        {"op": "bound", "path": BUDGET, "value": 0},
        {"op": "add", "path": BUDGET, "amount": 100},
    )


def test_a_hub_that_was_restarted_before_and_after_its_backup_keeps_its_rights(chain):
    north, south = chain.hubs("north", "south")
    create_budget(north, "catalogue")
    agree("catalogue", north, south)
    north.stop()
    north.start()
    wait_until(lambda: spends(north, "catalogue", 10), "the rights after the restart")
    backup = back_up(north)
    north.stop()
    north.start()
    wait_until(lambda: spends(north, "catalogue", 10), "the rights after the second restart")
    agree("catalogue", north, south)
    lose_and_restore(north, backup)
    wait_until(lambda: spends(north, "catalogue", 80), "the rights after the restore")
    assert not spends(north, "catalogue", 1)
    assert "share a data directory" not in north.log()


def test_a_restored_hub_whose_clock_is_behind_its_backup_refuses_relative_ttls(chain):
    north, south = chain.hubs("north", "south")
    north.put("catalogue", "/offer", 1)
    backup = back_up(north)
    south.stop()
    expire = [{"op": "expire", "path": "/offer", "in_ms": 86_400_000}]
    north.kill()
    shutil.rmtree(north.directory)
    output_of(north.run("restore", backup))
    with clock_off_by(-2):
        north.start()
    assert north.answer("apply", space="catalogue", ops=expire)["error"]["code"] == "busy"
    south.start()
    wait_until(lambda: north.answer("apply", space="catalogue", ops=expire)["ok"], "a TTL")
    agree("catalogue", north, south)
    assert south.get("catalogue", "/offer") == 1


def test_devices_that_were_enrolled_after_the_backup_return_and_lock_the_old_key_out(chain):
    hub = chain.hub()
    stolen = chain.device(hub, "shop-1")
    stolen.stop()
    backup = back_up(hub)
    output_of(hub.run("devices", "revoke", "shop-1"))
    later = {f"shop-{n}": chain.device(hub, f"shop-{n}", label=f"new-{n}") for n in range(1, 6)}
    for name, device in later.items():
        device.put(name, "/sale", name)
        agree(name, hub, device)

    assert "confirm-restore" in lose_and_restore(hub, backup)
    output_of(hub.run("confirm-restore"))
    for name in later:
        hub.wait_for(name, "/sale", name)
        hub.wait_for_state(name, "synced")
    assert "proved an enrolment" in hub.log()
    stolen.start()
    stolen.wait_for_health("rejects this node's public key")

    wait_until(lambda: "restore" not in hub.health())
    assert "not restored" in error_of(stolen.run("confirm-restore"))


def test_a_restored_hub_spends_only_where_all_devices_have_answered(chain):
    hub = chain.hub()
    shops = {name: chain.device(hub, name) for name in ("shop-1", "shop-2", "shop-3")}
    for name, shop in shops.items():
        wait_until(lambda name=name: name in hub.spaces())
        create_budget(hub, name)
        agree(name, hub, shop)
    backup = back_up(hub)
    for name, shop in shops.items():
        assert spends(hub, name, 60)
        agree(name, hub, shop)
    shops["shop-2"].stop()
    shops["shop-3"].stop()

    lose_and_restore(hub, backup)
    output_of(hub.run("confirm-restore"))
    wait_until(lambda: spends(hub, "shop-1", 1))
    assert hub.get("shop-1", "/budget") == 39
    assert not spends(hub, "shop-2", 1)
    assert "in the spaces of shop-2, shop-3 until" in hub.health()

    shops["shop-2"].start()
    wait_until(lambda: spends(hub, "shop-2", 1))
    assert hub.get("shop-2", "/budget") == 39
    assert not spends(hub, "shop-3", 1)
    output_of(hub.run("confirm-restore", "--release-rights"))
    wait_until(lambda: spends(hub, "shop-3", 1))


def test_a_restored_hub_admits_no_device_before_its_revocations_are_confirmed(chain):
    hub = chain.hub()
    stolen, honest = chain.device(hub, "shop-1"), chain.device(hub, "shop-2")
    token = hub.invite("shop-3")
    backup = back_up(hub)
    output_of(hub.run("devices", "revoke", "shop-1"))
    stolen.put("shop-1", "/refund", 1)

    assert "admits no device" in lose_and_restore(hub, backup)
    hub.kill()
    hub.start()
    hub.put("catalogue", "/price", 5)
    for node in hub, stolen, honest:
        node.wait_for_health("`rejoin confirm-restore`")
    assert hub.run("health").returncode == 1
    late = chain.host("late")
    late.config_file.unlink()
    assert "confirm-restore" in error_of(late.run("enrol", token, "--directory", late.directory))

    output_of(hub.run("devices", "revoke", "shop-1"))
    output_of(hub.run("confirm-restore"))
    hub.kill()
    hub.start()
    honest.wait_for("catalogue", "/price", 5)
    assert stolen.get("catalogue", "/price") is hub.get("shop-1", "/refund") is None


def test_a_restored_hub_without_configured_peers_waits_for_the_members_of_its_backup(chain):
    north, south = chain.hubs("north", "south")
    create_budget(north, "catalogue")
    backup = back_up(north)
    assert spends(north, "catalogue", 60)
    agree("catalogue", north, south)
    south.stop()

    lose_and_restore(north, backup)
    north.wait_for_health("in the spaces of south until")
    assert not spends(north, "catalogue", 1)
    south.start()
    wait_until(lambda: spends(north, "catalogue", 1))
    assert north.get("catalogue", "/budget") == 39


def test_the_rights_of_a_lost_device_are_reclaimed(chain):
    def reclaim(holder, *flags):
        return hub.run("reclaim", "--space", "shop-1", "/budget", holder, *flags)

    hub = chain.hub()
    shop = chain.device(hub, "shop-1")
    create_budget(shop, "shop-1")
    assert spends(shop, "shop-1", 30)
    agree("shop-1", hub, shop)
    assert "is running" in error_of(reclaim("shop-1", "--yes"))
    shop.kill()
    hub.wait_for_state("shop-1", "offline")

    assert "overspent" in error_of(reclaim("shop-1"))
    assert "holds 70" in error_of(reclaim("shop-2", "--yes"))
    assert not spends(hub, "shop-1", 1)
    assert output_of(reclaim("shop-1", "--yes")) == "reclaimed rights: 70\n"
    assert hub.get("shop-1", "/budget") == 70
    assert spends(hub, "shop-1", 70)
    assert "no rights" in error_of(reclaim("shop-1", "--yes"))


def test_a_shop_is_closed_and_reopened(chain):
    north, south = chain.hubs("north", "south", rules=SHOPS)
    old = chain.device(north, "shop-1")
    old.put("shop-1", "/sale", 1)
    agree("shop-1", north, south, old)

    output_of(north.run("space", "delete", "shop-1", "--yes"))
    wait_until(lambda: "shop-1" not in old.spaces())
    wait_until(lambda: "was deleted" in str([hub.ask("devices") for hub in (north, south)]))
    output_of(north.run("devices", "remove", "shop-1"))
    wait_until(lambda: north.states() == south.states() == {})

    assert "--as" in error_of(north.run("devices", "invite", "shop-1"))
    new = chain.host("new")
    new.config_file.unlink()
    token = north.invite("shop-1", "--as", "shop-1-b")
    output_of(new.run("enrol", token, "--directory", new.directory))
    new.edit_config(top=chain.timers)
    new.start()
    new.put("shop-1-b", "/sale", 2)
    agree("shop-1-b", north, south, new)
    wait_until(lambda: "synced" in (north.states()["shop-1"], south.states()["shop-1"]))
    assert "shop-1-b" not in old.spaces()
