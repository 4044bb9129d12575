"""What `rejoin devices list`, `health` and `metrics` report about a fleet."""

import json

from held_writes import held_writes
from hubs import QUICK, SHOPS, agree, error_of, output_of
from real_nodes import put, wait_until


def listed(hub, *flags):
    """The summary, and the names in the table."""
    summary, _, table = output_of(hub.run("devices", "list", *flags)).partition("\n\n")
    return summary.strip(), [line.split()[0] for line in table.splitlines()[1:]]


def test_the_list_of_devices_is_summarized_sorted_and_filtered(chain):
    hub = chain.hub()
    assert listed(hub) == ("no devices", [])
    shops = {name: chain.device(hub, name) for name in ("shop-a", "shop-b", "shop-c", "shop-d")}
    hub.invite("shop-new")
    output_of(hub.run("devices", "revoke", "shop-b"))
    for name in ("shop-d", "shop-c"):
        shops[name].stop()
        hub.wait_for_state(name, "offline")
    hub.wait_for_state("shop-a", "synced")

    summary = "5 devices: 2 offline, 1 invited, 1 revoked, 1 synced"
    assert listed(hub) == (summary, ["shop-d", "shop-c", "shop-new", "shop-b", "shop-a"])
    assert listed(hub, "--sort", "name") == (summary, [*shops, "shop-new"])
    assert listed(hub, "--state", "offline", "--sort", "since") == (summary, ["shop-d", "shop-c"])
    assert listed(hub, "--names", "*-n*") == (summary, ["shop-new"])
    assert "and 4 more" in output_of(hub.run("devices", "list", "--limit", 1))
    assert json.loads(output_of(hub.run("devices", "list", "--json")))["matching"] == 5
    assert output_of(hub.run("members")).startswith(summary)
    assert summary in output_of(hub.run("status"))

    hub.stop()
    hub.start()
    hub.wait_for_state("shop-a", "synced")
    assert listed(hub, "--state", "offline") == (summary, ["shop-d", "shop-c"])


def test_metrics_do_not_grow_with_the_fleet(chain):
    def series():
        lines = hub.ask("metrics")["text"].splitlines()
        return dict(line.rsplit(" ", 1) for line in lines if not line.startswith("#"))

    def add_shop(name):
        shop = chain.device(hub, name)
        shop.put(name, "/open", True)
        agree(name, hub, shop)
        hub.wait_for_state(name, "synced")

    hub = chain.hub()
    add_shop("shop-0")
    before = series()
    for number in range(1, 4):
        add_shop(f"shop-{number}")
    wait_until(lambda: series()['rejoin_devices{state="synced"}'] == "4")
    assert series().keys() == before.keys()
    assert not [name for name in before if "shop-" in name]


def test_health_names_a_device_that_refuses_data(chain):
    # The large writes can outlast a short peer timeout, and a reconnection resets the lag's age.
    chain.timers = (
        "exchange_interval_ms = 100\npeer_timeout_ms = 60000\nacknowledge_within_ms = 1000\n"
    )
    hub = chain.hub(SHOPS + '[[spaces]]\nname = "shop-1"\ndurable = false\n')
    shop = chain.enrol(hub, "shop-1")
    shop.edit_config(top='memory_max = "40MB"\n')
    own = '[[spaces]]\nname = "shop-1"\n'
    shop.config_file.write_text(
        shop.config_file.read_text().replace(own, own + "durable = false\n")
    )
    shop.start()
    hub.wait_for_state("shop-1", "synced")
    for number in range(40):
        hub.ask("apply", space="shop-1", ops=[put(f"/video-{number}", f"{number:1000000}")])
    shop.wait_for_health("memory_max")
    hub.wait_for_health("connected devices have not taken this hub's data")
    assert "shop-1" in hub.health()
    (device,) = hub.ask("devices", state="behind")["devices"]
    assert device["lag"] > 0 and device["reason"]


def test_health_names_a_member_that_blocks_garbage_collection(chain):
    chain.timers = QUICK + "member_away_after_ms = 1000\nforget_after_ms = 500\n"
    north, south = chain.hubs("north", "south")
    north.put("catalogue", "/offer", {"soup": 1})
    agree("catalogue", north, south)
    south.stop()
    north.write("catalogue", {"op": "expire", "path": "/offer", "in_ms": 1})
    north.wait_for_health("garbage collection and expiry have been blocked by 'south'")
    assert north.run("health").returncode == 1

    output_of(north.run("members", "--remove", "south"))
    wait_until(lambda: "blocked" not in north.health())


