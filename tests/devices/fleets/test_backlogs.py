"""A device with little memory exchanges a backlog that does not fit into it."""

import pytest
from fake_clocks import clock_off_by
from hubs import Chain, Host, agree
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
    with clock_off_by(4 if is_stale else 1):  # a device is stale after half a week
        store(shop.start(), "/sales")
        shop.write(SHOP, {"op": "push", "path": "/orders", "value": "offline"})
        hub.start()
    agree(SHOP, hub, shop)
    assert hub.get(SHOP, "/orders") == ["tea", "offline"]
    assert hub.get(SHOP, f"/sales/{RECORDS - 1}/price") == RECORDS - 1
    assert shop.counter("rebases") == int(is_stale)
    assert shop.memory("VmHWM") < BOUND
