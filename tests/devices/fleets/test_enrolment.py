"""Tokens, revocation and replacement of devices."""

import socket
import subprocess
import time

import pytest
from hubs import agree, error_of, output_of, rejoin
from real_nodes import PROGRAM, wait_until


def enrol(chain, token, label, *flags):
    return rejoin("enrol", token, "--config", chain.folder / f"{label}.toml", *flags)


def test_a_token_enrols_one_key(chain):
    hub = chain.hub()
    token = hub.invite("shop-1")
    assert hub.states() == {"shop-1": "invited"}
    assert "enrolled as shop-1" in output_of(enrol(chain, token, "first"))
    assert "already used" in error_of(enrol(chain, token, "second"))
    assert not (chain.folder / "second.toml").exists()

    hub.kill()
    hub.start()
    assert "already used" in error_of(enrol(chain, token, "third"))
    # A device that was interrupted before it wrote its config still has its key.
    assert "already exists" in error_of(enrol(chain, token, "first"))
    (chain.folder / "first.toml").unlink()
    output_of(enrol(chain, token, "first"))


def test_an_expired_token_is_refused(chain):
    hub = chain.hub()
    token = hub.invite("shop-1", "--valid", "50ms")
    expired_at = time.time() + 0.05
    wait_until(lambda: time.time() > expired_at)
    assert "has expired" in error_of(enrol(chain, token, "late"))


def test_a_replaced_or_revoked_token_is_refused(chain):
    hub = chain.hub()
    first, second = hub.invite("shop-1"), hub.invite("shop-1")
    assert "ask for a new one" in error_of(enrol(chain, first, "a"))
    output_of(hub.run("devices", "revoke", "shop-1"))
    assert "ask for a new one" in error_of(enrol(chain, second, "b"))


def test_a_damaged_token_is_refused_and_a_wrapped_one_is_accepted(chain):
    hub = chain.hub()
    token = hub.invite("shop-1")
    changed = token[:60] + ("B" if token[60] == "A" else "A") + token[61:]
    for damaged in (token[:-3], token[5:], changed, token + "AAAA", "rje1_"):
        assert "not a complete enrolment token" in error_of(enrol(chain, damaged, "shop"))
    wrapped = f"\ufeff{token[:80]}\r\n{token[80:]}\n"
    output_of(rejoin("enrol", "-", "-c", chain.folder / "shop.toml", stdin=wrapped))


def test_a_token_stays_valid_while_the_hub_is_down(chain):
    hub = chain.hub()
    token = hub.invite("shop-1")
    hub.stop()
    assert "did not answer" in error_of(enrol(chain, token, "shop", "--timeout", "300ms"))
    hub.start()
    output_of(enrol(chain, token, "shop"))


def test_a_bad_site_address_does_not_use_up_the_token(chain):
    hub = chain.hub()
    refusal = enrol(chain, hub.invite("shop-1"), "shop", "--site-address", "127.0.0.1:70000")
    assert "not a valid endpoint" in error_of(refusal)
    assert hub.states() == {"shop-1": "invited"}


def test_a_hub_accepts_a_token_as_soon_as_it_listens(chain):
    hub = chain.hub()
    token = hub.invite("shop-1")
    hub.stop()
    slow_thread_starts = ["strace", "-D", "-o/dev/null", "-einject=clone,clone3:delay_enter=300ms"]
    hub.process = subprocess.Popen([*slow_thread_starts, PROGRAM, "node", "-c", hub.config_file])
    host, port = hub.endpoint.removeprefix("tcp://").split(":")

    def listens():
        with socket.socket() as probe:
            return probe.connect_ex((host, int(port))) == 0

    wait_until(listens)
    output_of(enrol(chain, token, "shop", "--timeout", "100s"))


def test_only_names_of_devices_can_be_invited_or_revoked(chain):
    hub = chain.hub()
    for name in ("office", "hub", "shop-*"):
        assert "no [[devices]] rule matches" in error_of(hub.run("devices", "invite", name))
    assert "no such device" in error_of(hub.run("devices", "revoke", "shop-9"))


@pytest.mark.parametrize("flags", [(), ("--metered",)], ids=["default", "metered"])
def test_a_revoked_device_reports_it(chain, flags):
    hub = chain.hub()
    shop = chain.device(hub, "shop-1", *flags)
    wait_until(lambda: shop.space("shop-1")["peers"][0]["idle"], "an idle link")
    output_of(hub.run("devices", "revoke", "shop-1"))
    shop.wait_for_health("key")
    assert shop.run("health").returncode == 1
    assert hub.health() == "healthy\n"


@pytest.mark.parametrize("listed", [(), ("shop-1",)], ids=["enrolled", "listed in [keys]"])
def test_revocation_on_one_hub_ends_the_connection_to_the_other(chain, listed):
    hubs = chain.hubs("north", "south", listed=listed)
    stolen = chain.leaf(hubs[0], "shop-1", "shop-1") if listed else chain.device(hubs[0], "shop-1")
    honest = chain.device(hubs[1], "shop-2")
    stolen.put("shop-1", "/before", 1)
    agree("shop-1", stolen, *hubs)
    wait_until(lambda: {hub.states().get("shop-1") for hub in hubs} == {"synced", "elsewhere"})
    other = next(hub for hub in hubs if hub.states()["shop-1"] == "elsewhere")

    output_of(other.run("devices", "revoke", "shop-1"))
    for hub in hubs:
        hub.wait_for_state("shop-1", "revoked")
    stolen.put("shop-1", "/after", 2)
    other.put("catalogue", "/price", 4)
    honest.wait_for("catalogue", "/price", 4)
    stolen.wait_for_health("no peer is reachable")

    for host in (*hubs, stolen):
        host.kill()
        host.start()
    stolen.wait_for_health("key")
    assert stolen.get("catalogue", "/price") is None
    assert [hub.get("shop-1") for hub in hubs] == [{"before": 1}] * 2


@pytest.mark.parametrize("is_revoked", [True, False], ids=["revoked", "not revoked"])
def test_a_replacement_gets_the_data_and_locks_out_the_old_key(chain, is_revoked):
    hub = chain.hub()
    old = chain.device(hub, "shop-1")
    old.put("shop-1", "/orders", ["espresso"])
    agree("shop-1", hub, old)
    if is_revoked:
        output_of(hub.run("devices", "revoke", "shop-1"))

    new = chain.device(hub, "shop-1", label="new")
    new.wait_for("shop-1", "/orders", ["espresso"])
    old.put("shop-1", "/forged", True)
    old.wait_for_health("key")
    new.write("shop-1", {"op": "push", "path": "/orders", "value": "tea"})
    hub.wait_for("shop-1", "/", {"orders": ["espresso", "tea"]})
    hub.wait_for_state("shop-1", "synced")
    assert hub.health() == new.health() == "healthy\n"