def test_a_refused_cluster_is_reported_and_can_be_merged(chain):
    def settled_node(name, cluster):
        """A cluster that has run for an hour."""
        endpoint = chain.address()
        node = chain.host(name, f'listen = "{endpoint}"\n[overlay]\n[[spaces]]\nname = "s"\n')
        node.endpoint = endpoint
        node.start()
        node.put("s", f"/{name}", True)
        node.stop()
        badge = node.directory / "badge.json"
        identity = {**json.loads(badge.read_text()), "cluster": f"{cluster:016x}", "settled": True}
        badge.write_text(json.dumps(identity))
        return node

    oslo, rome = settled_node("oslo", 1), settled_node("rome", 2)
    oslo.start()
    assert "has not refused" in error_of(oslo.run("members", "--merge", "rome"))
    rome.edit_config(tables=f'[peers]\noslo = "{oslo.endpoint}"\n')
    rome.start()
    advised = [(oslo, "rome"), (rome, "oslo")]
    node, peer = wait_until(
        lambda: next((pair for pair in advised if f"--merge {pair[1]}" in pair[0].health()), None)
    )
    assert oslo.get("s") == {"oslo": True} and rome.get("s") == {"rome": True}

    output_of(node.run("members", "--merge", peer))
    agree("s", oslo, rome)
    assert oslo.get("s") == {"oslo": True, "rome": True}
    for node in (oslo, rome):
        node.stop()
        node.start()
    rome.put("s", "/later", 1)
    oslo.wait_for("s", "/later", 1)
    for node in (oslo, rome):
        wait_until(lambda node=node: node.health() == "healthy\n")
        assert node.members() == {"oslo", "rome"}


def test_held_writes_show_in_health_the_list_and_metrics_until_they_are_resolved(tmp_path):
    def counts():
        (metric,) = (
            line
            for line in hub.ask("metrics")["text"].splitlines()
            if line.startswith("rejoin_held_writes")
        )
        return int(metric.split()[1]), hub.ask("devices")["devices"][0]["held"]

    with held_writes(tmp_path, {"/a": "1", "/b": "2"}, "") as (hub, device):
        wait_until(lambda: counts() == (2, 2))
        device.stop()
        hub.stop()
        hub.start()
        assert counts() == (2, 2)
        assert "are held in shop-1 (2)" in hub.health()
        for write in hub.ask("held")["held"]:
            output_of(hub.run("held", "discard", "shop-1", write["id"]))
        wait_until(lambda: counts() == (0, 0))
        assert "held" not in hub.health()


def test_a_device_is_behind_while_the_hub_lacks_its_attachments(chain):
    def attach(size):
        photo = chain.folder / "photo"
        photo.write_bytes(b"x" * size)
        reference = output_of(shop.run("attachment", "add", "--space", "shop-1", photo)).strip()
        shop.put("shop-1", f"/photos/{size}", reference)
        return reference

    def reason():
        return hub.ask("devices")["devices"][0]["reason"]

    hub = chain.hub(SHOPS + 'space_bytes_max = "1MB"\n')
    shop = chain.device(hub, "shop-1")
    small = attach(600_000)
    agree("shop-1", hub, shop)
    wait_until(lambda: hub.ask("attachment", space="shop-1", reference=small)["complete"])
    hub.wait_for_state("shop-1", "synced")
    attach(700_000)
    wait_until(
        lambda: "lacks its attachments of 'shop-1'" in reason() and "space_bytes_max" in reason()
    )

    hub.stop()
    hub.config_file.write_text(hub.config_file.read_text().replace('"1MB"', '"2MB"'))
    hub.start()
    hub.wait_for_state("shop-1", "synced")


def test_a_device_reports_writes_to_a_space_outside_its_rule(chain):
    hub = chain.hub()
    shop = chain.enrol(hub, "shop-1")
    shop.edit_config(tables='[[spaces]]\nname = "shop1"\n')
    shop.start()
    hub.wait_for_state("shop-1", "synced")
    assert "s ago" in output_of(hub.run("devices", "list"))
    shop.put("shop1", "/sale", 1)
    hub.wait_for_health("shop-1 (it has data in 'shop1'")
    output_of(shop.run("space", "drop", "shop1", "--peer", "hub", "--discard"))
    hub.wait_for_state("shop-1", "synced")
