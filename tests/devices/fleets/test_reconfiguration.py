"""A fleet is reconfigured from its hubs, without an edit on any device."""

import json

from attached import content, status, upload
from hubs import SHOPS, agree, error_of, output_of
from real_nodes import wait_until

CATALOGUE = '[[spaces]]\nname = "catalogue"\nhistory = "full"\n'


def configure_hub(chain, hub, keys, peers=(), rules=SHOPS, key=""):
    """`keys` maps each name to the labels of its key files."""
    listed = "".join(f"{n} = {json.dumps([chain.key(k) for k in ks])}\n" for n, ks in keys.items())
    hub.configure(
        f'{chain.timers}listen = "{hub.endpoint}"\n'
        f'key_file = "{chain.folder / (key or hub.name)}.key"\n'
        f"[overlay]\n[keys]\n{listed}[peers]\n"
        + "".join(f'{peer.name} = "{peer.endpoint}"\n' for peer in peers)
        + CATALOGUE
        + rules
    )


def reach_all(hub, shops, value):
    """Afterwards the devices also have the hub's current list of hubs."""
    hub.put("catalogue", "/price", value)
    for shop in shops:
        shop.wait_for("catalogue", "/price", value)
        shop.put(shop.name, "/sold", value)
        hub.wait_for(shop.name, "/sold", value)


def wait_for_hubs(shops, expected):
    """`expected` maps each name to its number of keys."""
    for shop in shops:
        wait_until(lambda s=shop: key_counts(s) == expected, f"{expected} on {shop.name}")


def key_counts(shop):
    return {name: len(hub["keys"]) for name, hub in shop.ask("status")["hubs"].items()}


def test_a_fleet_moves_to_a_new_hub(chain):
    old = chain.hub()
    shops = [chain.device(old, f"shop-{number}") for number in range(4)]
    configs = [shop.config_file.read_text() for shop in shops]
    new = chain.host("new")
    new.endpoint = chain.address()
    both = {"hub": ["hub"], "new": ["new"]}
    configure_hub(chain, old, both)
    old.reload()
    configure_hub(chain, new, both, [old])
    new.start()
    wait_for_hubs(shops, {"hub": 1, "new": 1})
    reach_all(old, shops, 1)
    agree("shop-3", old, new)

    shops[0].stop()  # it is switched off during the move
    old.stop()
    configure_hub(chain, new, {"new": ["new"]})
    new.reload()
    output_of(new.run("members", "--remove", "hub"))
    shops[0].start()
    reach_all(new, shops, 2)
    wait_for_hubs(shops, {"new": 1})

    # The old hub's key is worthless now, also after a restart of the device.
    new.stop()
    for shop in shops:
        shop.stop()
    old.start().put("catalogue", "/stolen", True)
    for shop in shops:
        shop.start().wait_for_health("no peer is reachable: new")
    assert set(old.states().values()) == {"offline"}
    new.start()
    reach_all(new, shops, 3)
    assert [shop.get("catalogue", "/stolen") for shop in shops] == [None] * 4
    assert [shop.config_file.read_text() for shop in shops] == configs


def test_devices_follow_a_hub_to_its_new_address(chain):
    north, south = chain.hubs("north", "south")
    shop = chain.device(north, "shop-1")
    north.stop()
    north.endpoint = chain.address()
    configure_hub(chain, north, {"south": ["south"]}, [south])
    north.start()
    wait_until(lambda: shop.ask("status")["hubs"]["north"]["endpoint"] == north.endpoint)
    south.kill()
    reach_all(north, [shop], 1)
    shop.stop()
    reach_all(north, [shop.start()], 2)


def test_devices_follow_a_rotation_of_their_only_hubs_key(chain):
    hub = chain.hub()
    shop = chain.device(hub, "shop-1")
    configure_hub(chain, hub, {"hub": ["hub", "next"]})
    hub.reload()
    wait_for_hubs([shop], {"hub": 2})
    configure_hub(chain, hub, {"hub": ["next"]}, key="next")
    hub.reload()
    reach_all(hub, [shop], 1)
    wait_for_hubs([shop], {"hub": 1})
    assert shop.ask("status")["hubs"]["hub"]["keys"] == [chain.key("next")]


