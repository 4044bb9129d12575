"""The size limit of Rejoin-After, behind nginx with its default 4 KiB for response headers."""

import json

import pytest
from http_client import HTTP, SPACE, Client, rule
from proxies import nginx
from real_nodes import Node, put

AFTER, DROPPED = "Rejoin-After", "Rejoin-After-Dropped"
LIMIT = 3072


@pytest.fixture
def proxy(folder, client):
    with nginx(folder, f"location / {{ proxy_pass {client.url}; }}") as port:
        yield client.through(port)


@pytest.fixture
def other(folder):
    """Not connected yet."""
    with Node(folder, "b", SPACE + rule("root", "operate") + HTTP) as running:
        yield running


def add_writers(node, space, count):
    """Each distinct default is written under its own replica id."""
    node.ask("open", space=space)
    for number in range(count):
        node.ask("apply", space=space, ops=[put(f"/default{number}", 1)], defaults=True)


def call(client, command, after, **fields):
    reply = client.request("POST", f"/v1/{command}", json.dumps(fields), Rejoin_After=after)
    assert len(reply.headers.get(AFTER, "")) <= LIMIT
    return reply


def test_writes_keep_their_guarantee_at_any_number_of_writers(node, proxy, other):
    add_writers(node, "s", 400)
    written = call(proxy, "apply", "", space="s", ops=[put("/order", 1)])
    assert written.status == 200 and DROPPED not in written.headers
    assert len(written["token"]) > 2 * LIMIT

    # The read cannot be covered, which is reported; the earlier write still is.
    read = call(proxy, "export", written.headers[AFTER], space="s", path="/order")
    assert read.status == 200 and read.headers[DROPPED] == "s"
    after = read.headers[AFTER]
    assert call(Client(other), "export", after, space="s", timeout_ms=1).status == 504
    other.dial(node)
    there = call(Client(other), "export", after, space="s", timeout_ms=60_000)
    assert len(there["json"]) == 401


def test_the_least_recently_used_spaces_are_dropped_and_named(node, proxy):
    spaces = [f"tenant-{number:02}" for number in range(16)]
    after, dropped = "", []
    for space in spaces:
        add_writers(node, space, 15)
        reply = call(proxy, "export", after, space=space)
        after = reply.headers[AFTER]
        dropped += reply.headers[DROPPED].split(",") if DROPPED in reply.headers else []
    assert dropped and dropped == spaces[: len(dropped)]
    kept = [node.ask("token", space=space)["token"] for space in spaces[len(dropped) :]]
    assert after.split(",") == kept


def test_writes_to_many_spaces_drop_nothing(node, proxy):
    after = ""
    for number in range(40):
        add_writers(node, f"tenant-{number}", 10)
        reply = call(proxy, "apply", after, space=f"tenant-{number}", ops=[put("/order", 1)])
        assert reply.status == 200 and DROPPED not in reply.headers
        after = reply.headers[AFTER]
    assert len(after.split(",")) == 40


def test_a_joined_header_is_honoured_in_full_before_it_is_cut(node, client, other):
    tokens = [other.ask("apply", space="s", ops=[put("/elsewhere", 1)])["token"]]
    for number in range(60):
        space = f"{number}-" + "x" * 50
        add_writers(node, space, 1)
        tokens.append(node.ask("token", space=space)["token"])
    reply = call(client, "export", ", ".join(tokens), space="s", timeout_ms=1)
    assert reply.status == 504 and reply.headers[DROPPED] == "*"
    assert call(client, "export", reply.headers[AFTER], space="s", timeout_ms=1).status == 504


def test_defaults_and_retries_cover_what_the_client_had_seen(node, client):
    once = {"space": "s", "ops": [put("/a", 1)], "once": {"client": "c", "number": 1}}
    call(client, "apply", "", **once)
    node.ask("apply", space="s", ops=[put("/b", 1)])
    for fields in [once, {"space": "s", "ops": [put("/c", 1)], "defaults": True}]:
        reply = call(client, "apply", "", **fields)
        assert reply.headers[AFTER] == node.ask("token", space="s")["token"]


def test_a_watch_resumes_through_nginx_at_any_number_of_writers(node, proxy):
    add_writers(node, "s", 400)
    stream = proxy.get("watch", space="s", path="/a")
    node.ask("apply", space="s", ops=[put("/a", 1)])
    assert stream.event()["value"] == 1
    node.ask("apply", space="s", ops=[put("/a", 2)])
    resumed = proxy.request("GET", "/v1/watch?space=s&path=/a", Last_Event_ID=stream.last_id)
    assert resumed.event()["value"] == 2


def test_pages_of_other_origins_can_read_both_headers(client):
    reply = client.request("GET", "/v1/token?space=s", Origin=client.url)
    assert (
        reply.headers["Access-Control-Expose-Headers"]
        == f"{AFTER}, {DROPPED}, Rejoin-Node, Retry-After"
    )
