"""A hub limits each device to the spaces of its [[devices]] rule."""

import json

import pytest
from hubs import SHOPS, Chain, Host, agree, error_of, output_of
from real_nodes import wait_until


def round_trip(hub: Host, shop: Host, mark: str) -> None:
    """Returns when the hub and the shop have each received a new write of the other."""
    shop.put(shop.name, "/mark", mark)
    hub.wait_for(shop.name, "/mark", mark)
    hub.put("catalogue", "/mark", mark)
    shop.wait_for("catalogue", "/mark", mark)


@pytest.fixture(params=["enrolled", "listed in [keys]"])
def shops(request: pytest.FixtureRequest, chain: Chain) -> tuple[Host, Host, Host]:
    """A hub and two shops that replicate "*". The second has a secret."""
    rules = SHOPS + '[[carry]]\nspaces = "shop-*"\nhistory = "full"\n'
    names = ("shop-1", "shop-2")
    if request.param == "enrolled":
        hub = chain.hub(rules)
        one, two = (chain.device(hub, name) for name in names)
    else:
        hub = chain.hub(rules, listed=names)
        one, two = (chain.leaf(hub, name, name) for name in names)
    agree("shop-2", hub, two)  # from now on, writes reach the hub's history as events
    two.put("shop-2", "/card", "4111-secret")
    hub.wait_for("shop-2", "/card", "4111-secret")
    round_trip(hub, one, "first")
    return hub, one, two


def test_a_device_learns_nothing_of_other_devices(shops):
    hub, one, _ = shops
    assert one.spaces() == {"catalogue", "shop-1"}
    assert one.members() == {"shop-1"}
    assert hub.members() == {"hub"}
    assert "shop-2" not in json.dumps(one.ask("status")) + one.log()
    error_of(one.run("members", "--remove", "hub"))
    one.stop()
    stored = b"".join(file.read_bytes() for file in one.directory.iterdir() if file.is_file())
    assert b"shop-1" in stored and b"shop-2" not in stored and b"4111" not in stored


def test_a_device_cannot_read_change_or_erase_a_space_that_it_names(shops):
    hub, one, two = shops
    one.ask("open", space="shop-2", history="full")
    # The device may refuse these itself. If it does not, the hub must.
    one.run("set", "--space", "shop-2", "/card", "forged")
    one.answer("erase", space="shop-2", path="/card")
    one.answer("erase", space="catalogue", path="/mark")
    one.answer("delete_space", space="catalogue", timeout_ms=500)
    one.stop()
    one.start()
    round_trip(hub, one, "second")

    seen = [one.get("shop-2"), one.answer("history", space="shop-2", timeout_ms=500)]
    assert "4111" not in json.dumps(seen)
    assert hub.get("shop-2") == two.get("shop-2") == {"card": "4111-secret"}
    assert "4111-secret" in json.dumps(hub.ask("history", space="shop-2"))
    assert "first" in json.dumps(hub.ask("history", space="catalogue"))
    assert hub.ask("erasures", space="shop-2")["erasures"] == []


def test_a_write_to_a_read_only_space_is_refused_even_offline(chain):
    hub = chain.hub()
    hub.put("catalogue", "/coffee", 3)
    shop = chain.device(hub, "shop-1")
    agree("catalogue", hub, shop)
    change = ("set", "--space", "catalogue", "/coffee", 0)
    assert "read-only on this device" in error_of(shop.run(*change))

    hub.stop()
    shop.stop()
    shop.start()
    assert "read-only on this device" in error_of(shop.run(*change))
    assert shop.get("catalogue") == {"coffee": 3}


def test_a_write_before_the_first_contact_does_not_reach_a_read_only_space(chain):
    hub = chain.hub(listed=("shop-1",))
    hub.put("catalogue", "/coffee", 3)
    hub.stop()
    shop = chain.leaf(hub, "shop-1", "shop-1", "catalogue")
    shop.put("catalogue", "/coffee", 0)
    hub.start()
    shop.wait_for_health("'catalogue' is read-only on this device, but has local writes")
    round_trip(hub, shop, "later")
    assert hub.get("catalogue", "/coffee") == 3

    drop = ("space", "drop", "catalogue", "--peer", "hub")
    assert "--discard" in error_of(shop.run(*drop, "--timeout", "0.3"))
    output_of(shop.run(*drop, "--discard"))
    shop.stop()
    shop.start()
    shop.wait_for("catalogue", "/coffee", 3)
    shop.wait_for_health("healthy")


