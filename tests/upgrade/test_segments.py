"""Long lists and large sets, on the way to release 0.2.0 and back."""

from fleet import DURABLE
from real_nodes import put, wait_until

WINDOW = 'history = "window"\nhistory_bytes = 1000000\n'


def grow(node, numbers):
    for number in numbers:
        values = [f"{number}.{n}".ljust(1000, "v") for n in range(100)]
        members = ({"op": "include", "path": "/set:set", "value": value} for value in values)
        erase = {"op": "erase", "path": "/list", "index": 0}
        node.write({"op": "push", "path": "/list", "values": values}, erase, *members, wait=DURABLE)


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
