"""The address that a node advertises, in a private network with no way out."""

import subprocess

from pods import Pod, isolated
from real_nodes import wait_until


def ip(*commands):
    subprocess.run(["ip", "-batch", "-"], input="\n".join(commands), text=True, check=True)


def add_interface(name, *addresses, has_carrier=True):
    ip(
        f"link add {name} type veth peer name {name}-far",
        *(f"address add {address} dev {name}" for address in addresses),
        f"link set {name} up",
        f"link set {name}-far {'up' if has_carrier else 'down'}",
    )
    state = "state UP" if has_carrier else "NO-CARRIER"
    wait_until(lambda: state in subprocess.check_output(["ip", "link", "show", name], text=True))


def advertised(folder, listen):
    pod = Pod(folder, f"n{len(Pod.all)}", "127.0.0.1", LISTEN=listen).start()
    (member,) = pod.ask("members")["members"]
    pod.kill()
    return member["endpoint"]


@isolated
def test_a_routable_address_is_preferred(folder, dns):
    add_interface("docker0", "172.17.0.1/16", has_carrier=False)
    add_interface("eth0", "169.254.7.2/24")
    assert advertised(folder, "0.0.0.0:7000") == "tcp://169.254.7.2:7000"
    add_interface("eth1", "fd00::7/64 nodad")
    assert advertised(folder, "[::]:7000") == "tcp://[fd00::7]:7000"
    add_interface("eth2", "10.0.1.5/24")
    assert advertised(folder, "0.0.0.0:7000") == "tcp://10.0.1.5:7000"
    assert advertised(folder, "[::]:7000") == "tcp://10.0.1.5:7000"


@isolated
def test_an_interface_is_advertised_by_its_routable_address(folder, dns):
    add_interface("eth0", "169.254.7.2/24 scope link", "10.0.1.5/24")
    assert advertised(folder, "eth0:7000") == "tcp://10.0.1.5:7000"
