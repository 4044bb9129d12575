"""Nodes hold and exchange more state than fits into their memory."""

import json
import random
import sqlite3
import subprocess
from pathlib import Path
from typing import Any

from fleet import DURABLE, Fleet, Member
from real_nodes import PROGRAM, put, wait_until

BOUND = 64_000_000
SMALL = 'exchange_interval_ms = 100\nmemory_max = "64MB"'
ITEMS = 5000  # 100 MB


def text_of(number: int) -> str:
    return random.Random(number).randbytes(10_000).hex()


def load(node: Member, count: int = ITEMS) -> None:
    for first in range(0, count, 50):
        ops = (put(f"/items/i{n}", {"text": text_of(n)}) for n in range(first, first + 50))
        assert [answer for answer in node.write_each(ops) if not answer["ok"]] == []
        node.sync()


def check_items(node: Member) -> None:
    for number in random.Random(1).sample(range(ITEMS), 100):
        assert node.get(f"/items/i{number}/text") == text_of(number)
    assert node.memory("VmHWM") < BOUND


def store_of(node: Member) -> Path:
    return node.socket.parent / "rejoin.db"


def test_a_node_serves_more_than_its_memory_and_fills_a_peer_across_restarts(fleet: Fleet) -> None:
    sender = fleet.add("sender", SMALL)
    load(sender)
    check_items(sender)
    listed = sender.ask("children", space="s", path="/items", prefix="i49", after="i4997")
    assert [child["name"] for child in listed["children"]] == ["i4998", "i4999"]
    refusal = sender.answer("export", space="s", path="/items")["error"]
    assert refusal["code"] == "limit_exceeded" and "memory_max" in refusal["message"]

    sender.kill()
    receiver = fleet.add("receiver", SMALL)
    receiver.write(put("/own", 1), wait=DURABLE)
    sender.start()
    for restarted, stored in ((receiver, 10_000_000), (sender, 20_000_000)):
        wait_until(lambda stored=stored: store_of(receiver).stat().st_size > stored)
        assert receiver.get() == {"own": 1}
        assert restarted.memory("VmHWM") < BOUND
        restarted.kill()
        restarted.start()
        sender.write(put("/items/i0/seen", stored), wait=DURABLE)
    fleet.agree()
    assert receiver.counter("copies_adopted") == 1 and receiver.counter("copies_resumed") >= 1
    for node in (sender, receiver):
        assert node.get("/own") == 1 and node.get("/items/i0/seen") == 20_000_000
        check_items(node)


def test_expiry_times_take_no_memory_while_a_peer_is_down(fleet: Fleet) -> None:
    node, peer = fleet.add("node", SMALL), fleet.add("peer", SMALL)
    fleet.meet()
    peer.kill()
    for first in range(0, 60_000, 200):
        paths = [f"/cache/{n}" for n in range(first, first + 200)]
        expiries = ({"op": "expire", "path": path, "in_ms": 2000} for path in paths)
        node.write(*(put(path, "v" * 100) for path in paths), *expiries, wait=DURABLE)
    node.write(put("/kept", 1), wait=DURABLE)
    node.kill()
    node.start()
    peer.start()
    wait_until(lambda: node.space()["cells"] == peer.space()["cells"] == 1, "the removal")
    assert max(node.memory("VmHWM"), peer.memory("VmHWM")) < BOUND


def test_a_small_node_follows_a_removal_that_it_cannot_load(fleet: Fleet) -> None:
    cloud = fleet.add("cloud", "exchange_interval_ms = 100")
    load(cloud, 2500)
    device = fleet.add("device", SMALL)
    fleet.agree()
    refusal = device.try_write({"op": "remove", "path": "/items"})["error"]
    assert refusal["code"] == "limit_exceeded"
    cloud.write({"op": "remove", "path": "/items"}, put("/left", 1))
    fleet.agree()
    assert device.get() == {"left": 1} and device.memory("VmHWM") < BOUND


