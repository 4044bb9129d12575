"""Release 0.1.1 and this build list different retired ids in subtree removals."""

import pytest
from fleet import Fleet
from real_nodes import put, wait_until

CONFIG = """
exchange_interval_ms = 100
forget_after_ms = 200
members = ["writer", "relay", "behind"]
"""


def retire_old_ids(fleet: Fleet) -> None:
    """A clock may keep as many ids as there are members, so each member has to write."""
    for member in fleet.members:
        member.write(put(f"/wrote/{member.name}", True))
    fleet.agree()
    wait_until(lambda: all(len(n.space()["clock"]) == 3 for n in fleet.members), "retired ids")


@pytest.mark.parametrize("sender", ["writer", "relay"])
def test_a_release_catches_up_with_the_removal_of_overwritten_entries(
    fleet: Fleet, second_release: str, sender: str
) -> None:
    writer = fleet.add("writer", CONFIG)
    relay, behind = (fleet.add(name, CONFIG, second_release) for name in ("relay", "behind"))
    fleet.meet()
    for path in "/removed/x", "/kept/x":
        writer.write(put(path, "old"))
        fleet.agree()
        writer.stop()
        writer.start()
    writer.write(put("/kept/y", "new"))
    retire_old_ids(fleet)

    behind.stop()
    # With this many events, a delta is cheaper.
    assert all(answer["ok"] for answer in writer.write_each([put("/removed/x", "new")] * 3000))
    writer.write({"op": "remove", "path": "/removed"}, wait={"peers": 1})
    other = relay if sender == "writer" else writer
    other.ask("link", peer="behind", up=False)
    behind.start()
    wait_until(lambda: behind.space()["clock"] == writer.space()["clock"], "the catch-up")
    assert behind.ask("status")["counters"]["deltas_joined"] > 0
    wrote = {member.name: True for member in fleet.members}
    assert behind.get() == {"kept": {"x": "old", "y": "new"}, "wrote": wrote}
    other.ask("link", peer="behind", up=True)
    fleet.agree()


def test_a_release_relays_removals_without_a_reconciliation(
    fleet: Fleet, second_release: str
) -> None:
    """Each further removal would restart the reconciliation, so that it might never finish."""
    writer = fleet.add("writer", CONFIG)
    relay = fleet.add("relay", CONFIG, second_release)
    behind = fleet.add("behind", CONFIG)
    fleet.meet()
    for group in range(50):
        writer.write(put(f"/kept/{group}", {str(key): group * key for key in range(1000)}))
    fleet.agree()
    writer.stop()
    writer.start()
    writer.write(put("/removed/x", "old"))
    retire_old_ids(fleet)

    behind.stop()
    assert all(answer["ok"] for answer in writer.write_each([put("/removed/x", "new")] * 3000))
    writer.write({"op": "remove", "path": "/removed"}, wait={"peers": 1})
    writer.ask("link", peer="behind", up=False)
    before = relay.ask("status")["counters"]["comparisons"]
    behind.start()
    wait_until(lambda: behind.space()["clock"] == writer.space()["clock"], "the catch-up")
    assert behind.ask("status")["counters"]["deltas_joined"] > 0
    assert relay.ask("status")["counters"]["comparisons"] == before
    fleet.agree()
