"""A successful response means that the write is on disk, on the admin socket and over HTTP."""

import json
import resource
import socket
from contextlib import contextmanager

import pytest
from http_client import HTTP, SPACE, Client, rule
from real_nodes import PATIENCE, Node, put, wait_until

ADD = {"op": "add", "path": "/n"}
LONG = {"timeout_ms": 60_000}  # the most that HTTP allows
BRIEF = {"timeout_ms": 50}


class AdminPipeline:
    def __init__(self, node):
        self.socket = socket.socket(socket.AF_UNIX)
        self.socket.settimeout(PATIENCE)
        self.socket.connect(str(node.socket))
        self.responses = self.socket.makefile("rb")

    def encode(self, command, **fields):
        return json.dumps({"command": command, "space": "s", **fields}).encode() + b"\n"

    def receive(self):
        return json.loads(self.responses.readline())


class HttpPipeline:
    def __init__(self, node):
        self.client = Client(node)
        self.socket = self.client.say(b"")
        self.responses = self.socket.makefile("rb")

    def encode(self, command, **fields):
        body = json.dumps({"space": "s", **fields}).encode()
        return self.client.head(f"POST /v1/{command}", f"Content-Length: {len(body)}") + body

    def receive(self):
        status = int(self.responses.readline().split()[1])
        headers = dict(line.split(b": ", 1) for line in iter(self.responses.readline, b"\r\n"))
        response = json.loads(self.responses.read(int(headers[b"Content-Length"])))
        assert response["ok"] == (status == 200)
        return response


@pytest.fixture(params=[AdminPipeline, HttpPipeline])
def pipeline(request, node):
    opened = request.param(node)
    with opened.socket, opened.responses:
        yield opened


@contextmanager
def failing_disk(node):
    limits = resource.prlimit(node.pid, resource.RLIMIT_FSIZE)
    resource.prlimit(node.pid, resource.RLIMIT_FSIZE, (1, limits[1]))
    try:
        yield
    finally:
        resource.prlimit(node.pid, resource.RLIMIT_FSIZE, limits)


def call(pipeline, command, **fields):
    pipeline.socket.sendall(pipeline.encode(command, **fields))
    return pipeline.receive()


@pytest.mark.parametrize("wait", [{}, {"wait": {"peers": 0}}], ids=["default", "no_peers"])
def test_no_command_succeeds_without_the_disk(node, pipeline, wait):
    node.ask("apply", space="s", ops=[put("/a", 1), put("/b", 1)])
    with failing_disk(node):
        for command, fields in [
            ("apply", {"ops": [put("/c", 1)]}),
            ("apply", {"ops": [put("/c", 1)]}),  # changes nothing, but the value is not on disk
            ("apply", {"ops": [put("/d", "x" * 100_000)]}),
            ("apply", {"ops": [put("/e", 1)], "defaults": True}),
            ("create_index", {"index": "i", "definition": {"path": "/*", "text": ["/"]}}),
            ("drop_index", {"index": "i"}),
            ("erase", {"path": "/a"}),
        ]:
            response = call(pipeline, command, **fields, **wait, **BRIEF)
            assert response["error"]["code"] == "timeout", command
            assert "token" in response


def test_a_write_can_opt_out_and_an_ephemeral_space_needs_no_disk(node, pipeline):
    node.ask("open", space="cache", durable=False)
    with failing_disk(node):
        assert call(pipeline, "apply", ops=[ADD], wait={"durable": False})["ok"]
        assert call(pipeline, "apply", space="cache", ops=[ADD])["ok"]


def test_sync_every_lets_a_write_succeed_from_memory(folder):
    with Node(folder, "a", 'sync_every = "1h"\n' + SPACE + rule("root", "write") + HTTP) as node:
        dot = Client(node).post("apply", space="s", ops=[ADD])["dot"]
        early = node.answer(
            "wait_receipt", space="s", dot=dot, wait={"durable": True}, timeout_ms=0
        )
        assert early["error"]["code"] == "timeout"


def test_pipelined_writes_share_fsyncs_and_survive_a_crash(node, pipeline):
    count = 200
    before = node.ask("status")["storage"]["commits"]
    pair = pipeline.encode("apply", ops=[ADD], **LONG) + pipeline.encode("export", path="/n")
    pipeline.socket.sendall(pair * count)
    for number in range(1, count + 1):
        assert pipeline.receive()["dot"]["sequence"] == number
        assert pipeline.receive()["json"] == number
    assert node.ask("status")["storage"]["commits"] - before < count / 2
    node.kill()
    assert node.start().ask("export", space="s")["json"] == {"n": count}


def test_each_pipelined_request_gets_its_own_outcome_in_order(node, pipeline):
    requests = [
        ("apply", {"ops": [ADD], **BRIEF}, "timeout"),
        ("apply", {"ops": [ADD], "wait": {"durable": False}}, None),
        ("apply", {"ops": [{}]}, "invalid_argument"),
        ("apply", {"ops": [ADD], **BRIEF}, "timeout"),
        ("erasures", {}, None),
    ]
    with failing_disk(node):
        lines = [pipeline.encode(command, **fields) for command, fields, _ in requests]
        pipeline.socket.sendall(b"".join(lines) + pipeline.encode("apply", ops=[ADD], **LONG))
        for _, _, code in requests:
            assert pipeline.receive().get("error", {}).get("code") == code
        wait_until(lambda: node.ask("export", space="s")["json"] == {"n": 4})
    assert pipeline.receive()["ok"]


@pytest.mark.parametrize("obstacle", ["incomplete", "after", "peers"])
def test_a_write_is_answered_although_the_next_request_waits(node, pipeline, folder, obstacle):
    if obstacle == "incomplete":
        following = pipeline.encode("apply", ops=[ADD])[:-5]
    elif obstacle == "peers":
        following = pipeline.encode("apply", ops=[ADD], wait={"peers": 1}, **LONG)
    else:
        with Node(folder, "stranger", SPACE) as stranger:
            unseen = stranger.ask("apply", space="s", ops=[ADD])["token"]
        following = pipeline.encode("read", paths=[], after=unseen, **LONG)
    pipeline.socket.settimeout(30)  # before the second request times out
    pipeline.socket.sendall(pipeline.encode("apply", ops=[ADD]) + following)
    assert pipeline.receive()["dot"]["sequence"] == 1


def test_a_peer_that_has_the_write_does_not_replace_the_local_disk(folder):
    keys = 'listen = "tcp://127.0.0.1:0"\nreplicate_before_sync = true\n'
    with Node(folder, "a", keys + SPACE) as a, Node(folder, "b", keys + SPACE) as b:
        a.dial(b)
        a.ask("apply", space="s", ops=[ADD], wait={"peers": 1}, **LONG)
        with failing_disk(a):
            once = {"space": "s", "ops": [ADD], "once": {"client": "c", "number": 1}}
            dot = a.ask("apply", **once, wait={"durable": False})["dot"]
            a.ask("wait_receipt", space="s", dot=dot, wait={"peers": 1}, **LONG)
            retried = a.answer("apply", **once, wait={"peers": 1}, **BRIEF)
            assert retried["error"]["code"] == "timeout"
