"""Upgrades a fleet from the last release under load, as docs/how-to/upgrading.md describes.

It builds that release, so CI does not run it: scripts/test-python tests/upgrade/under_load.py
"""

import itertools
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from types import SimpleNamespace

import pytest
from hubs import SHOPS, Chain, agree, error_of, output_of
from real_nodes import PROGRAM, wait_until
from upgrade.releases import COMMITS, program_of
from upgrade.writes import op

MEMBERS = ["member-1", "member-2", "member-3"]
HUBS = ["hub-1", "hub-2"]
SHOP_NAMES = [f"shop-{number}" for number in range(1, 5)]
REMOVE_DEAD_AFTER = 10  # seconds

pytestmark = pytest.mark.timeout(3600)  # includes the build


class Writer:
    """Appends 0, 1, 2, ... to its own log and counts them, whether or not its node is up."""

    def __init__(self, node, space):
        self.node, self.space = node, space
        self.acknowledged = []

    def run(self, end):
        for number in itertools.count():
            if end.wait(0.05):
                return
            push = op("push", f"/{self.node.name}/log:ledger", value=number)
            ops = [push, op("add", f"/{self.node.name}/count")]
            with suppress(OSError):  # the outcome is unknown
                reply = self.node.answer("apply", space=self.space, ops=ops, wait={"durable": True})
                if reply["ok"]:
                    self.acknowledged.append(number)

    def stored_on(self, node):
        return node.get(self.space, f"/{self.node.name}") or {"ledger": [], "count": 0}

    def wait_until_on(self, node):
        last = self.acknowledged[-1]
        wait_until(lambda: last in self.stored_on(node)["ledger"], f"a write on {node.name}")


def wait_for_writes(writers):
    for writer, goal in [(writer, len(writer.acknowledged) + 5) for writer in writers]:
        wait_until(
            lambda w=writer, g=goal: len(w.acknowledged) >= g, f"{writer.node.name}'s writes"
        )


def run_old(program, *arguments):
    return subprocess.check_output([program, *map(str, arguments)], text=True).strip()


def start_members(chain, program):
    names = MEMBERS + HUBS
    keys = chain.keys(*names)
    endpoints = {name: chain.address() for name in names}
    members = []
    for name in names:
        peers = "".join(f'{one.name} = "{endpoints[one.name]}"\n' for one in members)
        member = chain.host(
            name,
            f'listen = "{endpoints[name]}"\nkey_file = "{chain.folder / name}.key"\n'
            f"[overlay]\nremove_dead_after_ms = {REMOVE_DEAD_AFTER * 1000}\n[peers]\n{peers}{keys}"
            '[[spaces]]\nname = "catalogue"\nhistory = "full"\n[[carry]]\nspaces = "shop-*"\n'
            + (SHOPS if name in HUBS else ""),
        )
        member.program = program
        members.append(member.start())
    wait_until(lambda: all(one.members() == set(names) for one in members), "the members to meet")
    return members


def start_device(chain, program, hub, name):
    device = chain.host(name)
    device.config_file.unlink()
    token = run_old(program, "devices", "invite", name, "--config", hub.config_file)
    run_old(
        program, "enrol", token, "--config", device.config_file, "--directory", device.directory
    )
    device.edit_config(top=chain.timers)
    device.program = program
    device.start()
    wait_until(lambda: device.spaces() == {"catalogue", name}, f"the spaces of {name}")
    return device


def upgrade(*nodes, killed=()):
    for node in nodes:
        backup = node.config_file.with_suffix(".backup")
        run_old(node.program, "backup", "--config", node.config_file, backup)
        output_of(node.run("node", "--check"))
    with ThreadPoolExecutor() as pool:
        list(pool.map(lambda node: node.kill() if node in killed else node.stop(), nodes))
        for node in nodes:
            node.program = PROGRAM
        list(pool.map(lambda node: node.start(), nodes))


def move_the_fleet(members, devices, writers):
    """Returns what the upgraded members showed while the old hub ran."""
    *upgraded, new_hub, old_hub = members
    upgraded.append(new_hub)
    wait_for_writes(writers.values())
    assert "busy" in error_of(old_hub.run("node"))  # the new program leaves an open store alone

    upgrade(*upgraded, killed=[upgraded[0]])
    began = time.monotonic()
    wait_for_writes(writers.values())
    unsent = writers[old_hub].acknowledged[-1]
    for node in upgraded:
        writers[node].wait_until_on(new_hub)
    for device in devices:
        writers[device].wait_until_on(old_hub)

    *moving, late = devices
    for device in moving:
        upgrade(device, killed=moving[:1])
        wait_for_writes(writers.values())
        writers[device].wait_until_on(new_hub)
        writers[new_hub].wait_until_on(device)
    time.sleep(max(0, began + 3 * REMOVE_DEAD_AFTER - time.monotonic()))
    seen = [
        SimpleNamespace(
            log=node.log(),
            health=node.health(),
            members=node.members(),
            has_old_write=unsent in writers[old_hub].stored_on(node)["ledger"],
        )
        for node in upgraded
    ]

    upgrade(old_hub)
    wait_for_writes(writers.values())  # the last device now has no hub
    upgrade(late, killed=[late])
    wait_for_writes(writers.values())
    return seen


@pytest.fixture(scope="module")
def run(tmp_path_factory):
    program = program_of(list(COMMITS)[-1])
    with Chain(tmp_path_factory.mktemp("fleet")) as chain:
        chain.timers = "exchange_interval_ms = 200\npeer_timeout_ms = 3000\n"
        members = start_members(chain, program)
        devices = [
            start_device(chain, program, members[-1 - number % 2], name)
            for number, name in enumerate(SHOP_NAMES)
        ]
        writers = {node: Writer(node, "catalogue") for node in members}
        writers |= {node: Writer(node, node.name) for node in devices}
        end = threading.Event()
        with ThreadPoolExecutor(len(writers)) as pool:
            loads = [pool.submit(writer.run, end) for writer in writers.values()]
            try:
                seen = move_the_fleet(members, devices, writers)
            finally:
                end.set()
        for load in loads:
            load.result()
        yield SimpleNamespace(members=members, devices=devices, writers=writers, seen=seen)


def test_every_acknowledged_write_is_on_every_replica_once(run):
    for node, writer in run.writers.items():
        replicas = run.members + (run.devices if node in run.members else [node])
        agree(writer.space, *replicas)
        for replica in replicas:
            stored = writer.stored_on(replica)
            assert set(writer.acknowledged) <= set(stored["ledger"])
            assert stored["ledger"] == sorted(set(stored["ledger"]))
            assert stored["count"] == len(stored["ledger"])


def test_the_fleet_is_healthy_afterwards(run):
    for node in run.members + run.devices:
        wait_until(lambda n=node: n.ask("health")["healthy"], f"the health of {node.name}")
    for member in run.members:
        assert member.members() == {*MEMBERS, *HUBS}


def test_the_old_hub_is_refused_in_the_log_and_in_health(run):
    for seen in run.seen:
        assert not seen.has_old_write
        lines = seen.log.splitlines()
        assert any("hub-2" in line and "uses protocol version" in line for line in lines), seen.log
        lines = seen.health.splitlines()
        assert any("hub-2" in line and "protocol version" in line for line in lines), seen.health


def test_the_old_hub_stays_a_member(run):
    assert [seen.members for seen in run.seen] == [{*MEMBERS, *HUBS}] * len(run.seen)
