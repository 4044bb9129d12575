"""Nodes that a cluster refuses: removed members, and devices with ambiguous names."""

import signal

import pytest
from hubs import agree, back_up, error_of, lose_and_restore, output_of
from real_nodes import wait_until

TILLS = '[[devices]]\nnames = "till-{site}-*"\nread = ["catalogue"]\nwrite = ["shop-{site}"]\n'
ADMIT = "`rejoin members --admit c`"


def start_members(chain, links):
    """`b` dials `a`, and `c` dials both."""
    chain.key("cluster")
    members = []
    for name in "abc":
        endpoint = chain.address()
        peers = "".join(f'{other.name} = "{other.endpoint}"\n' for other in members)
        member = chain.host(
            name,
            f'listen = "{endpoint}"\nkey_file = "{chain.folder}/cluster.key"\n{links}'
            f'[peers]\n{peers}[[spaces]]\nname = "s"\n',
        )
        member.endpoint = endpoint
        members.append(member.start())
    wait_until(lambda: all(member.members() == set("abc") for member in members))
    return members


@pytest.mark.parametrize("links", ["", "[overlay]\n"], ids=["peers", "overlay"])
def test_a_removed_member_stays_out_until_it_is_admitted(chain, links):
    a, b, c = start_members(chain, links)
    assert ADMIT in output_of(a.run("members", "--remove", "c"))
    wait_until(lambda: b.members() == {"a", "b"})
    a.put("s", "/secret", 1)
    c.put("s", "/stray", 1)
    c.wait_for_health(ADMIT)
    assert c.run("health").returncode == 1

    # A restore empties the member list, and no other node is there to repeat the removal.
    backup = back_up(a)
    b.stop()
    c.stop()
    lose_and_restore(a, backup)
    c.start()
    for node in a, c:
        node.wait_for_health(ADMIT)
    assert c.get("s", "/secret") is a.get("s", "/stray") is None

    b.start()
    output_of(b.run("members", "--admit", "c"))
    agree("s", a, b, c)
    assert c.get("s") == {"secret": 1, "stray": 1}
    assert "refuses no member" in error_of(b.run("members", "--admit", "c"))


def test_devices_stop_trusting_a_removed_hub_whose_key_is_still_listed(chain):
    north, south = chain.hubs("north", "south")
    shop = chain.device(north, "shop-1")
    wait_until(lambda: "shop-1" in south.states())
    south.stop()
    output_of(north.run("members", "--remove", "south"))
    wait_until(lambda: "south" not in str(shop.ask("status")["hubs"]))


def test_an_ambiguous_name_cannot_be_invited(chain):
    hub = chain.hub(TILLS)
    refusal = error_of(hub.run("devices", "invite", "till-new-york-1"))
    assert '"new" or as "new-york"' in refusal
    assert "new-york" in error_of(
        hub.run("devices", "invite", "till-a-1", "--as", "till-new-york-1")
    )
    assert hub.invite("till-new-york-1", "--as", "till-newyork-1")


def test_an_ambiguous_name_in_the_keys_is_refused(chain):
    hub = chain.hub(TILLS, listed=("till-new-york-1",))
    till = chain.leaf(hub, "till-new-york-1", "shop-new")
    till.put("shop-new", "/sale", 1)
    for node in till, hub:
        node.wait_for_health("ambiguous name")
    assert hub.get("shop-new", "/sale") is None


def test_a_new_rule_cannot_make_two_sites_share_a_space(chain):
    hub = chain.hub(TILLS.replace("{site}-*", "{site}-1"))
    till = chain.device(hub, "till-new-york-1")
    token = hub.invite("till-new-delhi-1")
    hub.config_file.write_text(hub.config_file.read_text().replace("{site}-1", "{site}-*"))
    hub.process.send_signal(signal.SIGHUP)
    wait_until(lambda: "allows only one reading" in hub.log())

    hub.stop()
    hub.start()
    till.wait_for_health("ambiguous name")
    late = chain.host("late")
    late.config_file.unlink()
    assert "new-delhi" in error_of(late.run("enrol", token, "--directory", late.directory))
    output_of(hub.run("devices", "revoke", "till-new-york-1"))
