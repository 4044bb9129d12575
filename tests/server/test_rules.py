"""The table of (rule, command, path), at every door that asks for a token."""

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from http_client import HTTP, SPACE, Client, Reply, query, rule
from real_nodes import Node, put

RULES = {
    "root": ("operate", "*", "/"),
    "keeper": ("operate", "s", "/"),
    "monitor": ("operate", "", "/"),
    "writer": ("write", "*", "/"),
    "reader": ("read", "s", "/"),
    "tenant": ("write", "s-*", "/"),
    "agent": ("write", "s", "/sessions/s1 /shared"),
    "support": ("read", "s", "/sessions/s1 /shared"),
}
ANYBODY = set(RULES)
OPERATORS = {"root", "keeper", "monitor"}
WRITE_ALL = {"root", "keeper", "writer"}
READ_ALL = WRITE_ALL | {"reader"}
WRITE_S1 = WRITE_ALL | {"agent"}
READ_S1 = READ_ALL | {"agent", "support"}

INSIDE = ["/sessions/s1", "/sessions/s1/note", "/map:sessions/map:s%31", "/register:shared"]
OUTSIDE = [
    *["/", "/sessions", "/sessions/s2", "/sessions/s10", "/sessions/S1", "/sessions/s1%2F.."],
    *["/tree:sessions/s1", "/x/sessions/s1", "/rejoin.calls", "/sessions//s1", "/%zz", ""],
    "/rejoin.held",
]
SECRET = "only-for-s2"
INDEX = {"path": "/sessions/*", "text": ["/"]}

Fields = dict[str, Any]
Row = tuple[str, Fields, set[str]]


def rows_of_path(path: str, readers: set[str], writers: set[str]) -> Iterator[Row]:
    at = {"space": "s", "path": path}
    for command in ["export", "children", "watch", "history", "why", "feed"]:
        yield command, at, readers
    for command in ["sessions", "branches", "writers", "thread"]:
        yield command, at, readers
    yield "search", at | {"index": "all"}, readers
    yield "at", at | {"version": "now"}, readers
    yield "diff", at | {"from": "1970-01-01T00:00:01Z"}, readers
    for one in [path, {"path": path, "as": "names"}, {"path": path, "each": "/note"}]:
        yield "read", {"space": "s", "paths": ["/shared", one]}, readers
    exists = [{"path": path, "exists": True}]
    yield "apply", {"space": "s", "ops": [], "if": exists}, writers
    for operation in [
        put(path, {"a": 1}),
        put(path, {"a": 1}) | {"session": "s1"},
        {"op": "when", "if": exists, "ops": []},
        {"op": "when", "if": [], "ops": [{"op": "when", "if": [], "ops": [put(path, {})]}]},
        {"op": "when", "if": [], "ops": [], "else": [put(path, {})]},
        {"op": "import", "path": path, "json": {}},
        {"op": "within", "path": path, "index": 0, "ops": [put("/a", 1)]},
        {"op": "expire", "path": path, "in_ms": 10**9},
        {"op": "fund", "path": path, "amount": 1},
        {"op": "pop", "path": path},
        {"op": "delete", "path": path},
    ]:
        yield "apply", {"space": "s", "ops": [put("/shared", 2), operation]}, writers
    for command in ["undo", "redo", "erase", "remove_in_steps"]:
        yield command, at, writers


