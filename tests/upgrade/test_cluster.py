"""Nodes of a release and of this build in one cluster."""

import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from fleet import Fleet, Member, of_every_type
from real_nodes import PROGRAM, put, wait_until
from releases import CURRENT_STORE_FORMAT, in_one_cluster

QUICK = "exchange_interval_ms = 200\npeer_timeout_ms = 60000\n"


class Client:
    """Writes at one node without end, each time until a peer has it on its disk."""

    def __init__(self, node: Member, pool: ThreadPoolExecutor, end: threading.Event) -> None:
        self.node = node
        self.restarts = 0  # odd during one
        self.acknowledged: list[int] = []
        self.longest_pause = 0.0
        self.work = pool.submit(self.write, end)

    def write(self, end: threading.Event) -> None:
        number, last, own = 0, time.monotonic(), f"/{self.node.name}"
        while not end.wait(0.01):
            number += 1
            restarts = self.restarts
            try:
                self.node.write(
                    {"op": "push", "path": f"{own}/log:numbers", "value": number},
                    {"op": "add", "path": "/writes"},
                    wait={"peers": 1},
                )
            except (OSError, AssertionError):
                if restarts == self.restarts and restarts % 2 == 0:
                    raise
                continue
            self.acknowledged.append(number)
            self.longest_pause = max(self.longest_pause, time.monotonic() - last)
            last = time.monotonic()


def go_on(clients: list[Client]) -> None:
    goals = [(client, len(client.acknowledged) + 5) for client in clients]
    wait_until(lambda: all(len(c.acknowledged) >= n or c.work.done() for c, n in goals), "writes")
    for client in clients:
        if client.work.done():
            client.work.result()


def note_what_was_for_its_former_process(node: Member) -> None:
    """Until a peer has met the process that went back, it may send what only the newer one knew.

    The release looks at the kind before the receiver. All peers have met it when this is called.
    """
    node.not_for_it = node.ask("status")["counters"]["messages_malformed"]
    life = node.log().rpartition(" is ready at ")[2]
    assert life.count("malformed message") == life.count("a body of unknown kind"), life


@in_one_cluster
@pytest.mark.parametrize("links", ["", "[overlay]"], ids=["peers", "overlay"])
def test_five_nodes_are_upgraded_under_load_and_go_back(
    fleet: Fleet, released: str, store_format: int, links: str
) -> None:
    nodes = [fleet.add(name, QUICK + links, released, 'history = "full"') for name in "abcde"]
    fleet.meet()
    end = threading.Event()
    with ThreadPoolExecutor(len(nodes)) as pool:
        clients = [Client(node, pool, end) for node in nodes]
        try:
            go_on(clients)
            for program in PROGRAM, released:
                for client in clients:
                    node = client.node
                    node.check_understanding()
                    client.restarts += 1
                    node.kill() if node.name == "c" else node.stop()
                    go_on([other for other in clients if other is not client])
                    if program == released and store_format != CURRENT_STORE_FORMAT:
                        node.run("--downgrade", f"--store-format={store_format}").check_returncode()
                    node.start_as(program)
                    client.restarts += 1
                    assert not node.ask("status")["set_aside_store"]
                    node.write(put("/restarted", node.name), wait={"peers": 4})
                    if program == released:
                        note_what_was_for_its_former_process(node)
                    go_on(clients)
                print("longest pauses, s:", [round(one.longest_pause, 2) for one in clients])
        finally:
            end.set()
    fleet.agree()
    state = nodes[0].get()
    for client in clients:
        client.work.result()
        numbers = state[client.node.name]["numbers"]
        assert numbers == sorted(set(numbers)) and set(numbers) >= set(client.acknowledged)
    assert state["writes"] == sum(len(state[node.name]["numbers"]) for node in nodes)


def test_the_first_release_is_refused_until_it_is_upgraded(fleet, first_release):
    old, new = fleet.add("old", QUICK, first_release), fleet.add("new", QUICK)
    old.write(put("/there", 1))
    new.write(put("/here", 2))
    wait_until(lambda: "an earlier release is running on old" in new.health("remarks"))
    wait_until(lambda: "too old to replicate with 'new'; upgrade it" in old.log())
    assert (old.get(), new.get()) == ({"there": 1}, {"here": 2})

    old.stop()
    old.start_as(PROGRAM)
    wait_until(lambda: old.get() == new.get() == {"there": 1, "here": 2})
    wait_until(lambda: not new.health("remarks"))


def test_both_sides_understand_what_the_second_release_added(fleet, second_release):
    old, new = fleet.add("old", QUICK, second_release), fleet.add("new", QUICK)
    fleet.meet()
    new.ask("link", peer="old", up=False)
    for node in old, new:
        at = f"/{node.name}"
        node.write(*of_every_type(node.name), once={"client": node.name, "number": 1})
        node.write(put(f"{at}/counter", 10), put(f"{at}/grid", [[1], []]), put(f"{at}/big", 2**70))
        node.write(put(f"{at}/brief", 1), {"op": "expire", "path": f"{at}/brief", "in_ms": 1})
    new.ask("link", peer="old", up=True)
    wait_until(lambda: old.get().keys() == new.get().keys() == {"old", "new", "sessions"})
    fleet.agree()
    state = new.get()
    assert state == old.get() and state["old"] == state["new"]
    assert state["old"]["counter"] == 10 and "brief" not in state["old"]
    assert new.write(put("/again", 1), once={"client": "old", "number": 1})["repeated"]


@in_one_cluster
def test_a_sync_window_is_no_silence_to_the_release(fleet: Fleet, released: str) -> None:
    old = fleet.add("old", QUICK, released)
    new = fleet.add("new", 'peer_timeout_ms = 500\nexchange_interval_ms = 50\nsync_every = "1h"')
    fleet.meet()

    def is_heard_within_a_window() -> bool:
        new.write({"op": "add", "path": "/n"})
        time.sleep(0.5)
        silent_ms = old.space()["peers"][0]["silent_ms"]
        return silent_ms < 250 and new.space()["clock"] != new.space()["durable_clock"]

    wait_until(is_heard_within_a_window)
    new.sync()
    fleet.agree()


@pytest.mark.parametrize("links", ["", "[overlay]"], ids=["peers", "overlay"])
def test_a_space_is_deleted_only_when_all_members_are_upgraded(
    fleet: Fleet, second_release: str, links: str
) -> None:
    old, new = fleet.add("old", QUICK + links, second_release), fleet.add("new", QUICK + links)
    new.write(put("/kept", 1), wait={"peers": 1})
    for command in ({"command": "delete_space"}, {"command": "drop_space", "peer": "old"}):
        refusal = new.answer(space="s", **command)["error"]
        assert refusal["code"] == "unsupported_version" and "'old'" in refusal["message"]
    fleet.agree()

    old.stop()
    old.start_as(PROGRAM)
    wait_until(lambda: new.answer("delete_space", space="s")["ok"], "the deletion")
    wait_until(lambda: not old.answer("token", space="s")["ok"], "the deletion on the peer")
