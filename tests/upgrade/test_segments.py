"""Long lists, large sets and many removals, beside release 0.2.0 and on the way to it and back."""

from fleet import DURABLE
from real_nodes import put, wait_until

WINDOW = 'history = "window"\nhistory_bytes = 1000000\n'


def grow(node, numbers):
    for number in numbers:
        values = [f"{number}.{n}".ljust(1000, "v") for n in range(100)]
        members = ({"op": "include", "path": "/set:set", "value": value} for value in values)
        erase = {"op": "erase", "path": "/list", "index": 0}
        node.write({"op": "push", "path": "/list", "values": values}, erase, *members, wait=DURABLE)


def test_an_old_peer_gets_a_copy(fleet, third_release):
    new = fleet.add("new", 'memory_max = "64MB"')
    grow(new, range(40))
    old = fleet.add("old", program=third_release)
    fleet.agree()
    assert old.ask("status")["counters"]["copies_adopted"] == 1
    grow(old, [40])
    fleet.agree()
    assert len(old.get("/list")) == 41 * 99
    new.check_understanding()


def test_the_store_and_its_history_are_converted_for_a_downgrade(fleet, third_release):
    node = fleet.add("node", space=WINDOW)
    grow(node, range(30))
    version = node.write(put("/mark", 1), wait=DURABLE)["token"]
    past = node.get("/list")
    grow(node, [30])

    def read_past():
        return node.ask("at", space="s", version=version, path="/list")["json"]

    wait_until(lambda: node.ask("history", space="s", limit=1).get("begins_ms"), "a window")
    assert read_past() == past
    before = node.hashes()
    node.stop()
    assert "format 6" in node.refusal(program=third_release)
    assert node.run("--downgrade", "--store-format", "5").returncode == 0
    program = node.program
    node.start_as(third_release)
    assert node.hashes() == before and read_past() == past
    grow(node, [31])
    after = node.get("/list")
    node.stop()
    node.start_as(program)
    grow(node, [32])
    node.stop()
    node.start()
    assert node.get("/list")[:-100] == after[1:] and read_past() == past


def test_many_subtree_removals_survive_a_downgrade_and_a_copy(fleet, third_release):
    small = 'memory_max = "64MB"\nmembers = ["node", "away", "old"]'
    node, away = fleet.add("node", small), fleet.add("away", small, program=third_release)
    for first in range(0, 6000, 100):
        node.write(*(put(f"/sessions/{n}/text", "v" * 1000) for n in range(first, first + 100)))
    fleet.agree()
    away.stop()
    removals = [{"op": "remove", "path": f"/sessions/{n}"} for n in range(1000)]
    node.write(*removals, wait=DURABLE)
    old = fleet.add("old", small, program=third_release)
    wait_until(lambda: old.hashes() == node.hashes(), "the copy")
    assert old.ask("status")["counters"]["copies_adopted"] == 1
    old.stop()
    node.stop()
    assert "format 6" in node.refusal(program=third_release)
    assert node.run("--downgrade", "--store-format", "5").returncode == 0
    away.start()
    node.start_as(third_release)
    old.start()
    fleet.agree()
    assert min(map(int, away.get("/sessions"))) == 1000
