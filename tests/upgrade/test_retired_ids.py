"""A release and this build list different retired ids in subtree removals."""

import pytest
from fleet import Fleet
from real_nodes import put, wait_until

CONFIG = """
exchange_interval_ms = 100
forget_after_ms = 200
members = ["writer", "relay", "behind"]
"""


@pytest.mark.parametrize("sender", ["writer", "relay"])
def test_a_release_catches_up_with_the_removal_of_overwritten_entries(
    fleet: Fleet, released: str, sender: str
) -> None:
    writer = fleet.add("writer", CONFIG)
    relay, behind = (fleet.add(name, CONFIG, released) for name in ("relay", "behind"))
    fleet.meet()
    for path in "/removed/x", "/kept/x":
        writer.write(put(path, "old"))
        fleet.agree()
        writer.stop()
        writer.start()
    writer.write(put("/kept/y", "new"))
    fleet.agree()
    wait_until(lambda: all(len(n.space()["clock"]) == 1 for n in fleet.members), "retired ids")

    behind.stop()
    # With this many events, a delta is cheaper.
    assert all(answer["ok"] for answer in writer.write_each([put("/removed/x", "new")] * 3000))
    writer.write({"op": "remove", "path": "/removed"}, wait={"peers": 1})
    other = relay if sender == "writer" else writer
    other.ask("link", peer="behind", up=False)
    behind.start()
    wait_until(lambda: behind.space()["clock"] == writer.space()["clock"], "the catch-up")
    assert behind.ask("status")["counters"]["deltas_joined"] > 0
    assert behind.get() == {"kept": {"x": "old", "y": "new"}}
    other.ask("link", peer="behind", up=True)
    fleet.agree()