def rows(events: dict[str, str], token: str) -> Iterator[Row]:
    space = {"space": "s"}
    for command in ["hello", "commands", "whoami", "spaces"]:
        yield command, {}, ANYBODY
    yield "best_node", {"session": "s1"}, ANYBODY
    for command in ["status", "traffic", "metrics", "health", "members", "devices"]:
        yield command, {}, OPERATORS
    for command in ["link", "connect", "remove_member", "stop"]:
        yield command, {"never": "runs"}, {"root"}
    for command in ["invite_device", "revoke_device", "merge_cluster", "held"]:
        yield command, {"never": "runs"}, {"root"}
    for command in ["remove_device", "confirm_restore", "reclaim_rights", "admit_member"]:
        yield command, {"never": "runs"}, {"root"}
    for command in ["hold_files", "ticket", "load_access"]:
        yield command, {}, set()
    for command in ["drop_space", "delete_space", "repair_space", "reapply_held", "discard_held"]:
        yield command, space | {"never": "runs"}, {"root"}
    yield "reclaim_ownership", space | {"never": "runs"}, {"root"}
    for command in ["open", "close_space", "wait_members"]:
        yield command, space, {"root", "keeper"}
    yield "apply", space | {"ops": [put("/shared", 1)], "defaults": True}, {"root", "keeper"}
    yield "apply", space | {"ops": [], "author": "writer"}, {"writer"}
    yield "token", space, READ_S1
    yield "threads", space, READ_S1
    yield "upload", space | {"data": "eA=="}, WRITE_S1
    for command in ["download", "attachment"]:
        yield command, space | {"reference": "none"}, READ_S1
    yield "require_attachment", space | {"reference": "none"}, WRITE_S1
    yield "attachment_devices", space | {"reference": "none"}, {"root", "keeper"}
    yield "wait_token", {"token": token}, READ_S1
    yield "wait_receipt", space | {"token": token, "wait": {"durable": True}}, READ_S1
    for command in ["export", "children", "watch", "history", "why", "feed", "erasures"]:
        yield command, space, READ_ALL
    for command in ["sessions", "branches", "writers"]:
        yield command, space, READ_ALL
    yield "indexes", space, READ_ALL
    yield "search", space | {"index": "all"}, READ_ALL
    yield "create_index", space | {"index": "new", "definition": INDEX}, WRITE_ALL
    yield "drop_index", space | {"index": "new"}, WRITE_ALL
    yield "export", {"space": "s-1"}, {"root", "writer", "tenant"}
    yield "export", {"space": "ss"}, {"root", "writer"}
    for system in ["rejoin.members", "rejoin.devices", "rejoin.local"]:
        yield "apply", {"space": system, "ops": []}, {"root"}
    for name, event in events.items():
        for command in ["preview_revert", "revert"]:
            yield command, space | {"event": event}, WRITE_S1 if "own" in name else WRITE_ALL
    for session, writers in [("s1", WRITE_S1), ("s2", WRITE_ALL), ("s1/x", WRITE_ALL)]:
        yield "apply", space | {"ops": [{"op": "usage", "session": session, "calls": 1}]}, writers
    for path in INSIDE:
        yield from rows_of_path(path, READ_S1, WRITE_S1)
    for path in OUTSIDE:
        yield from rows_of_path(path, READ_ALL, WRITE_ALL)
    yield "apply", space | {"ops": [{"op": "import", "json": {}}]}, WRITE_ALL


@pytest.fixture
def node(folder: Path) -> Iterator[Node]:
    rules = "".join(rule(name, *terms) for name, terms in RULES.items())
    with Node(folder, "a", SPACE + '[[spaces]]\nname = "s-1"\n' + rules + HTTP) as running:
        yield running


def write(node: Node, *ops: Fields, author: str = "") -> str:
    return "{replica}:{sequence}".format(
        **node.ask("apply", space="s", ops=ops, author=author)["dot"]
    )


def fill(node: Node) -> dict[str, str]:
    def expire(session: str) -> Fields:
        return {"op": "expire", "path": f"/sessions/{session}", "in_ms": 10**9}

    node.ask("create_index", space="s", index="all", definition=INDEX)
    return {
        "own": write(node, put("/sessions/s1/user", "u")),
        "both": write(node, put("/sessions/s1/note", "n"), put("/sessions/s2/note", SECRET)),
        "other": write(node, put("/sessions/s10/note", SECRET)),
        "own expiry": write(node, expire("s1")),
        "other expiry": write(node, expire("s2")),
    }


def at_every_door(client: Client, command: str, fields: Fields) -> Iterator[Reply]:
    url = f"/v1/{command}?{query(fields)}"
    yield client.post(command, **fields)
    yield client.request("POST", url)
    by_get = client.request("GET", url, Accept="text/event-stream")
    if by_get.status != 405:
        yield by_get
    if command == "metrics":
        yield client.request("GET", "/metrics")


@pytest.mark.parametrize("name", RULES)
def test_nothing_gets_past_a_rule_and_all_else_does(node: Node, name: str) -> None:
    client = Client(node, name)
    table = list(rows(fill(node), node.ask("token", space="s")["token"]))
    # The refused first, while there is most to find; erasing last, which ends undoing.
    table.sort(key=lambda row: (name in row[2], row[0] == "erase"))
    before = node.ask("token", space="s")["token"]
    for command, fields, allowed in table:
        for reply in at_every_door(client, command, fields):
            about = (command, fields, reply.body)
            assert reply.status != 401 and reply.status < 500, about
            assert (reply.status != 403) == (name in allowed), about
            assert name in READ_ALL or SECRET.encode() not in reply.body, about
        assert name in allowed or node.ask("token", space="s")["token"] == before, about
    if name not in WRITE_ALL:
        assert node.ask("export", space="s", path="/sessions/s2")["json"] == {"note": SECRET}


