"""Hubs backfill their history from devices."""

import re

from hubs import SHOPS, agree, back_up, lose_and_restore, output_of
from real_nodes import wait_until

RULES = SHOPS + '[[carry]]\nspaces = "shop-*"\nhistory = "full"\n'


def start_shop(chain, hub, history="full"):
    shop = chain.enrol(hub, "shop-1")
    config = shop.config_file.read_text()
    shop.config_file.write_text(re.sub(r"(?m)(^history.*\n)+", f'history = "{history}"\n', config))
    shop.start()
    # The device's own first write could arrive as state, without its event.
    wait_until(lambda: hub.answer("export", space="shop-1")["ok"], "the space on the hub")
    hub.put("shop-1", "/k", 0)
    wait_until(lambda: shop.answer("export", space="shop-1").get("json"), "the first write")
    agree("shop-1", hub, shop)
    return shop


def send_without_event(shop, value, *hubs):
    """A restart drops the events from memory, so the write arrives as a delta."""
    for hub in hubs:
        hub.stop()
    shop.put("shop-1", "/k", value)
    shop.stop()
    for node in (*hubs, shop):
        node.start()
    agree("shop-1", *hubs, shop)


def events(node):
    return len(node.ask("history", space="shop-1", path="/k")["events"])


def questions(node, direction):
    pattern = rf'(?m)^rejoin_{direction}_messages_total\{{.*kind="want_history".*\}} (\d+)'
    return sum(map(int, re.findall(pattern, node.ask("metrics")["text"])))


def test_both_hubs_get_the_events_of_a_device_that_restarted_with_unsent_writes(chain):
    north, south = chain.hubs("north", "south", rules=RULES)
    shop = start_shop(chain, north)
    agree("shop-1", north, south)
    send_without_event(shop, 1, north, south)
    for hub in north, south:
        wait_until(lambda hub=hub: events(hub) == 2, f"the event on {hub.name}")
        assert hub.ask("at", space="shop-1", version="now")["json"] == {"k": 1}
        assert hub.counter("messages_denied") == 0


def test_a_restored_hub_takes_only_the_devices_own_events_from_it(chain):
    hub = chain.hub(RULES)
    shop = start_shop(chain, hub)
    backup = back_up(hub)
    for writer in hub, shop:
        writer.put("shop-1", "/k", writer.name)
        agree("shop-1", hub, shop)
    shop.stop()
    lose_and_restore(hub, backup)
    output_of(hub.run("confirm-restore"))
    shop.start()
    agree("shop-1", hub, shop)
    wait_until(lambda: events(hub) == 2, "the device's event")
    steps = hub.ask("feed", space="shop-1")["steps"]
    assert ["missing" in step for step in steps] == [False, True, False]


def test_events_that_no_node_has_do_not_block_later_ones(chain):
    north, south = chain.hubs("north", "south", rules=RULES)
    shop = start_shop(chain, north, history="none")
    agree("shop-1", north, south)
    south.stop()
    send_without_event(shop, 1, north)
    north.put("shop-1", "/k", 2)
    north.stop()
    north.start()
    south.start()
    agree("shop-1", north, south)
    wait_until(lambda: events(south) == 2, "the event after the gap")


def test_a_device_without_history_is_asked_once(chain):
    chain.timers += "dormant_after_ms = 100\nawake_spaces_max = 1\n"
    hub = chain.hub(RULES)
    shop = start_shop(chain, hub, history="none")
    send_without_event(shop, 1, hub)
    wait_until(lambda: questions(shop, "received") == 1, "the question")
    assert events(hub) == 1
    shop.stop()
    wait_until(lambda: hub.space("shop-1").get("dormant"), "dormancy")
    shop.start()
    hub.wait_for_state("shop-1", "synced")
    shop.put("shop-1", "/k", 2)
    agree("shop-1", hub, shop)
    assert events(hub) == 2
    assert questions(hub, "sent") == 1