@pytest.mark.parametrize("claimed", ["shop-2", "office"])
def test_a_key_is_refused_under_another_name(chain, claimed):
    hub = chain.hub()
    chain.enrol(hub, "shop-1")
    two = chain.device(hub, "shop-2", label="real")
    two.put("shop-2", "/card", "secret")
    hub.wait_for("shop-2", "/card", "secret")

    impostor = chain.leaf(hub, claimed, "shop-2", key="shop-1")
    impostor.put("shop-2", "/forged", True)
    wait_until(lambda: sum(map(hub.ask("traffic").get, ["messages_refused", "peers_refused"])))
    two.put("shop-2", "/later", 1)
    hub.wait_for("shop-2", "/", {"card": "secret", "later": 1})
    assert impostor.spaces() == {"shop-2"} and impostor.get("shop-2") == {"forged": True}
    assert hub.members() == {"hub"}


def test_a_hub_refuses_writes_to_a_space_that_has_reached_its_limit(chain):
    hub = chain.hub(SHOPS + 'space_bytes_max = "50kB"\n')
    shop = chain.device(hub, "shop-1")
    for number in range(20):
        shop.put("shop-1", f"/receipt-{number}", f"{number:10000}")
    wait_until(lambda: "space_bytes_max" in output_of(hub.run("devices", "list")))
    assert len(hub.get("shop-1")) < 20
    hub.put("catalogue", "/coffee", 3)
    shop.wait_for("catalogue", "/coffee", 3)


def test_a_rule_turns_a_leaf_into_a_device(chain):
    hub = chain.hub(rules='[[carry]]\nspaces = "*"\n', listed=("shop-1",))
    shop = chain.leaf(hub, "shop-1", "shop-1")
    hub.ask("open", space="payroll")
    hub.put("payroll", "/ada", 1)
    shop.wait_for("payroll", "/ada", 1)
    assert hub.members() == {"hub", "shop-1"}

    hub.stop()
    shop.put("shop-1", "/offline", True)
    hub.edit_config(tables=SHOPS)
    hub.start()
    hub.put("payroll", "/ada", 2)
    round_trip(hub, shop, "as a device")
    wait_until(lambda: hub.members() == {"hub"}, "the shop to leave the member list")
    hub.wait_for_health("it has data in 'payroll'")
    assert hub.get("shop-1", "/offline") is True
    assert shop.get("payroll", "/ada") == 1
    output_of(shop.run("space", "drop", "payroll", "--peer", "hub", "--discard"))
    hub.wait_for_state("shop-1", "synced")


def test_a_hub_erases_and_deletes_on_its_devices(chain):
    hub = chain.hub()
    hub.put("catalogue", "/", {"supplier": "secret", "coffee": 3})
    shop = chain.device(hub, "shop-1")
    shop.put("shop-1", "/card", "secret")
    agree("catalogue", hub, shop)
    agree("shop-1", hub, shop)
    assert "on a hub" in error_of(shop.run("space", "delete", "shop-1", "--yes"))

    hub.ask("erase", space="catalogue", path="/supplier")
    shop.wait_for("catalogue", "/supplier", None)
    shop.stop()
    output_of(hub.run("space", "delete", "shop-1", "--yes"))
    shop.start()
    wait_until(lambda: shop.spaces() == {"catalogue"}, "the shop to delete its space")
    assert hub.spaces() == {"catalogue"} and shop.get("catalogue", "/coffee") == 3


def test_a_hub_creates_at_most_64_spaces_for_a_device(chain):
    hub = chain.hub(SHOPS.replace('["{name}"]', '["{name}", "{name}.*"]'))
    shop = chain.device(hub, "shop-1")
    agree("shop-1", hub, shop)
    for number in range(70):
        shop.ask("open", space=f"shop-1.{number}")
    wait_until(lambda: len(hub.spaces() - {"catalogue"}) >= 64)
    hub.stop()
    hub.start()
    round_trip(hub, shop, "after all offers")
    assert len(hub.spaces() - {"catalogue"}) == 64


@pytest.mark.parametrize(
    ("pattern", "first", "overlapping"),
    [("{name}*", "shop-1", "shop-10"), ("{name}-*", "shop-1-b", "shop-1")],
)
def test_a_name_whose_spaces_overlap_with_another_devices_is_not_invited(
    chain, pattern, first, overlapping
):
    hub = chain.hub(SHOPS.replace('["{name}"]', f'["{pattern}", "board-*"]'))
    assert hub.invite(first) and hub.invite(first) and hub.invite("shop-2")
    assert "overlap with those of another" in error_of(hub.run("devices", "invite", overlapping))
