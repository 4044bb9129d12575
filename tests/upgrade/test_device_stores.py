"""The stores of a hub and of a device, with their system spaces, survive a downgrade."""

import json

from hubs import Chain, agree, output_of
from real_nodes import PROGRAM, wait_until
from releases import before_0_2_0


@before_0_2_0
def test_a_hub_and_its_device_go_back_and_return(tmp_path_factory, released, store_format):
    with Chain(tmp_path_factory.mktemp("chain")) as chain:
        hub = chain.hub()
        device = chain.device(hub, "shop-1")

        def write_and_agree(key):
            device.put("shop-1", f"/{key}", 1)
            hub.wait_for("shop-1", f"/{key}", 1)
            agree("shop-1", hub, device)

        def stop_both():
            device.stop()
            hub.stop()

        def start_both(program):
            for host in (hub, device):
                host.program = program
                host.start()

        write_and_agree("before")
        stop_both()
        for host in (hub, device):
            output_of(host.run("node", "--downgrade", "--store-format", store_format))

        # An earlier release has no device rules, and accepts only the keys in its config.
        with_rules = hub.config_file.read_text()
        listed = f"[keys]\nshop-1 = {json.dumps(chain.key('shop-1'))}\n"
        hub.config_file.write_text(with_rules.split("[[devices]]")[0].replace("[keys]\n", listed))
        start_both(released)
        write_and_agree("between")
        stop_both()

        hub.config_file.write_text(with_rules)
        start_both(PROGRAM)
        write_and_agree("after")
        hub.wait_for_state("shop-1", "synced")
        assert hub.get("shop-1") == {"before": 1, "between": 1, "after": 1}
        wait_until(lambda: hub.members() == {"hub"}, "the device to leave the member list")
