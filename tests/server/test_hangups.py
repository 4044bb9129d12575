"""Clients that close their connection, or only their sending half, while a request waits."""

import json
import os
import resource
import socket
import time

import pytest
from held_writes import SHOP, held_writes
from http_client import HTTP, SPACE, Client, heard, rule
from proxies import nginx
from real_nodes import PATIENCE, PROGRAM, Node, put, wait_until

DESCRIPTORS = 160
ADMIN_SLOTS = DESCRIPTORS * 3 // 4 * 3 // 4
HTTP_SLOTS = 30
SERVER = rule("root", "operate") + HTTP + "connections_max = 40\n"
# On one loop, a request that probes for a free slot never takes it from a concurrent request.
CONFIG = "server_threads = 1\n" + SPACE + SERVER
HELD_COMMANDS = ["reapply_held", "discard_held"]  # they need a hub, and have their own test


@pytest.fixture
def node(folder):
    limited = folder / "limited"
    limited.write_text(f'#!/bin/sh\nulimit -n {DESCRIPTORS}\nexec "{PROGRAM}" "$@"\n')
    limited.chmod(0o755)
    with Node(folder, "a", CONFIG, str(limited)) as running:
        yield running
        running.stop()


@pytest.fixture
def waiting(folder, node):
    """Requests that wait until they time out, for every command that can wait."""
    with Node(folder, "b", SPACE) as other:
        unseen = other.ask("apply", space="s", ops=[put("/b", 1)])["token"]
    written = node.ask("apply", space="s", ops=[put("/a", 0)], wait={"durable": True})
    future = f"{written['dot']['replica']}:1000000"
    replicated = {"wait": {"peers": 1}}
    index = {"index": "i", "definition": {"path": "/notes/*", "text": ["/text"]}}
    node.ask("create_index", space="s", **index)
    lost = node.ask("upload", space="s", data="AAAA")["reference"]
    for file in node.directory.glob("attachments/*/*"):  # a download then waits for a good copy
        file.write_bytes(b"\xff" * file.stat().st_size)
    unshared = node.ask("upload", space="s", data="BBBB")["reference"]
    requests = [
        ("feed", {"path": "/never", "cursor": written["token"]}),
        ("read", {"paths": [], "after": unseen}),
        ("apply", {"ops": [], "after": unseen}),
        ("apply", {"ops": [{"op": "add", "path": "/n"}], **replicated}),
        ("wait_receipt", {"token": written["token"], **replicated}),
        ("history", {"until": unseen}),
        ("at", {"version": unseen}),
        ("diff", {"from": unseen}),
        ("revert", {"event": future}),
        ("undo", replicated),
        ("redo", replicated),
        ("erase", {"path": "/register:a", **replicated}),
        ("remove_in_steps", {"path": "/register:a", **replicated}),
        ("search", {"index": "i", "after": unseen}),
        ("drop_index", {"index": "i", **replicated}),
        ("create_index", {**index, **replicated}),
        ("attachment", {"reference": unshared, "peers": 1}),
        ("download", {"reference": lost}),
        ("wait_members", {}),
        ("drop_space", {"space": "t", "peer": "c"}),
        ("repair_space", {"space": "t", "peer": "c"}),  # behind the drop
    ]
    requests = [(name, {"space": "s", **fields}) for name, fields in requests]
    requests.append(("wait_token", {"token": unseen}))
    table = node.ask("commands")["commands"]
    can_wait = {one["command"] for one in table if "timeout_ms" in json.dumps(one["fields"])}
    # A deletion waits only for the local disk, in the same way as wait_receipt.
    with_own_test = {*HELD_COMMANDS, "reclaim_rights"}  # a repeated request does not wait again
    assert {name for name, _ in requests} | with_own_test == can_wait - {"delete_space"}
    with Node(folder, "absent") as absent:
        node.dial(absent)
        wait_until(lambda: len(node.ask("members")["all_members"]) == 2)
    with Node(folder, "c") as without_spaces:
        node.ask("open", space="t")
        node.dial(without_spaces)

        def is_connected():
            peers = node.ask("status")["spaces"][0]["peers"]
            return any(peer["name"] == "c" and peer["alive"] for peer in peers)

        wait_until(is_connected)
        yield requests


def send_admin(node, command, fields):
    connection = socket.socket(socket.AF_UNIX)
    connection.settimeout(PATIENCE)
    connection.connect(str(node.socket))
    connection.sendall(json.dumps({"command": command, **fields}).encode() + b"\n")
    return connection


def send_http(client, command, fields, *headers):
    body = json.dumps(fields).encode()
    head = client.head(f"POST /v1/{command}", f"Content-Length: {len(body)}", *headers)
    return client.say(head + body)


def threads(node):
    return len(os.listdir(f"/proc/{node.process.pid}/task"))


def test_closing_an_admin_connection_ends_its_wait(node, waiting):
    for _ in range(2 * ADMIN_SLOTS):
        node.ask("apply", space="s", ops=[{"op": "add", "path": "/undoable"}])
    idle = threads(node)
    for command, fields in waiting:
        connections, began = [], time.monotonic()
        # A watch is refused only while all of these are really waiting.
        while node.answer("watch", space="s", path="/never")["ok"]:
            assert len(connections) < 4 * ADMIN_SLOTS, command
            connections.append(send_admin(node, command, fields | {"timeout_ms": 60_000}))
            if command == "redo":
                node.answer("undo", space="s")
        assert threads(node) < idle + 3, f"waiting for {command} uses threads"
        for connection in connections:
            connection.close()
        wait_until(lambda: node.answer("watch", space="s", path="/never")["ok"], command)
        assert time.monotonic() - began < 60, f"{command} ended only at its timeout"


