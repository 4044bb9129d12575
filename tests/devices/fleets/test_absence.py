"""Hubs stop waiting for an absent device, and merge its writes when it returns."""

import shutil

import pytest
from hubs import QUICK, Chain, Host, agree, error_of, output_of
from real_nodes import put, wait_until

IMPATIENT = QUICK + "member_away_after_ms = 3000\nforget_after_ms = 1000\n"
SHOP = "shop-1"
DAY_MS = 86_400_000


@pytest.fixture(autouse=True)
def impatient(chain: Chain) -> None:
    chain.timers = IMPATIENT


def push(path, value):
    return {"op": "push", "path": path, "value": value}


def add(path, amount):
    return {"op": "add", "path": path, "amount": amount}


def expire(path, in_ms):
    return {"op": "expire", "path": path, "in_ms": in_ms}


def fill(hub: Host, shop: Host) -> None:
    shop.write(
        SHOP,
        put("/sessions", {name: {"user": "cy"} for name in ("old", "older", "live")}),
        *(expire(f"/sessions/{name}", DAY_MS) for name in ("old", "older")),
        put("/orders", ["espresso", "cancelled", "tea"]),
        put("/coupon", "SPRING"),
        add("/sales", 5),
    )
    agree(SHOP, hub, shop)


def remove_and_collect(hub: Host) -> None:
    """Returns when the hub has no trace of two sessions, an order and the coupon."""
    hub.write(
        SHOP,
        expire("/sessions/old", 1),
        expire("/sessions/older", 1),
        {"op": "erase", "path": "/orders", "index": 1},
        {"op": "delete", "path": "/coupon"},
    )
    cells = hub.space(SHOP)["cells"]

    def is_collected() -> bool:
        space = hub.space(SHOP)
        return space["cells"] <= cells - 4 and space["touches"] == 0

    wait_until(is_collected, "the hub to collect garbage")


@pytest.mark.parametrize("is_device", [True, False], ids=["device", "plain leaf"])
def test_offline_writes_are_merged_or_held_and_nothing_deleted_returns(chain, is_device):
    if is_device:
        hub = chain.hub()
        shop = chain.device(hub, SHOP)
    else:
        hub = chain.hub(rules='[[carry]]\nspaces = "*"\n', listed=(SHOP,))
        shop = chain.leaf(hub, SHOP, SHOP)
    fill(hub, shop)
    shop.ask("link", peer="hub", up=False)
    shop.write(
        SHOP,
        put("/sessions/old/tip", 2),
        put("/sessions/older/tip", 3),
        put("/sessions/live/tip", 4),
        {"op": "insert", "path": "/orders", "index": 2, "value": "cake"},
        add("/sales", 2),
    )
    shop.stop()
    hub.write(SHOP, add("/sales", 10))
    remove_and_collect(hub)
    assert "blocked" not in hub.health()

    shop.start()
    merged = {
        "sessions": {"live": {"user": "cy", "tip": 4}},
        "orders": ["espresso", "cake", "tea"],
        "sales": 17,
    }
    wait_until(lambda: hub.ask("held")["matching"] == 2, "two held writes")
    agree(SHOP, hub, shop)
    assert hub.get(SHOP) == merged
    held = {write["value"]["tip"]: write for write in hub.ask("held")["held"]}
    assert {(w["space"], w["node"], w["reason"]) for w in held.values()} == {
        (SHOP, SHOP, "entry_expired")
    }
    listing = output_of(hub.run("held", "list"))
    assert all(f"{SHOP} {write['id']}\n" in listing for write in held.values())

    output_of(hub.run("held", "reapply", SHOP, held[2]["id"]))
    output_of(hub.run("held", "discard", SHOP, held[3]["id"]))
    assert "not_found" in error_of(hub.run("held", "reapply", SHOP, held[3]["id"]))
    agree(SHOP, hub, shop)
    assert shop.get(SHOP, "/sessions") == {**merged["sessions"], "old": {"tip": 2}}
    assert output_of(shop.run("held", "list")) == "no held writes\n"


def test_offline_entries_of_a_compacted_log_follow_those_of_the_hub(chain):
    chain.timers += "compact_after_removals = 0\n"
    hub = chain.hub()
    shop = chain.device(hub, SHOP)
    shop.write(SHOP, push("/log:readings", "shared"))
    fill(hub, shop)
    shop.ask("link", peer="hub", up=False)
    offline = list(range(5000))
    shop.write(SHOP, *(push("/log:readings", reading) for reading in offline))
    shop.stop()
    hub.write(SHOP, push("/log:readings", "online"))
    remove_and_collect(hub)

    shop.start()
    hub.wait_for(SHOP, "/log:readings", ["shared", "online", *offline])
    agree(SHOP, hub, shop)
    assert shop.counter("rebases") > 0