def test_the_table_has_every_command_and_none_runs_without_a_token(node: Node) -> None:
    table = {command: fields for command, fields, _ in rows({"own": ""}, "")}
    assert set(table) == {one["command"] for one in node.ask("commands")["commands"]}
    for token in ["", "wrong"]:
        for command, fields in (table | {"openapi.json": {}}).items():
            replies = at_every_door(Client(node, token=token), command, fields)
            assert {reply.status for reply in replies} == {401}


def test_omitting_a_field_is_the_same_as_sending_its_default(node: Node) -> None:
    node.configure(SPACE + rule("support", "write", "s", "/sessions") + HTTP)
    node.reload()
    client = Client(node, "support")
    assert client.get("sessions", space="s").status == 200
    table = list(rows(fill(node), node.ask("token", space="s")["token"]))
    for command in node.ask("commands")["commands"]:
        name = command["command"]
        defaults = {
            one["name"]: one["otherwise"] for one in command["fields"] if "otherwise" in one
        }
        example = next(fields for other, fields, _ in table if other == name)
        for field, default in defaults.items():
            omitted = {key: value for key, value in example.items() if key != field}
            replies = [client.post(name, **one) for one in (omitted, omitted | {field: default})]
            assert len({reply.status == 403 for reply in replies}) == 1, (name, field)


def test_no_operation_is_let_through_by_a_field_that_it_does_not_use(node: Node) -> None:
    fill(node)
    before = node.ask("export", space="s")
    for operation in [
        {"op": "import", "json": {}, "session": "s1"},
        {"op": "usage", "session": "s2", "calls": 1, "path": "/shared"},
        {"op": "when", "path": "/shared", "if": [], "ops": [put("/x", 1)]},
    ]:
        assert Client(node, "agent").post("apply", space="s", ops=[operation]).status in (400, 403)
    assert node.ask("export", space="s") == before


def test_undo_leaves_an_own_event_that_reaches_further_than_the_rule(node: Node) -> None:
    write(node, put("/shared", 1), put("/other", 1), author="agent")
    agent = Client(node, "agent")
    assert agent.post("undo", space="s", path="/shared").status == 403
    undone = node.ask("undo", space="s", author="agent")["dot"]
    assert agent.post("redo", space="s", path="/shared").status == 403
    assert (
        agent.post("revert", space="s", event="{replica}:{sequence}".format(**undone)).status == 403
    )
    assert node.ask("export", space="s")["json"] == {}


@pytest.mark.parametrize("command", ["watch", "feed"])
def test_a_stream_tells_nothing_of_what_is_beside_its_path(node: Node, command: str) -> None:
    url = f"/v1/{command}?space=s&path=/sessions/s1"
    stream = Client(node, "support").request("GET", url, Accept="text/event-stream")
    fill(node)
    write(node, put("/sessions", {f"n{i}": SECRET for i in range(2000)}))
    write(node, put("/sessions/s1/note", "the end"), put("/sessions/s2/note", SECRET))
    told = ""
    while "the end" not in told:
        event = stream.event()
        assert event
        told += json.dumps(event)
    assert SECRET not in told and "map:s2" not in told


def test_the_name_is_the_author_and_only_own_spaces_are_named(node: Node) -> None:
    Client(node, "agent").post("apply", space="s", ops=[put("/shared", 1)])
    assert node.ask("history", space="s")["events"][0]["author"] == "agent"
    tenant = Client(node, "tenant")
    assert [one["name"] for one in tenant.get("spaces")["spaces"]] == ["s-1"]
    assert "Rejoin-After" not in tenant.get("export", space="s").headers


def test_nobody_repeats_anothers_write_to_get_its_results(node: Node) -> None:
    write(node, put("/queue", [SECRET]))
    once = {"space": "s", "once": {"client": "c", "number": 1}}
    pop = once | {"ops": [{"op": "pop", "path": "/queue"}]}
    for _ in range(2):
        assert Client(node, "writer").post("apply", **pop)["results"] == [{"value": SECRET}]
    reply = Client(node, "agent").post("apply", ops=[put("/shared", 1)], **once)
    assert reply.status == 200 and SECRET.encode() not in reply.body
