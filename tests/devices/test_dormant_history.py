"""The history of dormant spaces, on real nodes."""

import json
import resource
import shutil
import subprocess
from collections.abc import Iterable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from real_nodes import PROGRAM, Node, put, wait_until

SLEEPY = "dormant_after_ms = 100\nawake_spaces_max = 1\nexchange_interval_ms = 100\n"
CARRY = '[[carry]]\nspaces = "t*"\nhistory = "full"\n'
NAMES = [f"t{number}" for number in range(5)]


def count(node: Node, what: str) -> int:
    return node.ask("status")["counters"][f"spaces_{what}"]


def wait_until_dormant(node: Node, spaces: int) -> None:
    """`spaces` were created, or awake at the start."""

    def dormant() -> int:
        counters = node.ask("status")["counters"]
        return counters["spaces_suspended"] - counters["spaces_woken"]

    wait_until(lambda: dormant() == spaces, "dormancy")


def write(node: Node, space: str, value: object) -> None:
    node.ask("apply", space=space, ops=[put("/k", value)], wait={"durable": True})


def create(node: Node, names: Iterable[str], history: str = "full") -> None:
    for name in names:
        node.ask("open", space=name, history=history)
        for step in range(3):
            write(node, name, f"{name} step {step}")


def events(node: Node, space: str) -> int:
    return len(node.ask("history", space=space, path="/k")["events"])


