"""A device with little memory exchanges a backlog that does not fit into it."""

import time

import pytest
from hubs import QUICK, Chain, Host, agree
from real_nodes import put, wait_until

SHOP = "shop-1"
RECORDS = 30_000  # 25 MB in memory
BOUND = 64_000_000


def store(host: Host, path: str) -> None:
    for first in range(0, RECORDS, 300):
        numbers = range(first, first + 300)
        host.write(SHOP, *(put(f"{path}/{n}", {"code": f"{n:0200}", "price": n}) for n in numbers))


@pytest.mark.parametrize("is_stale", [False, True])
def test_both_sides_have_written_more_than_the_device_can_load(chain: Chain, is_stale) -> None:
    chain.timers = QUICK + ("member_away_after_ms = 30000\n" if is_stale else "")
    hub = chain.hub()
    shop = chain.enrol(hub, SHOP)
    shop.edit_config(top='memory_max = "64MB"\n')
    shop.start()
    wait_until(lambda: shop.answer("open", space=SHOP)["ok"], "the device's grant")
    shop.put(SHOP, "/orders", ["tea"])
    agree(SHOP, hub, shop)
    shop.stop()
    store(hub, "/prices")
    hub.stop()
    stale_at = time.monotonic() + 16  # half of the hub's patience, which only time uses up
    store(shop.start(), "/sales")
    shop.write(SHOP, {"op": "push", "path": "/orders", "value": "offline"})
    if is_stale:
        time.sleep(max(0, stale_at - time.monotonic()))

    hub.start()
    agree(SHOP, hub, shop)
    assert hub.get(SHOP, "/orders") == ["tea", "offline"]
    assert hub.get(SHOP, f"/sales/{RECORDS - 1}/price") == RECORDS - 1
    assert (shop.counter("rebases") > 0) == is_stale
    assert shop.memory("VmHWM") < BOUND
