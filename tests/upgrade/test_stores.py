"""Stores that a release wrote, and the way back to it."""

import os
from collections.abc import Callable

import pytest
from fleet import DURABLE, Fleet, Json, Member, of_every_type
from real_nodes import PROGRAM, put, wait_until
from releases import before_0_2_0

FULL = 'history = "full"'


def contents(node: Member) -> Json:
    assert not node.ask("status")["set_aside_store"], node.log()
    events = node.ask("history", space="s", path="/logged", limit=1000)["events"]
    events += node.ask("history", space="s", path="/checkpointed", limit=1000)["events"]
    return {
        "hash": node.space()["hash"],
        "clock": node.space()["clock"],
        "state": node.get(),
        "events": [(one["event"], one["time_ms"], len(one["writes"])) for one in events],
    }


@before_0_2_0
@pytest.mark.parametrize(
    ("end", "history"),
    [(Member.stop, FULL), (Member.kill, 'history = "window"\nhistory_days = 9')],
    ids=["stopped", "killed"],
)
def test_a_store_is_opened_whole_and_goes_back(
    fleet: Fleet,
    released: str,
    second_release: str,
    store_format: int,
    end: Callable[[Member], None],
    history: str,
) -> None:
    # The first release has no operations for some types: it gets them from a peer.
    node, peer = fleet.add("old", "", released, history), fleet.add("peer", "", second_release)
    node.write(put("/met", True), wait={"peers": 1})
    for op in of_every_type("checkpointed"):
        peer.write(op, wait={"peers": 1})
    for letter in "abcde":  # more than a log is let grow
        node.write(put("/ballast", letter * 900_000), wait=DURABLE)
    if store_format == 3:  # format 3 writes its snapshots in the background, and when it stops
        node.stop()
        node.start()
    then = node.write(put("/ballast", "then"), wait=DURABLE)["token"]
    for op in [put("/ballast", "now"), *of_every_type("logged")]:
        peer.write(op, wait={"peers": 1}, after=then)
    peer.kill()
    before = contents(node)
    assert len(before["events"]) == 2 * (len(of_every_type("")) - 1)

    end(node)
    node.start_as(PROGRAM)
    assert node.sql("SELECT count(*) > 1 FROM blocks") == [(1,)]
    wait_until(lambda: "step 1 of 2" in node.log() and "step 2 of 2" in node.log(), "progress")
    assert contents(node) == before
    assert node.ask("at", space="s", path="/ballast", version=then)["json"] == "then"
    wait_until(lambda: f"migrated the store from format {store_format}" in node.log())
    node.write(*of_every_type("later"), put("/logged/more", 1), wait=DURABLE)
    after = contents(node)

    end(node)
    downgraded = node.run("--downgrade", f"--store-format={store_format}")
    assert f"now has format {store_format}" in downgraded.stdout
    node.start_as(released)
    assert contents(node) == after
    node.write(put("/logged/again", 1), wait=DURABLE)
    again = contents(node)
    end(node)
    node.start_as(PROGRAM)
    assert contents(node) == again


@pytest.mark.parametrize("end", [Member.stop, Member.kill], ids=["stopped", "killed"])
def test_what_the_second_release_added_to_a_store_is_kept(fleet, second_release, end):
    def expiry():
        return node.ask("read", space="s", paths=[{"path": "/logged", "as": "expiry"}])["results"]

    node = fleet.add("a", "", second_release, FULL)
    once = {"client": "k", "number": 1}
    node.write(put("/logged", {"grid": [[1], []], "big": 2**70}), put("/logged/counter:set", 5))
    node.write({"op": "add", "path": "/logged/bounded_counter:seats", "amount": 2})
    node.write({"op": "expire", "path": "/logged", "in_ms": 3_600_000}, once=once, wait=DURABLE)
    before = contents(node), expiry()
    end(node)
    node.start_as(PROGRAM)
    assert (contents(node), expiry()) == before
    assert node.write(put("/again", 1), once=once)["repeated"]
    node.write({"op": "add", "path": "/logged/bounded_counter:seats", "amount": -2}, wait=DURABLE)
    after = contents(node), expiry()
    end(node)
    assert "the store has format 5" in node.refusal(program=second_release)
    node.run("--downgrade", "--store-format=3").check_returncode()
    node.start_as(second_release)
    assert (contents(node), expiry()) == after