def test_a_small_node_removes_more_than_it_can_load_in_steps(fleet: Fleet) -> None:
    device = fleet.add("device", SMALL)
    load(device, 2500)
    peer = fleet.add("peer", SMALL)
    device.write(put("/left", 1))
    fleet.agree()
    assert store_of(device).stat().st_size > 20_000_000
    for reserved in ("/", "/rejoin.erasures", "/map:rejoin.expiry/at"):
        refusal = device.answer("remove_in_steps", space="s", path=reserved)["error"]
        assert refusal["code"] == "invalid_argument"
    remove = [PROGRAM, "remove", "--in-steps", "--config", device.config_file, "/items"]
    subprocess.run(remove, check=True)
    fleet.agree()
    assert peer.counter("loads_awaited") > 0 and peer.counter("copies_adopted") == 1
    for node in (device, peer):
        assert node.get() == {"left": 1} and node.memory("VmHWM") < BOUND


def test_inspect_verifies_a_store_in_less_memory_than_its_content(fleet: Fleet) -> None:
    node = fleet.add("device", SMALL)
    load(node)
    state_hash = node.space()["hash"]
    node.stop()

    def inspect(*flags: str) -> Any:
        command = ["prlimit", f"--data={BOUND}", PROGRAM, "inspect", node.directory, *flags]
        return json.loads(subprocess.run(command, check=True, capture_output=True).stdout)

    (space,) = inspect("--json")["spaces"]
    assert space["hash"] == state_hash and space["stored_cells"] >= ITEMS
    assert inspect("--export", "s:/items/i77") == {"text": text_of(77)}


def test_a_damaged_block_fails_only_its_reads_until_a_peer_repairs_it(fleet: Fleet) -> None:
    peer = fleet.add("peer", SMALL)
    node = fleet.add("device", SMALL)
    load(node, 1000)
    fleet.agree()
    peer.stop()
    node.stop()
    database = sqlite3.connect(store_of(node))
    with database:
        database.execute("DELETE FROM blocks WHERE instr(first, CAST('i500' AS BLOB))")
    database.close()
    node.start()
    error = node.answer("export", space="s", path="/items/i500")["error"]
    assert error["code"] == "corrupt" and "is missing" in error["message"]
    assert node.try_write(put("/items/i500/text", ""))["error"]["code"] == "corrupt"
    assert node.get("/items/i700/text") == text_of(700)
    node.write(put("/items/i700/text", ""), wait=DURABLE)

    peer.start()
    fleet.meet()
    repair = [PROGRAM, "space", "repair", "s", "--peer", "peer", "--config", node.config_file]
    subprocess.run(repair, check=True, capture_output=True)
    assert node.get("/items/i500/text") == text_of(500) and node.get("/items/i700/text") == ""
    fleet.agree()
    node.stop()
    subprocess.run([PROGRAM, "inspect", node.directory], check=True, capture_output=True)


def test_a_large_map_is_counted_and_sliced_without_listing_it(fleet: Fleet) -> None:
    node = fleet.add("node", SMALL)
    names = [f"{n:05}" + "x" * 1000 for n in range(50_000)]
    for first in range(0, len(names), 100):
        node.write(*(put(f"/m/{name}", 1) for name in names[first : first + 100]), wait=DURABLE)
    node.write({"op": "add", "path": f"/m/counter:{names[4095]}"})  # the last name of a page

    def read(kind: str, **query: Any) -> Any:
        paths = [{"path": "/m", "as": kind, **query}]
        return node.ask("read", space="s", paths=paths)["results"][0]["value"]

    assert read("size") == len(names)
    assert read("size", after=names[9], before=names[9000], to=-10) == 8980
    for first, end in [(4094, 4098), (-3, -1), (49_997, -1), (-3, 49_999), (7, 2)]:
        assert read("names", **{"from": first, "to": end}) == names[first:end]
    assert node.memory("VmHWM") < BOUND
