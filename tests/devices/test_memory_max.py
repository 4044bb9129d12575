"""A node refuses before it outgrows its memory. VmHWM is the kernel's record of its peak."""

import contextlib
import json
import random
import socket
from collections.abc import Iterator

import pytest
from ballast import ballast
from fleet import DURABLE, Fleet, Json, Member
from real_nodes import put, wait_until

BOUND = 64_000_000
QUICK = "exchange_interval_ms = 100\n"
SMALL = QUICK + 'memory_max = "64MB"'
EPHEMERAL = "durable = false"  # such a space cannot be evicted


def values(size: int, cells: int = 1) -> Iterator[Json]:
    """More than fits."""
    dice = random.Random(1)
    for number in range(BOUND // (cells * (size + 150))):
        value = {f"k{cell}": dice.randbytes(size // 2).hex() for cell in range(cells)}
        yield put(f"/half{number % 2}/{number}", value)


def fill(node: Member, ops: Iterator[Json]) -> None:
    for answer in node.write_each(ops):
        if answer["ok"]:
            continue
        if answer["error"]["code"] == "limit_exceeded":
            assert "memory_max of 64 MB" in answer["error"]["message"]
            return
        assert answer["error"]["code"] == "busy"
        node.sync()
    pytest.fail("nothing was refused")


@pytest.mark.parametrize(("size", "cells"), [(10, 50), (3000, 1)], ids=["small", "large"])
def test_a_full_node_hands_all_on_and_can_be_emptied(fleet: Fleet, size: int, cells: int) -> None:
    node = fleet.add("device", SMALL, space=EPHEMERAL)
    fill(node, values(size, cells))
    wait_until(lambda: "rejects all writes except removals" in node.log())
    cloud = fleet.add("cloud", QUICK, space=EPHEMERAL)
    wait_until(lambda: cloud.space()["hash"] == node.space()["hash"])
    assert node.memory("VmHWM") < BOUND
    node.write({"op": "remove", "path": "/half0"})
    wait_until(lambda: node.try_write(put("/new", 1))["ok"], "room")
    assert node.memory("VmHWM") < BOUND


@pytest.mark.parametrize(("size", "cells"), [(10, 50), (3000, 1)], ids=["small", "large"])
def test_a_durable_space_takes_more_than_fits(fleet: Fleet, size: int, cells: int) -> None:
    node = fleet.add("device", SMALL, space='history = "full"')
    for op, answer in zip(values(size, cells), node.write_each(values(size, cells)), strict=True):
        if not answer["ok"]:
            # A flood can fill the buffers for a moment.
            assert answer["error"]["code"] in ("busy", "limit_exceeded")
            wait_until(lambda op=op: node.try_write(op)["ok"], "room")
    fleet.add("cloud", QUICK)
    fleet.agree()
    assert node.memory("VmHWM") < BOUND
    state = node.space()["hash"]
    node.kill()
    node.start()
    assert node.space()["hash"] == state
    assert node.memory("VmHWM") < BOUND


def test_one_log_that_grows_leaves_room_for_its_checkpoints(fleet: Fleet) -> None:
    node = fleet.add("device", SMALL)
    entry = {"op": "push", "path": "/log:readings", "value": "x" * 50_000}
    for _ in range(400):
        node.write(entry, wait=DURABLE)
    assert node.memory("VmHWM") < BOUND
    node.write({"op": "delete", "path": "/readings"})
    wait_until(lambda: node.try_write(entry)["ok"], "room")


def test_every_kind_of_removal_is_taken_without_room(fleet: Fleet) -> None:
    node = fleet.add("device")
    node.write(
        put("/", {"list": [1, 2, 3], "map": {"a": 1}, "value": 1, "secret": 1, "brief": 1}),
        {"op": "add", "path": "/n"},
        {"op": "include", "path": "/remove_wins_set:set", "value": 1},
        {"op": "create_node", "path": "/tree", "name": "top"},
        {"op": "splice", "path": "/text", "text": "abc"},
    )
    node.stop()
    node.configure(SMALL + '\n[[spaces]]\nname = "s"')
    with ballast():
        node.start()
    assert "remove data on this node, or raise memory_max" in wait_until(node.health)
    wait_until(lambda: node.try_write(put("/more", 1))["error"]["code"] != "busy", "a checkpoint")
    before = node.space()["hash"]
    mixed = node.try_write({"op": "remove", "path": "/map"}, put("/more", 1))
    assert mixed["error"]["code"] == "limit_exceeded" and node.space()["hash"] == before
    assert not node.try_write(put("/more", 1), defaults=True)["ok"]
    node.write(
        {"op": "remove", "path": "/map"},
        {"op": "delete", "path": "/value"},
        {"op": "pop", "path": "/list"},
        {"op": "reset", "path": "/n"},
        {"op": "exclude", "path": "/remove_wins_set:set", "value": 1},
        {"op": "remove_node", "path": "/tree", "name": "top"},
        {"op": "splice", "path": "/text", "index": 0, "count": 1},
        {"op": "expire", "path": "/brief", "in_ms": 3_600_000},
        once={"client": "k", "number": 1},
    )
    node.ask("erase", space="s", path="/secret")
    assert node.try_write(put("/more", 1))["error"]["code"] == "limit_exceeded"


@pytest.mark.parametrize("comes_late", [False, True], ids=["events", "state"])
def test_what_does_not_fit_stays_at_the_peer(fleet: Fleet, comes_late: bool) -> None:
    cloud = fleet.add("cloud", QUICK, space=EPHEMERAL)
    node = fleet.add("device", SMALL, space=EPHEMERAL)
    node.write(put("/own", 1), wait={"peers": 1})
    if comes_late:
        node.stop()
    for number in range(250):  # next to nothing once it is packed
        cloud.write(put(f"/bulk/{number}", "x" * 200_000))
    if comes_late:
        node.start()
    wait_until(lambda: "memory_max" in node.health())
    assert node.memory("VmHWM") < BOUND
    node.write({"op": "delete", "path": "/own"}, wait={"peers": 1})
    node.stop()
    node.config_file.write_text(node.config_file.read_text().replace("64MB", "1GiB"))
    node.start()
    fleet.agree()


def test_a_request_that_would_not_fit_is_not_read(fleet: Fleet) -> None:
    node = fleet.add("device", SMALL)
    request = {"command": "apply", "space": "s", "ops": [put("/a", [{}] * 1_000_000)]}
    with socket.socket(socket.AF_UNIX) as door:
        door.connect(str(node.socket))
        with contextlib.suppress(ConnectionError):
            door.sendall(json.dumps(request).encode() + b"\n")
        assert b"too large for a memory_max of 64 MB" in door.recv(1000)
    assert node.get() == {}