def test_closing_an_http_connection_releases_its_slot(node, client, waiting):
    def is_busy():
        return client.post("wait_token", token=shown, timeout_ms=60_000).status == 503

    for _ in range(4 * HTTP_SLOTS):
        node.ask("apply", space="s", author="root", ops=[{"op": "add", "path": "/undoable"}])
    shown = node.ask("token", space="s")["token"]
    unseen = f"Rejoin-After: {waiting[-1][1]['token']}"
    for command, fields, *headers in [*waiting, ("export", {"space": "s"}, unseen)]:
        connections = []
        while not is_busy():
            assert len(connections) < 10 * HTTP_SLOTS, command
            connections.append(
                send_http(client, command, fields | {"timeout_ms": 60_000}, *headers)
            )
            if command == "redo":  # of the token's author, or there would be nothing to redo
                node.answer("undo", space="s", author="root")
        for connection in connections:
            connection.close()
        assert not is_busy(), command


@pytest.mark.parametrize("command", HELD_COMMANDS)
def test_closing_a_connection_releases_the_slot_of_a_held_write(folder, command):
    def is_busy():
        return client.post("wait_token", token=shown, timeout_ms=60_000).status == 503

    notes = {f"/order{number}": "late" for number in range(HTTP_SLOTS)}
    with held_writes(folder, notes, SERVER) as (hub, _):
        client, shown = Client(hub), hub.ask("token", space=SHOP)["token"]
        fields = {"space": SHOP, "wait": {"peers": 2}, "timeout_ms": 60_000}
        held = hub.ask("held")["held"]
        connections = [send_http(client, command, fields | {"write": one["id"]}) for one in held]
        wait_until(lambda: not hub.ask("held")["held"], "the commits")
        assert is_busy()
        for connection in connections:
            connection.close()
        assert not is_busy()


def test_closing_a_connection_releases_the_slot_of_a_reclaim(node, client):
    def is_busy():
        return client.post("wait_token", token=shown, timeout_ms=60_000).status == 503

    budget = "/bounded_counter:budget"
    holders = [f"{number + 1:032x}" for number in range(HTTP_SLOTS)]
    transfers = [{"op": "transfer", "path": budget, "amount": 1, "to": one} for one in holders]
    rights = [{"op": "add", "path": budget, "amount": len(holders)}, *transfers]
    shown = node.ask("apply", space="s", ops=rights)["token"]
    fields = {"space": "s", "path": budget, "wait": {"peers": 1}, "timeout_ms": 60_000}
    connections = [send_http(client, "reclaim_rights", fields | {"holder": one}) for one in holders]
    wait_until(is_busy, "the waits")
    for connection in connections:
        connection.close()
    assert not is_busy()


def test_abandoned_polls_behind_nginx_do_not_use_up_the_connections(folder, node, client):
    with nginx(folder, f"location / {{ proxy_pass {client.url}; }}") as port:
        proxy = client.through(port)
        for _ in range(10):
            poll = {"space": "s", "timeout_ms": 60_000}
            polls = [send_http(proxy, "feed", poll) for _ in range(HTTP_SLOTS)]
            for connection in polls:
                connection.close()
            wait_until(lambda: proxy.request("HEAD", "/v1/watch?space=s").status == 200)
        assert threads(node) < HTTP_SLOTS


def test_a_client_that_half_closes_still_gets_its_answer(node, client):
    poll = {"space": "s", "timeout_ms": 60_000}
    connections = [send_admin(node, "feed", poll), send_http(client, "feed", poll)]
    for connection in connections:
        connection.shutdown(socket.SHUT_WR)
        connection.settimeout(0.3)
        with pytest.raises(TimeoutError):
            connection.recv(1)
        connection.settimeout(PATIENCE)
    node.ask("apply", space="s", ops=[put("/a", "arrived")])
    assert all(b"arrived" in heard(connection) for connection in connections)


def test_a_write_is_committed_although_its_client_has_left(node, client):
    write = {"space": "s", "ops": [{"op": "add", "path": "/n"}], "wait": {"peers": 1}}
    send_admin(node, "apply", write).close()
    send_http(Client(node), "apply", write).close()
    wait_until(lambda: client.get("export", space="s")["json"] == {"n": 2})


def test_a_thousand_streams_need_no_threads_and_all_get_their_change(folder):
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    config = "server_threads = 3\n" + SPACE + rule("root", "operate") + HTTP
    with Node(folder, "many", config) as node:
        client, idle = Client(node), threads(node)
        streams = [client.get("watch", space="s", path=f"/m/k{i}") for i in range(1000)]
        assert all(stream.status == 200 for stream in streams)
        assert threads(node) <= idle + 2  # the other loops start on demand
        node.ask("apply", space="s", ops=[put(f"/m/k{i}", i) for i in range(1000)])
        for i, stream in enumerate(streams):
            assert f'k{i}"' in json.dumps(stream.event())
            stream.stream.close()
        node.stop()
