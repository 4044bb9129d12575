"""Idle HTTP connections stay open for keep_alive_ms, and delay neither new clients nor a stop."""

import http.client
import json
import os
import re
import resource
import subprocess
import time
from contextlib import ExitStack, closing

import pytest
from http_client import HTTP, Client, rule
from real_nodes import PATIENCE, PROGRAM, Node

CONFIG = rule("root", "operate") + HTTP


def idle_connection(client):
    connection = http.client.HTTPConnection("127.0.0.1", client.port, timeout=PATIENCE)
    connection.request("GET", "/v1/hello", headers=client.headers)
    response = connection.getresponse()
    assert response.status == 200 and response.read()
    return closing(connection)


@pytest.mark.parametrize(
    ("keys", "expected"),
    [
        ("", 620_000),
        ("client_timeout_ms = 100000", 620_000),
        ("client_timeout_ms = 100000\nkeep_alive_ms = 5000", 5000),
    ],
)
def test_the_default_outlasts_load_balancers(folder, keys, expected):
    command = [PROGRAM, "node", "--check", "-c", Node(folder, "a", HTTP + keys).config_file]
    printed = subprocess.run(command, capture_output=True, text=True, check=True).stdout
    assert re.findall(r"keep_alive_ms = (\d+)", printed) == [str(expected)]


def test_an_idle_connection_is_closed_after_the_keep_alive_time(folder):
    with Node(folder, "a", CONFIG + 'keep_alive_ms = "1s"') as node:
        began = time.monotonic()
        with idle_connection(Client(node)) as connection:
            assert connection.sock.recv(1) == b""
        assert time.monotonic() - began >= 1


@pytest.mark.parametrize("limit", ["connections_max", "descriptors"])
def test_idle_connections_make_room_for_new_ones(folder, limit):
    keys = "connections_max = 8" if limit == "connections_max" else ""
    with Node(folder, "a", CONFIG + keys) as node, ExitStack() as stack:
        client = Client(node)
        if limit == "descriptors":
            most = len(os.listdir(f"/proc/{node.pid}/fd")) + 8
            resource.prlimit(node.pid, resource.RLIMIT_NOFILE, (most, most))
        connections = [stack.enter_context(idle_connection(client)) for _ in range(30)]
        assert connections[0].sock.recv(1) == b""


def test_idle_connections_do_not_delay_a_stop(folder):
    with Node(folder, "a", 'shutdown_timeout_ms = "1h"\n' + CONFIG) as node, ExitStack() as stack:
        for _ in range(20):
            stack.enter_context(idle_connection(Client(node)))
        node.stop()


def test_a_request_inherits_no_field_from_the_previous_one(client):
    with idle_connection(client) as connection:

        def post(url, body):
            connection.request("POST", f"/v1/{url}", body, client.headers)
            return json.loads(connection.getresponse().read())

        def add(operation, **fields):
            operations = [{"op": "add", "path": "/n"} | operation]
            return post("apply", json.dumps({"space": "s", "ops": operations} | fields))

        assert add({"amount": 10}, id=7, note="first", wait={"durable": True})["id"] == 7
        assert "id" not in add({})
        assert post("apply", '{"space": "s", "ops": [')["error"]["code"] == "malformed"
        assert add({})["ok"]
        assert "is missing" in post("export", "")["error"]["message"]
        assert post("export?space=s", "{}")["json"] == {"n": 12}
        events = post("history", '{"space": "s"}')["events"]
        assert [event["note"] for event in events] == ["", "", "first"]
