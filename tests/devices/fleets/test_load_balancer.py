"""Behind a TCP load balancer, an outage and a wrong key are each reported as what they are."""

import json

import pytest
from balancer import Balancer
from hubs import error_of, rejoin
from real_nodes import wait_until

WRONG_KEY = "does not have the public key"
ENOUGH_ATTEMPTS = 8

outages = pytest.mark.parametrize(
    "outage",
    [{}, {"resets": True}, {"delay": 0.2}, {"resets": True, "delay": 0.2}],
    ids=["closes", "resets", "closes late", "resets late"],
)


def member(chain, name, peer, keys, endpoint=""):
    """Starts a member that accepts `keys` from `peer`, and connects to it at `endpoint`."""
    chain.key(name)
    listen = chain.address()
    host = chain.host(
        name,
        f'listen = "{listen}"\nkey_file = "{chain.folder / name}.key"\n'
        f"keys.{peer} = {json.dumps([chain.key(key) for key in keys])}\n"
        + (f'peers.{peer} = "{endpoint}"\n' if endpoint else "")
        + '[[spaces]]\nname = "s"\n',
    )
    host.endpoint = listen
    return host.start()


def expect_only_an_outage(host, balancer):
    balancer.wait_for_drops(ENOUGH_ATTEMPTS)
    host.wait_for_health("no peer is reachable")
    assert "key" not in host.health() and "wrong_key" not in host.log()


@outages
def test_a_device_reports_an_outage(chain, outage):
    hub = chain.hub()
    shop = chain.device(hub, "shop-1")
    hub.kill()
    with Balancer(hub.endpoint, **outage) as balancer:
        shop.put("shop-1", "/sale", 1)
        expect_only_an_outage(shop, balancer)


@outages
def test_a_member_reports_an_outage_and_recovers(chain, outage):
    with Balancer(chain.address(), **outage) as balancer:
        a = member(chain, "a", "b", ["b"], balancer.endpoint)
        expect_only_an_outage(a, balancer)
        b = member(chain, "b", "a", ["a"])
        balancer.backend = b.endpoint
        a.put("s", "/x", 1)
        b.wait_for("s", "/x", 1)
        assert "wrong_key" not in a.log()


def test_the_end_of_an_outage_during_a_key_rotation_blames_no_key(chain):
    b = member(chain, "b", "a", ["a"])
    with Balancer(chain.address()) as balancer:
        a = member(chain, "a", "b", ["b", "next-b"], balancer.endpoint)
        balancer.wait_for_drops(ENOUGH_ATTEMPTS)
        balancer.backend = b.endpoint
        a.put("s", "/x", 1)
        b.wait_for("s", "/x", 1)
        assert "wrong_key" not in a.log()


@pytest.mark.parametrize(
    ("keys_of_b", "keys_of_a", "message"),
    [
        (["other"], ["a"], WRONG_KEY),
        (["other", "another"], ["a"], WRONG_KEY),
        (["b"], ["other"], "rejects this node's public key"),
    ],
    ids=["one wrong key", "two wrong keys", "a refused key"],
)
def test_a_wrong_key_is_named_only_while_the_peer_is_up(chain, keys_of_b, keys_of_a, message):
    b = member(chain, "b", "a", keys_of_a)
    with Balancer(chain.address()) as balancer:
        balancer.backend = b.endpoint
        a = member(chain, "a", "b", keys_of_b, balancer.endpoint)
        a.wait_for_health(message)
        balancer.backend = None
        wait_until(lambda: "key" not in a.health(), "the report of an outage")
        balancer.backend = b.endpoint
        a.wait_for_health(message)
    assert "without keys" not in b.log()


def enrol(chain, token, timeout):
    return error_of(rejoin("enrol", token, "-c", chain.folder / "shop.toml", "--timeout", timeout))


@outages
def test_enrolment_reports_an_outage(chain, outage):
    hub = chain.hub()
    token = hub.invite("shop-1")
    hub.kill()
    with Balancer(hub.endpoint, **outage) as balancer:
        while balancer.dropped < ENOUGH_ATTEMPTS:
            assert "did not answer" in enrol(chain, token, "2s")


def test_enrolment_names_a_hub_with_another_key(chain):
    hub = chain.hub()
    token = hub.invite("shop-1")
    hub.kill()
    with Balancer(hub.endpoint) as balancer:
        balancer.backend = member(chain, "stranger", "a", ["a"]).endpoint
        wait_until(lambda: "does not have the key of the hub" in enrol(chain, token, "2s"))
