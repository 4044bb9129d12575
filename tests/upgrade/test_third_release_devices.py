"""Hubs and devices of release 0.2.0 and of this build in one fleet."""

import subprocess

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
