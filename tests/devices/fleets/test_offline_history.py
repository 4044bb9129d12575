"""A hub's history gets the offline events of a device that only `rejoin enrol` has configured."""

import pytest
from hubs import SHOPS, agree
from real_nodes import wait_until

HISTORY = 'history = "full"\n'


@pytest.mark.parametrize(
    ("write", "table", "space"),
    [
        ("{name}", '[[carry]]\nspaces = "shop-*"\n', "shop-1"),
        ("{name}", '[[spaces]]\nname = "shop-1"\n', "shop-1"),
        ("{name}.*", '[[carry]]\nspaces = "*.sales"\n', "shop-1.sales"),
    ],
)
def test_the_events_survive_restarts_before_the_first_sync(chain, write, table, space):
    hub = chain.hub(SHOPS.replace("{name}", write) + table + HISTORY)
    shop = chain.enrol(hub, "shop-1")
    hub.stop()
    for sale in range(3):
        shop.start()
        shop.ask("open", space=space)
        shop.put(space, "/total", sale)
        shop.stop()
    hub.start()
    shop.start()
    agree(space, hub, shop)
    wait_until(lambda: len(hub.ask("history", space=space, path="/total")["events"]) == 3)


def test_a_device_keeps_no_history_that_its_hub_does_not_keep(chain):
    others = '[[carry]]\nspaces = "shop-1*"\n[[carry]]\nspaces = "*"\n' + HISTORY
    shop = chain.device(chain.hub(SHOPS + others), "shop-1")
    assert "keeps no history" in shop.answer("history", space="shop-1")["error"]["message"]