@before_0_2_0
def test_a_recently_removed_text_goes_back(fleet, released, store_format):
    node = fleet.add("a", 'members = ["a", "absent"]', PROGRAM)
    node.write({"op": "splice", "path": "/m/text:t", "text": "pinned"})
    node.write({"op": "remove", "path": "/m"}, wait=DURABLE)
    node.stop()
    # The window begins with a copy of the stored cells.
    node.config_file.write_text(
        node.config_file.read_text() + '\nhistory = "window"\nhistory_days = 9\n'
    )

    def version_once_copied():
        node.start()
        token = node.write(put("/m/k", 1), wait=DURABLE)["token"]
        node.stop()
        return node.sql("SELECT 1 FROM cells", "history.db") and token

    now = wait_until(version_once_copied, "the window's copy of the state")
    node.run("--downgrade", f"--store-format={store_format}").check_returncode()
    node.start_as(released)
    assert node.get() == {"m": {"k": 1}}
    assert node.ask("at", space="s", path="/m", version=now)["json"] == {"k": 1}


@before_0_2_0
def test_a_history_window_goes_back_after_many_restarts(fleet, released, store_format):
    node = fleet.add("a", "", PROGRAM, 'history = "window"\nhistory_bytes = 1048576')
    for start in range(70):
        last = node.write(put("/start", start), wait=DURABLE)["token"]
        node.stop()
        node.start()
    node.write(put("/start", "done"))

    def has_left_the_window():
        node.write(put("/ballast", os.urandom(50_000).hex()), wait=DURABLE)
        return not node.answer("at", space="s", path="/start", version=last)["ok"]

    wait_until(has_left_the_window)
    now = node.write(put("/start", "now"), wait=DURABLE)["token"]
    node.stop()
    assert node.sql("SELECT 1 FROM cuts WHERE unseen IS NULL", "history.db")
    node.run("--downgrade", f"--store-format={store_format}").check_returncode()
    node.start_as(released)
    assert node.ask("at", space="s", path="/start", version=now)["json"] == "now"


@pytest.mark.parametrize("goes_back", [False, True])
def test_the_release_refuses_a_newer_store_and_harms_nothing(
    fleet: Fleet, first_release: str, goes_back: bool
) -> None:
    node = fleet.add("a")
    for value in range(2):
        node.write(put("/kept", value), wait=DURABLE)
        node.kill() if value == 0 else node.stop()
        assert "the store has format 5" in node.refusal(program=first_release)
        if goes_back:
            node.run("--downgrade").check_returncode()
            node.start_as(first_release)
            assert node.get() == {"kept": value}
            node.stop()
        node.start_as(PROGRAM)
        assert node.get() == {"kept": value}


def test_a_store_that_the_release_has_open_is_left_alone(fleet: Fleet, released: str) -> None:
    node = fleet.add("a", "", released)
    assert "busy" in node.refusal()
    assert "busy" in node.refusal("--downgrade")
    node.write(put("/kept", 1), wait=DURABLE)


def test_what_bars_the_way_back_is_named(fleet: Fleet, first_release: str) -> None:
    node = fleet.add("a", "forget_after_ms = 1", space=FULL)
    node.write(put("/counter:stock", 5), put("/kept", 1))
    node.stop()
    assert "space s contains a counter that was set to a value, /counter:stock" in node.refusal(
        "--downgrade"
    )
    node.start()
    assert node.get("/stock") == 5
    node.write({"op": "delete", "path": "/stock"})
    wait_until(lambda: node.space()["touches"] == 0)
    node.stop()
    assert "move history.db elsewhere" in node.refusal("--downgrade")
    (node.directory / "history.db").unlink()
    node.run("--downgrade").check_returncode()
    node.start_as(first_release)
    assert node.get() == {"kept": 1}


@pytest.mark.parametrize("file", ["rejoin.db", "history.db"])
def test_a_store_of_a_newer_release_is_refused_and_kept(fleet: Fleet, file: str) -> None:
    node = fleet.add("a", "set_aside_damaged_store = true", space=FULL)
    node.write(put("/kept", 1))
    node.stop()
    [(version,)] = node.sql("PRAGMA user_version", file)
    newer = 7 if file == "rejoin.db" else version + 1  # a store with a catalog has format 6
    node.sql(f"PRAGMA user_version = {newer}", file)
    before = (node.directory / file).read_bytes()
    for flags in [], ["--downgrade"]:
        refusal = node.refusal(*flags)
        assert f"has format {newer}" in refusal and "a newer release wrote it" in refusal
    assert (node.directory / file).read_bytes() == before


def test_a_config_of_a_newer_release_changes_nothing(fleet: Fleet) -> None:
    node = fleet.add("a")
    node.configure("telepathy = true\n")
    node.reload()
    node.write(put("/kept", 1))
    node.stop()
    for said in node.log(), node.refusal():
        assert "telepathy: unknown key" in said and "for a newer release" in said
