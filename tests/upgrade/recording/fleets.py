"""Samples of hubs and their devices."""

from hubs import SHOPS
from real_nodes import put, wait_until
from upgrade import contents
from upgrade.writes import op

TILLS = '[[devices]]\nnames = "till-{site}-*"\nread = ["catalogue"]\nwrite = ["shop-{site}"]\n'
IMPATIENT = "peer_timeout_ms = 1500\nmember_away_after_ms = 3000\nforget_after_ms = 1000\n"


def start_hub(recorder, rules, keys=""):
    key_file = recorder.folder / "hub.key"
    recorder.run("keys", key_file)
    spaces = '[[spaces]]\nname = "catalogue"\nhistory = "full"\n[[spaces]]\nname = "private"\n'
    hub = recorder.member("hub", f'{keys}key_file = "{key_file}"', f"[overlay]\n{spaces}{rules}")
    hub.put("catalogue", "/tea", 3)
    return hub


def fleet(recorder):
    """A hub and shop-1 are killed with unsent writes. shop-2 is revoked, and shop-3 is invited."""
    hub = start_hub(recorder, SHOPS)
    shop, revoked = (recorder.device(hub, name) for name in ("shop-1", "shop-2"))
    for device in shop, revoked:
        device.wait_for("catalogue", "/tea", 3)
        device.write(device.name, op("push", "/log:orders", value="sent"))
        hub.wait_for(device.name, "/orders", ["sent"])
    config = ["--config", hub.config_file]
    recorder.note_contents(revoked, ["states", "hashes"])
    revoked.stop()
    recorder.run("devices", "revoke", "shop-2", *config)
    recorder.expected["invitation"] = recorder.run("devices", "invite", "shop-3", *config)

    shop.ask("link", peer="hub", up=False)
    shop.write("shop-1", op("push", "/log:orders", value="unsent"), op("add", "/sales", amount=2))
    hub.write("shop-1", op("add", "/sales", amount=3))
    hub.put("catalogue", "/coffee", 4)
    for node in hub, shop:
        recorder.note_contents(node, ["states", "hashes"])
        node.kill()
    recorder.save_files()
    recorder.note_merged([hub, shop], ["states", "hashes"])


def site(recorder):
    """Two tills share offline insertions. The first has rebased, and the second has not.

    A rebase of 0.2.0 inserts the elements again, so the second till has them under their old ids.
    """
    shop = "shop-oslo"
    hub = start_hub(recorder, TILLS, IMPATIENT)
    hub.ask("open", space=shop)
    hub.write(
        shop,
        put("/orders", ["tea", "cancelled"]),
        op("push", "/log:audit", value="opened"),
        put("/session", {"user": "cy"}),
        op("expire", "/session", in_ms=86_400_000),
    )

    def enrol(name):
        till = recorder.device(hub, name, IMPATIENT, "--site-address", recorder.address())
        till.wait_for(shop, "/session/user", "cy")
        wait_until(lambda: not (till.directory / "filling.json").exists(), "the end of the fill")
        till.stop()
        return till

    one, two = [till.start() for till in [enrol("till-oslo-1"), enrol("till-oslo-2")]]
    contents.wait_for_sync(recorder.nodes)

    def sees_one():
        return any(p["name"] == one.name and p["alive"] for p in two.space(shop)["peers"])

    wait_until(sees_one, "the tills to meet")
    for till in one, two:
        till.ask("link", peer="hub", up=False)
    one.write(
        shop,
        op("push", "/orders", values=["scone", "mistake"]),
        op("push", "/log:audit", values=["sold", "paid"]),
    )
    contents.wait_for_sync([one, two])
    two.ask("link", peer=one.name, up=False)
    two.write(shop, op("erase", "/orders", index=3), op("push", "/log:audit", value="corrected"))
    recorder.note_contents(two, ["states"])
    two.kill()
    one.put(shop, "/session/cart", 1)

    cells = hub.space(shop)["cells"]
    hub.write(shop, op("erase", "/orders", index=1), op("expire", "/session", in_ms=1))
    wait_until(lambda: hub.space(shop)["cells"] < cells and not hub.space(shop)["touches"], "GC")
    one.ask("link", peer="hub", up=True)
    wait_until(lambda: contents.held(hub), "the rebase")
    contents.wait_for_sync([hub, one])
    for node in hub, one:
        recorder.note_contents(node, ["states", "held"])
    one.kill()
    hub.kill()
    if not recorder.has("0.3.0"):
        assert any(b"reinserted" in log.read_bytes() for log in one.directory.glob("*.commits-*"))
    recorder.save_files()
    recorder.note_merged([hub, one, two], ["states"])
    merged = hub.get(shop)
    assert merged["orders"] == ["tea", "scone"], merged
    assert sorted(merged["audit"]) == ["corrected", "opened", "paid", "sold"], merged