def test_rules_take_effect_on_a_reload(chain):
    hub = chain.hub()
    shop = chain.device(hub, "shop-1")
    hub.ask("open", space="offers")
    hub.put("offers", "/today", 1)
    wider = SHOPS.replace('"catalogue"', '"catalogue", "offers"').replace('"]\n', '", "log-*"]\n')
    configure_hub(chain, hub, {}, rules=wider + '[[devices]]\nnames = "till-*"\nread = ["*"]\n')
    hub.reload()
    assert "require a restart" not in hub.log()
    shop.wait_for("offers", "/today", 1)
    shop.ask("open", space="log-1")
    shop.put("log-1", "/line", 1)
    hub.wait_for("log-1", "/line", 1)
    till = chain.device(hub, "till-1")

    configure_hub(chain, hub, {})
    hub.reload()
    wait_until(lambda: "offers" not in shop.spaces(), "the withdrawal")
    till.wait_for_health("rejects this node's public key")
    reach_all(hub, [shop], 2)
    assert till.get("catalogue", "/price") is None


def test_a_reload_makes_no_device_a_member_and_no_member_a_device(chain):
    hub = chain.hub(listed=("shop-1", "office"))
    shop, office = (chain.leaf(hub, name) for name in ["shop-1", "office"])
    reach_all(hub, [], 1)
    for leaf in shop, office:
        leaf.wait_for("catalogue", "/price", 1)
    keys = {"shop-1": ["shop-1"], "office": ["office"]}
    configure_hub(chain, hub, keys, rules=SHOPS + '[[devices]]\nnames = "off*"\n')
    hub.reload()
    assert "a [[devices]] rule matches this member" in hub.log()

    configure_hub(chain, hub, keys, rules='[[devices]]\nnames = "till-*"\n')
    hub.reload()
    shop.wait_for_health("no longer matches a [[devices]] rule")
    reach_all(hub, [], 2)
    office.wait_for("catalogue", "/price", 2)
    assert (hub.members(), shop.get("catalogue", "/price")) == ({"hub", "office"}, 1)


def test_one_carry_table_answers_for_all_shops(chain):
    answers = '[[carry]]\nspaces = "shop-*"\n[[carry.answers]]\ncounter = "/stock"\nkeep = 2\n'
    hub = chain.hub(SHOPS + answers)
    chain.timers += "exclusive.wait_ms = 300\n"

    def takes(shop, amount):
        ops = [{"op": "add", "path": "/bounded_counter:stock", "amount": -amount}]
        return shop.answer("apply", space=shop.name, ops=ops)["ok"]

    for shop in [chain.device(hub, f"shop-{number}") for number in range(3)]:
        shop.put(shop.name, "/open", True)
        hub.wait_for(shop.name, "/open", True)
        hub.write(shop.name, {"op": "add", "path": "/bounded_counter:stock", "amount": 10})
        shop.wait_for(shop.name, "/stock", 10)
        wait_until(lambda s=shop: takes(s, 8), "the rights")
        assert not takes(shop, 1)


def test_a_hub_requires_an_attachment_and_shows_which_devices_have_it(chain):
    north, south = chain.hubs("north", "south")
    online, offline = (chain.enrol(north, f"shop-{n}", "--metered") for n in range(2))
    small_cache = '[[attachments]]\nfetch = "on_demand"\ncache_bytes = "100kB"\n'
    online.edit_config(tables=small_cache)
    model, manual = (upload(north, content(n), f"/file-{n}", "catalogue") for n in range(2))
    for shop in online, offline:
        shop.start().wait_for("catalogue", "/file-1", manual)
    offline.stop()

    def attachment(hub, action, *flags):
        return hub.run("attachment", action, model, "--space", "catalogue", *flags)

    def holders(hub):
        return hub.answer("attachment_devices", space="catalogue", reference=model).get("have")

    assert "rejoin attachment require" in error_of(attachment(north, "devices"))
    assert "read-only" in error_of(attachment(online, "require"))
    assert status(online, model, "catalogue")["received"] == 0
    output_of(attachment(north, "require"))
    wait_until(lambda: holders(north) == holders(south) == ["shop-0"], "the report")
    assert output_of(attachment(south, "devices")).split("\n")[:2] == [
        "1 of 2 devices have it",
        "lacks  shop-1",
    ]
    assert status(online, manual, "catalogue")["received"] == 0

    # The cache evicts other content, but not this.
    online.ask("download", space="catalogue", reference=manual, timeout_ms=100_000)
    wait_until(lambda: not status(online, manual, "catalogue")["complete"], "the eviction")
    assert status(online, model, "catalogue")["complete"]
    offline.start()
    wait_until(lambda: holders(south) == ["shop-0", "shop-1"], "both reports")

    offline.stop()
    chain.enrol(south, "shop-1", label="replacement")
    assert holders(south) == ["shop-0"]
    output_of(attachment(north, "require", "--undo"))
    wait_until(lambda: not status(online, model, "catalogue")["complete"], "the eviction")
