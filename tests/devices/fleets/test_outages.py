"""Devices keep replicating when a hub fails: through another hub, or within their site."""

import shutil

from hubs import Chain, Host, agree, output_of
from real_nodes import wait_until

TILLS = """[[devices]]
names = "till-{site}-*"
read = ["catalogue"]
write = ["shop-{site}", "{name}"]
"""


def test_devices_move_to_the_other_hub(chain):
    hubs = chain.hubs("north", "south")
    shops = [chain.device(hubs[number % 2], f"shop-{number}") for number in range(3)]
    wait_until(lambda: {hub.states().get("shop-0") for hub in hubs} == {"synced", "elsewhere"})
    lost, kept = sorted(hubs, key=lambda hub: hub.states()["shop-0"] == "elsewhere")

    lost.kill()
    kept.put("catalogue", "/coffee", 4)
    for shop in shops:
        shop.put(shop.name, "/order", "tea")
    for shop in shops:
        shop.wait_for("catalogue", "/coffee", 4)
        kept.wait_for(shop.name, "/order", "tea")
        kept.wait_for_state(shop.name, "synced")
        shop.wait_for_health("healthy")

    lost.start()
    for shop in shops:
        agree(shop.name, shop, *hubs)


def start_tills(chain: Chain, hub: Host, *names: str) -> list[Host]:
    return [chain.device(hub, name, "--site-address", chain.address()) for name in names]


def reaches(till: Host, other: Host) -> bool:
    return any(p["name"] == other.name and p["alive"] for p in till.space("shop-oslo")["peers"])


def test_a_site_syncs_without_the_hub_and_one_device_uploads_for_all(chain):
    hub = chain.hub(TILLS)
    one, two, far = start_tills(chain, hub, "till-oslo-1", "till-oslo-2", "till-rome-1")
    wait_until(lambda: reaches(one, two) and reaches(two, one), "the tills to meet")

    hub.stop()
    for till in (one, two):  # they must remember each other
        till.stop()
        till.start()
    one.put("till-oslo-1", "/drawer", 100)
    one.put("shop-oslo", "/first", 1)
    two.put("shop-oslo", "/second", 2)
    agree("shop-oslo", one, two)
    assert two.get("shop-oslo") == {"first": 1, "second": 2}
    assert two.spaces() == {"catalogue", "shop-oslo", "till-oslo-2"}

    one.ask("link", peer="hub", up=False)
    hub.start()
    hub.wait_for("shop-oslo", "/", {"first": 1, "second": 2})
    hub.put("shop-oslo", "/notice", "closing")
    one.wait_for("shop-oslo", "/notice", "closing")
    one.put("shop-oslo", "/third", 3)
    hub.wait_for("shop-oslo", "/third", 3)
    assert hub.get("till-oslo-1", "/drawer") is None
    assert far.spaces() == {"catalogue", "shop-rome", "till-rome-1"}


def test_a_revoked_device_is_cut_off_from_its_site(chain):
    hub = chain.hub(TILLS)
    honest, stolen = start_tills(chain, hub, "till-oslo-1", "till-oslo-2")
    wait_until(lambda: reaches(honest, stolen) and reaches(stolen, honest), "the tills to meet")

    output_of(hub.run("devices", "revoke", stolen.name))
    wait_until(lambda: not reaches(honest, stolen), "the honest till to hang up")
    stolen.put("shop-oslo", "/forged", True)
    honest.put("shop-oslo", "/sale", 1)
    stolen.wait_for_health("no peer is reachable")
    agree("shop-oslo", hub, honest)
    assert hub.get("shop-oslo") == {"sale": 1}
    assert stolen.get("shop-oslo") == {"forged": True}


def test_a_hub_that_is_added_later_serves_a_reloaded_device(chain):
    north, south = chain.hubs("north", "south")
    shop = chain.enrol(north, "shop-1")
    with_both = shop.config_file.read_text()
    lines = with_both.splitlines(keepends=True)
    shop.config_file.write_text("".join(line for line in lines if not line.startswith('"south"')))
    shop.start()
    south.wait_for_state("shop-1", "elsewhere")

    shop.config_file.write_text(with_both)
    shop.reload()
    north.kill()
    shop.put("shop-1", "/order", "tea")
    south.wait_for("shop-1", "/order", "tea")


def test_a_hub_that_lost_its_disk_gets_the_devices_from_the_other(chain):
    north, south = chain.hubs("north", "south")
    shop = chain.device(north, "shop-1")
    shop.put("shop-1", "/first", 1)
    agree("shop-1", shop, north, south)
    south.kill()
    shutil.rmtree(south.directory)
    south.start()
    south.wait_for_state("shop-1", "elsewhere")

    north.kill()
    shop.put("shop-1", "/second", 2)
    south.wait_for("shop-1", "/", {"first": 1, "second": 2})
