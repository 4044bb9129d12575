"""Stores that a release wrote, and the way back to it."""

import contextlib
import sqlite3
from collections.abc import Callable
from typing import Any

import pytest
from fleet import DURABLE, Fleet, Json, Member
from real_nodes import PROGRAM, put, wait_until

FULL = 'history = "full"'


def of_every_type(at: str) -> list[Json]:
    def op(verb: str, path: str, **fields: Any) -> Json:
        return {"op": verb, "path": f"/{at}/{path}", **fields}

    registers = ["register", "multi_register", "max_register", "min_register"]
    return [
        *(op("set", f"{kind}:{kind}", value=1.5) for kind in registers),
        *(op("flag", f"{kind}:{kind}", on=True) for kind in ["enable_flag", "disable_flag"]),
        *(
            op(verb, f"{kind}:{kind}", value=value)
            for kind in ["set", "remove_wins_set"]
            for verb, value in [("include", 1), ("include", "x"), ("exclude", 1)]
        ),
        op("add", "counter", amount=5),
        op("reset", "counter"),
        op("add", "counter", amount=-2),
        op("bound", "bounded_counter:stock", value=0),
        op("add", "bounded_counter:stock", amount=7),
        op("push", "list:list", values=[1, {"a": None}, "three", {"$bytes": "AAE="}]),
        op("move", "list:list", **{"from": 0, "to": 2}),
        op("erase", "list:list", index=1),
        op("push", "log:log", values=["a", "b"]),
        op("splice", "text:text", text="grüße 🌍"),
        op("mark", "text:text", begin=0, end=3, name="bold", value=True),
        op("create_node", "tree:tree", name="top"),
        op("create_node", "tree:tree", name="leaf", parent="top"),
        op("put", "gone", value={"a": {"b": 1}}),
        op("remove", "gone"),
        {"op": "turn", "session": at, "turn": {"role": "user", "content": "hello"}},
    ]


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


def query(node: Member, sql: str, file: str = "rejoin.db") -> list[Any]:
    with contextlib.closing(sqlite3.connect(node.directory / file)) as database:
        return database.execute(sql).fetchall()


@pytest.mark.parametrize(
    ("end", "history"),
    [(Member.stop, FULL), (Member.kill, 'history = "window"\nhistory_days = 9')],
    ids=["stopped", "killed"],
)
def test_a_store_is_opened_whole_and_goes_back(
    fleet: Fleet, released: str, end: Callable[[Member], None], history: str
) -> None:
    # The release has no operations for some types: it gets them from a peer.
    node, peer = fleet.add("old", "", released, history), fleet.add("peer")
    node.write(put("/met", True), wait={"peers": 1})
    for op in of_every_type("checkpointed"):
        peer.write(op, wait={"peers": 1})
    for letter in "abcde":  # more than a log is let grow
        node.write(put("/ballast", letter * 900_000), wait=DURABLE)
    then = node.write(put("/ballast", "then"), wait=DURABLE)["token"]
    for op in [put("/ballast", "now"), *of_every_type("logged")]:
        peer.write(op, wait={"peers": 1}, after=then)
    peer.kill()
    before = contents(node)
    assert len(before["events"]) == 2 * (len(of_every_type("")) - 1)

    end(node)
    node.start_as(PROGRAM)
    assert query(node, "SELECT count(*) > 10 FROM cells") == [(1,)]
    assert contents(node) == before
    assert node.ask("at", space="s", path="/ballast", version=then)["json"] == "then"
    wait_until(lambda: "took the store over from format 2" in node.log())
    node.write(*of_every_type("later"), put("/logged/more", 1), wait=DURABLE)
    after = contents(node)

    end(node)
    assert "has format 2 now" in node.run("--downgrade").stdout
    node.start_as(released)
    assert contents(node) == after
    node.write(put("/logged/again", 1), wait=DURABLE)
    again = contents(node)
    end(node)
    node.start_as(PROGRAM)
    assert contents(node) == again


@pytest.mark.parametrize("goes_back", [False, True])
def test_the_release_refuses_a_newer_store_and_harms_nothing(
    fleet: Fleet, released: str, goes_back: bool
) -> None:
    node = fleet.add("a")
    for value in range(2):
        node.write(put("/kept", value), wait=DURABLE)
        node.kill() if value == 0 else node.stop()
        assert "the store has format 3" in node.refusal(program=released)
        if goes_back:
            node.run("--downgrade").check_returncode()
            node.start_as(released)
            assert node.get() == {"kept": value}
            node.stop()
        node.start_as(PROGRAM)
        assert node.get() == {"kept": value}


def test_a_store_that_the_release_has_open_is_left_alone(fleet: Fleet, released: str) -> None:
    node = fleet.add("a", "", released)
    assert "busy" in node.refusal()
    assert "busy" in node.refusal("--downgrade")
    node.write(put("/kept", 1), wait=DURABLE)


def test_what_bars_the_way_back_is_named(fleet: Fleet, released: str) -> None:
    node = fleet.add("a", "forget_after_ms = 1", space=FULL)
    node.write(put("/counter:stock", 5), put("/kept", 1))
    node.stop()
    assert "space s has a counter that was set, /counter:stock" in node.refusal("--downgrade")
    node.start()
    assert node.get("/stock") == 5
    node.write({"op": "delete", "path": "/stock"})
    wait_until(lambda: node.space()["touches"] == 0)
    node.stop()
    assert "move history.db away" in node.refusal("--downgrade")
    (node.directory / "history.db").unlink()
    node.run("--downgrade").check_returncode()
    node.start_as(released)
    assert node.get() == {"kept": 1}


@pytest.mark.parametrize("file", ["rejoin.db", "history.db"])
def test_a_store_of_a_newer_release_is_refused_and_kept(fleet: Fleet, file: str) -> None:
    node = fleet.add("a", "set_aside_damaged_store = true", space=FULL)
    node.write(put("/kept", 1))
    node.stop()
    [(version,)] = query(node, "PRAGMA user_version", file)
    query(node, f"PRAGMA user_version = {version + 1}", file)
    before = (node.directory / file).read_bytes()
    for flags in [], ["--downgrade"]:
        refusal = node.refusal(*flags)
        assert f"has format {version + 1}" in refusal and "a newer release wrote it" in refusal
    assert (node.directory / file).read_bytes() == before


def test_a_config_of_a_newer_release_changes_nothing(fleet: Fleet) -> None:
    node = fleet.add("a")
    node.configure("telepathy = true\n")
    node.reload()
    node.write(put("/kept", 1))
    node.stop()
    for said in node.log(), node.refusal():
        assert "telepathy: unknown key" in said and "for a newer release" in said
