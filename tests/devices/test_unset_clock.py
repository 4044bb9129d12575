"""A clock at 1970 until the network is there."""

from fake_clocks import clock_from_file
from fleet import DURABLE, Fleet
from real_nodes import put, wait_until


def test_nothing_is_lost_and_the_right_clock_is_not_blamed(fleet: Fleet) -> None:
    clock = fleet.folder / "clock"
    clock.write_text("@1970-01-01 00:00:10\n")
    window = 'history = "window"\nhistory_days = 1'
    cloud, used = fleet.add("cloud"), fleet.add("used", space=window)
    used.write(put("/price", 1), wait={"peers": 1})
    cloud.stop()
    used.kill()
    with clock_from_file(clock):
        used.start()
        fresh = fleet.add("fresh")
    expiry = {"op": "expire", "path": "/order", "in_ms": 86_400_000}
    fresh.write(put("/order", 1), wait={"peers": 1})
    used.write(put("/price", 2), wait=DURABLE)
    sentence = "has not been set (it shows 1970-01-01"
    assert sentence in fresh.try_write(expiry)["error"]["message"]
    assert sentence in fresh.health()
    wait_until(lambda: sentence in fresh.log())

    cloud.start()
    fleet.meet()
    fleet.agree()
    assert not cloud.health()
    assert "the clock of fresh has not been set" in cloud.health("remarks")

    clock.with_suffix(".new").write_text("+0\n")
    clock.with_suffix(".new").replace(clock)
    wait_until(lambda: not fresh.health() and "not been set" not in cloud.health("remarks"))
    fresh.write(expiry)
    fleet.agree()
    assert all(node.get() == {"price": 2, "order": 1} for node in fleet.members)
    later, earlier = used.ask("history", space="s", path="/price")["events"]
    assert later["time_ms"] >= earlier["time_ms"]