def test_a_dropped_space_starts_again_as_one_that_has_never_synced(chain):
    chain.timers = QUICK
    hub = chain.hub()
    shop = chain.device(hub, SHOP)
    fill(hub, shop)
    # Catching up takes an anti-entropy round, which the device records.
    hub.stop()
    shop.write(SHOP, add("/sales", 1))
    hub.start()
    agree(SHOP, hub, shop)
    output_of(shop.run("space", "drop", SHOP, "--peer", "hub"))
    shop.stop()
    hub.stop()
    shop.start()
    # Without the hub's state, this addition could meet a removal of any age.
    shop.write(SHOP, {"op": "include", "path": "/remove_wins_set:tags", "value": "new"})
    hub.start()
    agree(SHOP, hub, shop)
    assert shop.counter("rebases") == 1


def test_a_returning_device_loses_what_was_removed_from_a_read_only_space(chain):
    hub = chain.hub()
    hub.put("catalogue", "/", {"menu": ["coffee", "soup", "tea"], "offer": "soup"})
    shop = chain.device(hub, SHOP)
    agree("catalogue", hub, shop)
    shop.stop()
    hub.write(
        "catalogue",
        {"op": "erase", "path": "/menu", "index": 1},
        {"op": "delete", "path": "/offer"},
        push("/menu", "cake"),
    )
    wait_until(lambda: hub.space("catalogue")["touches"] == 0, "the hub to collect garbage")

    shop.start()
    agree("catalogue", hub, shop)
    assert shop.get("catalogue") == {"menu": ["coffee", "tea", "cake"]}
    assert hub.ask("held")["matching"] == 0


def test_an_old_backup_of_a_device_is_restored_with_its_unsent_writes(chain):
    hub = chain.hub()
    shop = chain.device(hub, SHOP)
    fill(hub, shop)
    shop.ask("link", peer="hub", up=False)
    shop.write(SHOP, push("/orders", "only in the backup"), add("/sales", 2))
    backup = chain.folder / "shop.backup"
    output_of(shop.run("backup", backup))
    shop.kill()
    shutil.rmtree(shop.directory)
    remove_and_collect(hub)

    output_of(shop.run("restore", backup))
    shop.start()
    shop.write(SHOP, push("/orders", "new"))
    expected = {
        "sessions": {"live": {"user": "cy"}},
        "orders": ["espresso", "tea", "only in the backup", "new"],
        "sales": 7,
    }
    hub.wait_for(SHOP, "/", expected)
    agree(SHOP, hub, shop)
    assert shop.counter("rebases") > 0


def test_an_old_backup_of_a_device_does_not_undo_its_later_writes(chain):
    hub = chain.hub()
    shop = chain.device(hub, SHOP)
    fill(hub, shop)
    backup = chain.folder / "shop.backup"
    output_of(shop.run("backup", backup))
    shop.write(SHOP, push("/orders", "after the backup"), add("/sales", 2))
    agree(SHOP, hub, shop)
    shop.kill()
    shutil.rmtree(shop.directory)
    remove_and_collect(hub)

    output_of(shop.run("restore", backup))
    shop.start()
    agree(SHOP, hub, shop)
    assert shop.get(SHOP) == {
        "sessions": {"live": {"user": "cy"}},
        "orders": ["espresso", "tea", "after the backup"],
        "sales": 7,
    }
    assert hub.ask("held")["matching"] == 0


def test_writes_to_a_reset_counter_or_a_removed_element_are_held(chain):
    hub = chain.hub()
    shop = chain.device(hub, SHOP)
    fill(hub, shop)
    shop.put(SHOP, "/orders", ["espresso", {"item": "soup"}, "tea"])
    agree(SHOP, hub, shop)
    shop.ask("link", peer="hub", up=False)
    note = {"op": "within", "path": "/orders", "index": 1, "ops": [put("/note", "no salt")]}
    shop.write(SHOP, add("/sales", 2), note)
    hub.write(SHOP, {"op": "reset", "path": "/sales"})
    remove_and_collect(hub)

    shop.ask("link", peer="hub", up=True)
    wait_until(lambda: hub.ask("held")["matching"] == 2, "two held writes")
    agree(SHOP, hub, shop)
    held = {write["reason"]: write for write in hub.ask("held")["held"]}
    assert hub.get(SHOP, "/orders") == ["espresso", "tea"] and not hub.get(SHOP, "/sales")
    assert "no salt" in str(held["element_removed"]["value"])
    refusal = error_of(shop.run("held", "reapply", SHOP, held["element_removed"]["id"]))
    assert "cannot be reapplied" in refusal
    output_of(shop.run("held", "reapply", SHOP, held["counter_reset"]["id"]))
    hub.wait_for(SHOP, "/sales", 7)


def test_a_replacement_uploads_the_unsent_writes_of_a_backup(chain):
    hub = chain.hub()
    old = chain.device(hub, SHOP)
    fill(hub, old)
    old.ask("link", peer="hub", up=False)
    old.write(SHOP, add("/sales", 2))
    backup = chain.folder / "shop.backup"
    output_of(old.run("backup", backup))
    old.kill()

    new = chain.enrol(hub, SHOP, label="new")
    output_of(new.run("restore", backup))
    new.start()
    hub.wait_for(SHOP, "/sales", 7)
    agree(SHOP, hub, new)
