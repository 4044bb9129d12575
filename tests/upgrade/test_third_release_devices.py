"""Hubs and devices of release 0.2.0 and of this build in one fleet."""

import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from hubs import Chain, agree, output_of
from real_nodes import PROGRAM, wait_until


class ReleasedChain(Chain):
    """Its nodes start with `program`."""

    program = PROGRAM

    def host(self, name, config=""):
        host = super().host(name, config)
        host.program = self.program
        return host

    def enrol_with(self, token, name):
        device = self.host(name)
        device.config_file.unlink()
        flags = ["--config", device.config_file, "--directory", device.directory]
        subprocess.run([self.program, "enrol", token, *flags], check=True)
        device.edit_config(top=self.timers)
        return device.start()


@pytest.fixture
def chain(tmp_path_factory, third_release):
    with ReleasedChain(tmp_path_factory.mktemp("chain")) as nodes:
        nodes.program = third_release
        yield nodes


def restart_as(host, program):
    host.stop()
    host.program = program
    host.start()


def test_a_hub_and_its_device_are_upgraded_and_go_back_in_turn(chain, third_release):
    hub = chain.hub()
    device = chain.enrol_with(hub.invite("shop-1"), "shop-1")
    wait_until(lambda: device.spaces() == {"catalogue", "shop-1"}, "the device's spaces")
    hub.ask("open", space="private")
    steps = [(hub, PROGRAM), (device, PROGRAM), (hub, third_release), (device, third_release)]
    for number, (host, program) in enumerate(steps):
        device.put("shop-1", f"/before/{number}", 1)
        restart_as(host, program)
        hub.put("catalogue", "/step", number)
        device.wait_for("catalogue", "/step", number)
        device.put("shop-1", "/brief", {str(key): key for key in range(100)})
        hub.wait_for("shop-1", "/brief/99", 99)
        device.write("shop-1", {"op": "expire", "path": "/brief", "in_ms": 1})
        wait_until(lambda: hub.space("shop-1")["cells"] < 50, "the deletion of expired data")
        agree("shop-1", hub, device)
        hub.wait_for_state("shop-1", "synced")
        assert hub.members() == {"hub"} and device.spaces() == {"catalogue", "shop-1"}
    assert hub.get("shop-1") == {"before": dict.fromkeys("0123", 1)}


class Writer:
    """Writes durably to one space of a host, except while another thread holds `pause`."""

    def __init__(self, host, space, pool, end):
        self.host, self.space = host, space
        self.pause = threading.Lock()
        self.count = 0
        self.work = pool.submit(self.write, end)

    def write(self, end):
        while not end.wait(0.01):
            with self.pause:
                push = {"op": "push", "path": f"/log:{self.host.name}", "value": self.count}
                self.host.write(self.space, push)
                self.count += 1


def wait_for_writes(writers):
    for writer, goal in [(writer, writer.count + 5) for writer in writers]:
        wait_until(lambda w=writer, goal=goal: w.count >= goal or w.work.done(), "writes")


def test_a_fleet_is_upgraded_under_load_and_loses_nothing(chain):
    hubs = chain.hubs("hub-1", "hub-2")
    devices = [chain.enrol_with(hubs[n % 2].invite(f"shop-{n}"), f"shop-{n}") for n in (1, 2, 3)]
    wait_until(lambda: all(one.spaces() == {"catalogue", one.name} for one in devices), "spaces")
    end = threading.Event()
    with ThreadPoolExecutor(len(hubs + devices)) as pool:
        writers = [Writer(hub, "catalogue", pool, end) for hub in hubs]
        writers += [Writer(device, device.name, pool, end) for device in devices]
        try:
            for index in 2, 0, 3, 1, 4:  # devices before, between and after the hubs
                writer = writers[index]
                wait_for_writes(writers)
                with writer.pause:
                    writer.host.kill() if index < 3 else writer.host.stop()
                    wait_for_writes(other for other in writers if other is not writer)
                    writer.host.program = PROGRAM
                    writer.host.start()
            wait_for_writes(writers)
        finally:
            end.set()
    for writer in writers:
        writer.work.result()
        readers = hubs + (devices if writer.host in hubs else [writer.host])
        for host in readers:
            host.wait_for(writer.space, f"/log:{writer.host.name}", list(range(writer.count)))
        agree(writer.space, *readers)


@pytest.mark.parametrize("upgrade", [True, False], ids=["upgrade", "downgrade"])
def test_invitations_and_revocations_stay_valid(chain, third_release, upgrade):
    before, after = (third_release, PROGRAM) if upgrade else (PROGRAM, third_release)
    chain.program = before
    hub = chain.hub()
    revoked = chain.enrol_with(hub.invite("shop-1"), "shop-1")
    hub.wait_for_state("shop-1", "synced")
    output_of(hub.run("devices", "revoke", "shop-1"))
    token = hub.invite("shop-2")

    restart_as(hub, after)
    assert hub.states() == {"shop-1": "revoked", "shop-2": "invited"}
    device = chain.enrol_with(token, "shop-2")
    hub.put("catalogue", "/price", 7)
    device.wait_for("catalogue", "/price", 7)
    assert revoked.get("catalogue", "/price") is None
