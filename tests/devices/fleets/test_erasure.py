"""An erasure stays open until every device that may have the content has confirmed it."""

import json

from hubs import SHOPS, agree, error_of, output_of
from real_nodes import wait_until

SECRET = "4111-1111-secret"


def progress(hub, space):
    (request,) = hub.ask("erasures", space=space)["erasures"]
    return request["open"], request["lost"]


def has_secret(device):
    files = (file for file in device.directory.rglob("*") if file.is_file())
    return any(SECRET.encode() in file.read_bytes() for file in files)


def test_devices_confirm_an_erasure_in_a_read_only_space(chain):
    north, south = chain.hubs("north", "south")
    north.put("catalogue", "/card", SECRET)
    names = ("shop-on", "shop-off", "shop-stolen", "shop-closed", "shop-broken")
    shops = {name: chain.device(north, name) for name in names}
    north.invite("shop-planned")
    agree("catalogue", north, south, *shops.values())
    for name in names[1:]:
        shops[name].stop()

    output_of(north.run("erase", "--space", "catalogue", "/card"))
    wait_until(lambda: progress(north, "catalogue") == (sorted(names[1:]), {}))
    output_of(north.run("devices", "revoke", "shop-stolen"))
    output_of(north.run("devices", "remove", "shop-closed"))
    chain.device(north, "shop-broken", label="replacement")
    lost = {"shop-stolen": "revoked", "shop-closed": "removed", "shop-broken": "replaced"}
    wait_until(lambda: progress(south, "catalogue") == (["shop-off"], lost))
    printed = output_of(south.run("erasures", "--space", "catalogue"))
    assert "pending  shop-off" in printed and "lost     shop-stolen  revoked" in printed
    assert has_secret(shops["shop-off"])

    shops["shop-off"].start()
    wait_until(lambda: progress(north, "catalogue") == ([], lost))
    shops["shop-off"].stop()
    assert not has_secret(shops["shop-off"])
    assert "shop-off" not in str(shops["shop-on"].ask("erasures", space="catalogue"))


def test_one_command_erases_a_path_in_all_matching_spaces(chain):
    hub = chain.hub()
    shops = {f"shop-{n}": chain.device(hub, f"shop-{n}") for n in range(3)}
    for name, shop in shops.items():
        shop.put(name, "/customers", {"c2": 2} if name == "shop-0" else {"c1": {"a": 1}, "c2": 2})
        agree(name, hub, shop)
    hub.put("catalogue", "/customers/c1/a", 1)
    shops["shop-2"].stop()

    assert "no space" in error_of(hub.run("erase", "--spaces", "kiosk-*", "/customers/map:c1"))
    output_of(hub.run("erase", "--spaces", "shop-*", "/customers/c1"))
    assert [hub.get(name, "/customers") for name in shops] == [{"c2": 2}] * 3
    assert hub.get("catalogue", "/customers/c1/a") == 1

    def pending():
        lines = output_of(hub.run("erasures", "--spaces", "shop-*", "--json")).splitlines()
        return {one["space"]: one["erasures"][0]["open"] for one in map(json.loads, lines)}

    wait_until(lambda: pending() == {"shop-0": [], "shop-1": [], "shop-2": ["shop-2"]})


def test_a_space_leaves_the_device_with_its_rule_and_returns_with_it(chain):
    def change_rule(old, new):
        hub.stop()
        hub.config_file.write_text(hub.config_file.read_text().replace(old, new))
        hub.start()

    both, one = 'read = ["catalogue", "staff"]', 'read = ["catalogue"]'
    hub = chain.hub(SHOPS.replace(one, both) + '[[spaces]]\nname = "staff"\n')
    hub.put("staff", "/", {"card": SECRET, "name": "a"})
    on, off = chain.device(hub, "shop-on"), chain.device(hub, "shop-off")
    agree("staff", hub, on, off)
    off.stop()

    change_rule(both, one)
    wait_until(lambda: "staff" not in on.spaces())
    output_of(hub.run("erase", "--space", "staff", "/card"))
    wait_until(lambda: progress(hub, "staff") == (["shop-off"], {}))
    off.start()
    wait_until(lambda: progress(hub, "staff") == ([], {}))
    off.stop()
    assert not has_secret(off)

    change_rule(one, both)
    on.wait_for("staff", "/name", "a")
    assert on.get("staff", "/card") is None
    hub.wait_for_state("shop-on", "synced")
