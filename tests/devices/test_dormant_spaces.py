"""Dormant spaces on real nodes, alone and together with other features."""

import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

import many_spaces
import pytest
from fleet import DURABLE, Fleet
from real_nodes import PATIENCE, PROGRAM, put, wait_until

import rejoin

SLEEPY = many_spaces.DORMANCY + "exchange_interval_ms = 100\n"
CARRY = '[[carry]]\nspaces = "t*"\n'


@pytest.fixture
def fleet(tmp_path_factory):
    with Fleet(tmp_path_factory.mktemp("dormant")) as nodes:
        yield nodes


def pair(fleet, keys=""):
    nodes = [fleet.add(name, SLEEPY + keys, space=CARRY) for name in "ab"]
    fleet.meet()
    return nodes


def wait_for_dormancy(*nodes):
    for node in nodes:
        many_spaces.wait_for_dormancy(node)


def create(node, count, ops=None):
    for number in range(count):
        node.ask("open", space=f"t{number}")
        node.ask("apply", space=f"t{number}", ops=ops or [put("/n", number)])


@pytest.mark.parametrize("keys", ["", 'memory_max = "64MB"\nsync_every = "200ms"\n'])
def test_spaces_converge_through_kills(fleet, keys):
    a, b = pair(fleet, keys)
    create(a, 300)
    b.kill()
    for number in range(0, 300, 7):
        a.ask("apply", space=f"t{number}", ops=[put("/late", True)], wait=DURABLE)
    a.ask("apply", space="t299", ops=[put("/last", True)], wait=DURABLE)
    a.kill()
    a.start()
    b.start()
    wait_until(lambda: a.hashes() == b.hashes(), "equal states")
    assert len(b.hashes()) == 301
    assert b.ask("export", space="t294")["json"] == {"n": 294, "late": True}
    b.check_understanding()


def test_a_wait_and_a_watch_outlast_dormancy(fleet):
    a, b = pair(fleet)
    b.stop()
    token = a.write(put("/first", 1))["token"]
    wait_for_dormancy(a)
    with ThreadPoolExecutor() as pool, rejoin.connect(a.directory) as client:
        receipt = {"token": token, "wait": {"peers": 1}, "timeout_ms": 100_000}
        waiting = pool.submit(a.ask, "wait_receipt", space="s", **receipt)
        wait_until(lambda: not a.space()["dormant"], "the wait")
        b.start()
        waiting.result()
        wait_for_dormancy(a, b)
        with client.space("s").watch("second", timeout=PATIENCE) as changes:
            create(a, 20)  # they would displace it
            b.write(put("/second", 2))
            assert next(changes).value == 2
    wait_for_dormancy(a)


def test_entries_expire_in_a_dormant_space_after_a_restart(fleet):
    a, b = pair(fleet)
    at_ms = int(time.time() * 1000) + 3000
    a.write(put("/gone", 1), {"op": "expire", "path": "/gone", "at_ms": at_ms}, wait={"peers": 1})
    wait_for_dormancy(a, b)
    for node in a, b:
        node.stop()
        node.start()
    wait_until(lambda: a.space()["cells"] == b.space()["cells"] == 0, "the removal")


def test_the_first_write_after_a_restart_can_spend_rights(fleet):
    a, _ = pair(fleet)
    stock = "/bounded_counter:stock"
    create(a, 2, [{"op": "bound", "path": stock, "value": 0}])
    for space in "t0", "t1":
        a.ask("apply", space=space, ops=[{"op": "add", "path": stock, "amount": 5}])
    wait_for_dormancy(a)
    a.stop()
    a.start()
    for space in "t0", "t1":
        spend = {"space": space, "ops": [{"op": "add", "path": stock, "amount": -5}]}
        wait_until(lambda spend=spend: a.answer("apply", **spend)["ok"], "the rights")
        assert not a.answer("apply", **spend)["ok"]


def test_a_dormant_space_can_be_dropped_and_deleted(fleet):
    a, b = pair(fleet)
    create(a, 3)
    wait_until(lambda: a.hashes() == b.hashes(), "equal states")
    wait_for_dormancy(a, b)
    a.ask("drop_space", space="t0", peer="b")
    a.ask("delete_space", space="t1")
    wait_until(lambda: set(b.hashes()) == {"s", "t0", "t2"}, "the deletion")
    assert set(a.hashes()) == {"s", "t2"}


def test_a_restored_backup_has_the_dormant_spaces(fleet, tmp_path):
    a = fleet.add("a", SLEEPY)
    create(a, 20)
    wait_for_dormancy(a)
    before = a.hashes()
    config, file = ["--config", a.config_file], tmp_path / "backup"
    subprocess.run([PROGRAM, "backup", *config, file], check=True, timeout=PATIENCE)
    a.stop()
    a.directory.rename(tmp_path / "lost")
    subprocess.run([PROGRAM, "restore", *config, file], check=True, timeout=PATIENCE)
    a.start()
    assert a.hashes() == before
    a.ask("apply", space="t5", ops=[put("/more", 1)], wait=DURABLE)
    assert a.ask("export", space="t5")["json"] == {"n": 5, "more": 1}


def test_health_names_the_spaces_that_no_other_member_has_and_wakes_none(fleet):
    keys = SLEEPY + "acknowledge_within_ms = 300\n"
    a = fleet.add("a", keys)
    create(a, 40)
    a.ask("open", space="only-here")
    a.ask("apply", space="only-here", ops=[put("/n", 1)])
    wait_for_dormancy(a)
    assert a.health() == ""

    b = fleet.add("b", keys, space=CARRY)
    problem = "no other reachable member has a copy of these durable spaces: only-here;"
    wait_until(lambda: problem in a.health(), "the problem")
    a.stop()
    a.start()
    wait_until(lambda: problem in a.health(), "the problem after a restart")

    def is_reported_without_a_wake():
        before = a.ask("status")
        is_dormant = any(s["name"] == "only-here" and s.get("dormant") for s in before["spaces"])
        is_reported = problem in a.health()
        woken = a.ask("status")["counters"]["spaces_woken"] - before["counters"]["spaces_woken"]
        return is_dormant and is_reported and woken == 0

    wait_until(is_reported_without_a_wake, "a quiet moment")
    b.ask("open", space="only-here")
    wait_until(lambda: a.health() == "", "health")


def test_a_new_space_has_time_to_get_a_second_copy(fleet):
    a, _ = pair(fleet)
    a.ask("open", space="new")
    a.ask("apply", space="new", ops=[put("/n", 1)])

    def is_declined():
        space = next(one for one in a.ask("status")["spaces"] if one["name"] == "new")
        return not space["peers"][0]["carries"]

    wait_until(is_declined, "the peer's answer")
    assert a.health() == ""
