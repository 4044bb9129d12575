"""This build continues the fleets that each release set up."""

import pytest
from hubs import QUICK, Host, agree, output_of
from real_nodes import wait_until
from upgrade.samples import releases_with
from upgrade.writes import op

pytestmark = pytest.mark.parametrize("release", releases_with("fleet"))


def test_a_device_keeps_its_rule_and_lets_expired_data_go(unpack, release):
    nodes = unpack(release, "fleet").nodes
    hub, device = nodes["hub"].start(), nodes["shop-1"].start()
    device.put("shop-1", "/brief", {str(key): key for key in range(100)})
    hub.wait_for("shop-1", "/brief/99", 99)
    device.write("shop-1", op("expire", "/brief", in_ms=1))
    wait_until(lambda: hub.space("shop-1")["cells"] < 50, "the deletion of expired data")
    agree("shop-1", hub, device)
    hub.wait_for_state("shop-1", "synced")
    assert hub.members() == {"hub"} and device.spaces() == {"catalogue", "shop-1"}


def test_invitations_and_revocations_stay_valid(unpack, release):
    sample = unpack(release, "fleet")
    hub, revoked = sample.nodes["hub"].start(), sample.nodes["shop-2"].start()
    states = hub.states()
    assert (states["shop-2"], states["shop-3"]) == ("revoked", "invited")

    invited = Host(sample.folder, "shop-3")
    invited.config_file.unlink()
    token = sample.expected["invitation"]
    output_of(invited.run("enrol", token, "--directory", invited.directory))
    invited.edit_config(top=QUICK)
    with invited:
        invited.wait_for("catalogue", "/coffee", 4)
    assert revoked.get("catalogue") == {"tea": 3}
