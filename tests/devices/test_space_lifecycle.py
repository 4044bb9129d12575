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