def rejoin(*words: object) -> str:
    done = subprocess.run([PROGRAM, *map(str, words)], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    return done.stdout


def test_history_goes_on_across_dormancy_and_restarts(tmp_path: Path) -> None:
    with Node(tmp_path, "a", SLEEPY) as node:
        create(node, NAMES)
        wait_until_dormant(node, len(NAMES))
        for name in NAMES:
            write(node, name, "fourth")
        node.kill()
        node.start()
        for name in NAMES:
            assert events(node, name) == 4
            node.ask("undo", space=name, wait={"durable": True})
            assert node.ask("export", space=name, path="/k")["json"] == f"{name} step 2"
        node.stop()
    lines = [f"space {name}: 5 events; all hash chains are intact" for name in NAMES]
    assert rejoin("audit", "verify", node.directory).splitlines() == lines
    heads = rejoin("audit", "heads", node.directory)
    assert list(json.loads(heads)) == NAMES
    assert heads == json.dumps(json.loads(heads), indent=2) + "\n"


def test_a_feed_misses_nothing_while_its_space_sleeps(tmp_path: Path) -> None:
    with Node(tmp_path, "a", SLEEPY) as node, ThreadPoolExecutor() as pool:
        create(node, ["t"])
        cursor = ""
        for expected in (3, 1, 1):
            wait_until_dormant(node, 1)
            feed = node.ask("feed", space="t", cursor=cursor)
            assert len(feed["steps"]) == expected
            cursor = feed["cursor"]
            write(node, "t", cursor)
        cursor = node.ask("feed", space="t", cursor=cursor)["cursor"]
        waiting = pool.submit(node.ask, "feed", space="t", cursor=cursor, timeout_ms=60_000)
        for name in NAMES:  # several rounds of dormancy pass
            before = count(node, "suspended")
            create(node, [name])
            wait_until(lambda before=before: count(node, "suspended") > before)
        assert not waiting.done()
        write(node, "t", "last")
        assert len(waiting.result()["steps"]) == 1


def test_a_dormant_space_asks_again_for_events_that_no_peer_had(tmp_path: Path) -> None:
    plain = SLEEPY + '[[carry]]\nspaces = "t*"\n'
    a, b, c = (Node(tmp_path, *one) for one in [("a", SLEEPY), ("b", plain), ("c", SLEEPY + CARRY)])
    names = [f"t{number}" for number in range(80)]  # more than may ask at once
    with a, b, c:
        create(a, names)
        b.dial(a)
        wait_until(lambda: b.hashes() == a.hashes(), "replication")
        a.stop()
        wait_until_dormant(b, len(names))
        b.stop()  # it forgets the events
        c.dial(b.start())
        wait_until(lambda: c.hashes() == b.hashes(), "replication")
        wait_until_dormant(c, len(names))
        c.stop()

        def unfilled() -> int:
            return rejoin("audit", "verify", c.directory).count("without their events")

        def is_filled() -> bool:
            """No client uses the spaces, so only their deadlines wake them."""
            spaces = unfilled()
            c.start().dial(a)
            wait_until(lambda: count(c, "suspended") >= spaces, "the deadlines")
            c.stop()
            return unfilled() == 0

        assert unfilled() == len(names)
        a.start()
        wait_until(is_filled, "the backfill")
        a.stop()
    assert rejoin("audit", "verify", c.directory, "--against", a.directory)


@pytest.mark.parametrize("is_killed", [False, True], ids=["running", "killed"])
@pytest.mark.parametrize("has_archive", [False, True], ids=["first", "further"])
def test_a_space_that_is_opened_on_a_full_disk_gets_its_history(
    tmp_path: Path, has_archive: bool, is_killed: bool
) -> None:
    window = '[[carry]]\nspaces = "w"\nhistory = "window"\nhistory_days = 30\n'
    with Node(tmp_path, "a", SLEEPY) as a, Node(tmp_path, "b", SLEEPY + CARRY + window) as b:
        b.dial(a)
        create(a, ["other"], "none")
        create(b, ["other"], "full" if has_archive else "none")
        wait_until(lambda: a.hashes() == b.hashes(), "the link")
        write(b, "other", "all earlier writes are durable too")
        limits = resource.prlimit(b.pid, resource.RLIMIT_FSIZE)
        resource.prlimit(b.pid, resource.RLIMIT_FSIZE, (1, limits[1]))
        create(a, [*NAMES, "w"])
        wait_until(lambda: a.hashes().keys() == b.hashes().keys(), "the spaces")
        wait_until(lambda: not b.ask("health")["healthy"], "the disk error")
        assert not b.answer("open", space="t0", history="full")["ok"]
        if is_killed:
            b.kill()
            b.start().dial(a)
        else:
            resource.prlimit(b.pid, resource.RLIMIT_FSIZE, limits)

        def has_all_events() -> bool:
            answers = (b.answer("history", space=name, path="/k") for name in NAMES)
            return all(len(answer.get("events", [])) == 3 for answer in answers)

        wait_until(lambda: "w" in b.hashes() and has_all_events(), "the history")
        b.stop()
        days = b.sql("SELECT age / 86400000 FROM spaces WHERE name = 'w'", "history.db")
        assert days == [(30,)]
        b.start()
        assert has_all_events()


def test_content_is_erased_from_the_history_of_a_dormant_space(tmp_path: Path) -> None:
    with Node(tmp_path, "a", SLEEPY) as node:
        create(node, NAMES)
        wait_until_dormant(node, len(NAMES))
        node.ask("erase", space="t1", path="/k")
        wait_until(lambda: not node.ask("erasures", space="t1")["erasures"][0]["open"], "erasure")
        wait_until_dormant(node, len(NAMES))
        assert "t1 step" not in json.dumps(node.ask("feed", space="t1"))
        assert "t2 step" in json.dumps(node.ask("feed", space="t2"))
        node.ask("delete_space", space="t2")
        node.stop()
    audited = rejoin("audit", "verify", node.directory)
    assert "space t1: 5 events; 4 of them redacted" in audited  # three writes and their removal
    assert "space t2: 0 events" in audited


@pytest.mark.parametrize("in_doubt", [True, False], ids=["copied", "in-place"])
def test_damage_in_the_history_of_a_space_that_the_catalog_loads(
    tmp_path: Path, in_doubt: bool
) -> None:
    with Node(tmp_path, "a", SLEEPY) as node:
        create(node, NAMES)
        wait_until_dormant(node, len(NAMES))
        node.stop()
        node.configure("")
        node.start()
        for name in ("t1", "t3"):  # these are awake at the next start
            write(node, name, "fourth")
        hashes = node.hashes()
        node.kill()
        node.sql("UPDATE spaces SET begins = 7 WHERE name = 't3'", "history.db")
        if not in_doubt:
            command = [PROGRAM, "node", "--config", node.config_file]
            refusal = subprocess.run(command, capture_output=True, text=True, timeout=60).stderr
            assert "move history.db* elsewhere" in refusal and "set_aside" not in refusal
            return
        shutil.copytree(
            node.directory.rename(tmp_path / "original"), node.directory, ignore=sockets
        )
        node.start()
        wait_until(lambda: "the history files are inconsistent" in node.log(), "the warning")
        assert len(list(node.directory.glob("history.db.corrupt-*"))) == 1
        assert node.hashes() == hashes
        for name in NAMES:
            write(node, name, "without history")
            assert "keeps no history" in node.answer("history", space=name)["error"]["message"]
            node.ask("open", space=name, history="full")
            write(node, name, "with history")
            assert events(node, name) == 1


def sockets(_folder: str, names: list[str]) -> list[str]:
    return [name for name in names if name.endswith(".sock")]


def test_a_backup_file_restores_every_dormant_space(tmp_path: Path) -> None:
    file = tmp_path / "backup"
    with Node(tmp_path, "a", SLEEPY) as node:
        create(node, NAMES)
        wait_until_dormant(node, len(NAMES))
        hashes = node.hashes()
        rejoin("backup", file, "--config", node.config_file)
        node.stop()
        shutil.rmtree(node.directory)
        rejoin("restore", "--check", file)
        rejoin("restore", file, "--config", node.config_file)
        assert all(name in rejoin("inspect", node.directory) for name in NAMES)
        assert node.start().hashes() == hashes
        assert [events(node, name) for name in NAMES] == [3] * len(NAMES)
