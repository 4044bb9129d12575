"""Dropping and deleting spaces of real nodes."""

import random
import subprocess
from concurrent.futures import ThreadPoolExecutor

from fleet import DURABLE, Fleet, Member
from real_nodes import PROGRAM, put, wait_until

QUICK = "exchange_interval_ms = 100"
FULL = 'history = "full"'


def rejoin_space(node: Member, *words: str) -> subprocess.CompletedProcess[str]:
    command = [PROGRAM, "space", *words, "--config", str(node.config_file)]
    return subprocess.run(command, capture_output=True, text=True, check=False)


def has_space(node: Member) -> bool:
    return any(space["name"] == "s" for space in node.ask("spaces")["spaces"])


def archived_chunks(node: Member) -> int:
    return node.sql("SELECT count(*) FROM chunks", "history.db")[0][0]


def test_a_deleted_space_leaves_every_member_with_its_history_and_disk_space(fleet: Fleet) -> None:
    hub, absent = (fleet.add(name, QUICK, space=FULL) for name in ("hub", "absent"))
    for number in range(60):
        hub.write(put(f"/i{number}", random.Random(number).randbytes(300_000).hex()), wait=DURABLE)
    fleet.agree()
    absent.stop()
    database = hub.directory / "rejoin.db"
    wait_until(lambda: database.stat().st_size > 5_000_000)

    assert "add --yes" in rejoin_space(hub, "delete", "s").stderr
    rejoin_space(hub, "delete", "s", "--yes").check_returncode()
    wait_until(lambda: database.stat().st_size < 200_000)
    hub.kill()
    absent.start()
    absent.write(put("/offline", 1), wait=DURABLE)
    hub.start()
    wait_until(lambda: not has_space(absent))
    for node in (hub, absent):
        assert "was deleted" in node.answer("open", space="s")["error"]["message"]
        node.stop()
        assert archived_chunks(node) == 0
        subprocess.run(
            [PROGRAM, "audit", "verify", node.directory], check=True, capture_output=True
        )
        assert not has_space(node.start())
    wait_until(lambda: "remove it from the configuration" in absent.log(), "the warning")
    assert hub.answer("delete_space", space="typo")["error"]["code"] == "not_found"


def test_a_copy_is_dropped_only_when_the_peer_has_all_of_it(fleet: Fleet) -> None:
    hub, edge = (fleet.add(name, QUICK, space=FULL) for name in ("hub", "edge"))
    fleet.meet()
    hub.ask("link", peer="edge", up=False)
    edge.write(put("/only_here", 1), wait=DURABLE)
    assert rejoin_space(edge, "drop", "s", "--peer", "hub", "--timeout", "0.3").returncode == 1
    edge.write(put("/after_refusal", 2))

    hub.ask("link", peer="edge", up=True)
    fleet.meet()
    rejoin_space(edge, "drop", "s", "--peer", "hub").check_returncode()
    assert hub.get() == {"only_here": 1, "after_refusal": 2}
    assert "restart the node" in edge.try_write(put("/late", 3))["error"]["message"]
    wait_until(lambda: not hub.space()["peers"][0]["carries"])

    edge.kill()
    edge.start()  # its configuration still names the space
    fleet.agree()
    assert edge.get() == hub.get()
    wait_until(lambda: len(edge.ask("history", space="s")["events"]) == 2)


def test_two_nodes_that_name_each_other_do_not_both_drop(fleet: Fleet) -> None:
    nodes = [fleet.add(name, QUICK) for name in "ab"]
    nodes[0].write(put("/kept", 1), wait={"peers": 1})
    fleet.agree()
    with ThreadPoolExecutor() as pool:
        drops = [
            pool.submit(node.answer, "drop_space", space="s", peer=peer.name, timeout_ms=1000)
            for node, peer in (nodes, nodes[::-1])
        ]
    assert not all(drop.result()["ok"] for drop in drops)
    assert next(filter(has_space, nodes)).get() == {"kept": 1}


def test_a_write_that_is_acknowledged_during_a_drop_reaches_the_peer(fleet: Fleet) -> None:
    keys = f"{QUICK}\npeer_timeout_ms = 60000"
    old, new, writer = (fleet.add(name, keys) for name in ("old", "new", "writer"))
    writer.write(put("/first", 1), wait={"peers": 2})
    fleet.agree()
    for node in old, writer:
        new.ask("link", peer=node.name, up=False)
    with ThreadPoolExecutor() as pool:
        drop = pool.submit(old.ask, "drop_space", space="s", peer="new", timeout_ms=30_000)
        # An empty transaction fails too while the space is being dropped.
        wait_until(lambda: not old.try_write()["ok"], "the drop to begin")
        receipt = writer.try_write(put("/second", 2), wait={"peers": 1}, timeout_ms=500)
        new.ask("link", peer="old", up=True)
        drop.result()
    assert not receipt["ok"] or new.get("/second") == 2


def test_the_only_history_is_dropped_only_on_request(fleet: Fleet) -> None:
    archive, plain = fleet.add("archive", QUICK, space=FULL), fleet.add("plain", QUICK)
    archive.write(put("/k", 1), wait={"peers": 1})
    refused = rejoin_space(archive, "drop", "s", "--peer", "plain", "--timeout", "0.5")
    assert "lacks events of this node's history" in refused.stderr
    assert len(archive.ask("history", space="s")["events"]) == 1
    rejoin_space(archive, "drop", "s", "--peer", "plain", "--discard").check_returncode()
    assert plain.get() == {"k": 1}


def test_a_drop_waits_for_the_peer_to_backfill_the_events_that_exist(fleet: Fleet) -> None:
    old = fleet.add("old", QUICK)
    old.write(put("/before_history", 1), wait=DURABLE)
    old.ask("open", space="s", history="full")
    new = fleet.add("new", QUICK)
    for value in range(3):
        old.write(put("/k", value), wait={"peers": 1})
    new.ask("open", space="s", history="full")
    old.ask("drop_space", space="s", peer="new")
    assert len(new.ask("history", space="s", path="/k")["events"]) == 3
