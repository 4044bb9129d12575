"""A watch from a position, as server-sent events and in the CLI."""

import json
import subprocess

import pytest
from http_client import HTTP, SPACE, Client, rule
from real_nodes import PATIENCE, PROGRAM, Node

ANSWER = "/answers/text:a1"


def append(node, text):
    node.ask("apply", space="s", ops=[{"op": "splice", "path": ANSWER, "text": text}])


def test_last_event_id_replaces_the_position_of_the_url(node, client):
    append(node, "one ")
    stream = client.get("watch", space="s", path=ANSWER, position="0")
    assert stream.event() == {"append": "one ", "position": stream.last_id}
    append(node, "two")
    url = f"/v1/watch?space=s&path={ANSWER}&position=0"
    resumed = client.request("GET", url, Last_Event_ID=stream.last_id)
    assert resumed.event() == stream.event() == {"append": "two", "position": stream.last_id}
    assert client.request("GET", url, Last_Event_ID="rj1.x").status == 400


def test_positions_are_the_same_in_every_release(node, client):
    append(node, "héllo")
    node.ask("apply", space="s", ops=[{"op": "push", "path": "/log:l", "values": ["a", 1, None]}])
    streams = [client.get("watch", space="s", path=p, position="0") for p in (ANSWER, "/log:l")]
    assert [stream.event()["position"] for stream in streams] == [
        "5.ng02zdnj1eos",
        "3.1l2qcozjzxhji",
    ]


def test_the_bytes_of_a_streamed_answer_grow_linearly(node, client):
    def received(**fields):
        """The bytes of a response that reports each of 400 tokens of 6 bytes."""
        node.ask("apply", space="s", ops=[{"op": "delete", "path": "/answers"}])
        query = "".join(f"&{name}={value}" for name, value in fields.items())
        with client.say(client.head(f"GET /v1/watch?space=s&path={ANSWER}{query}")) as connection:
            lines, total = connection.makefile("rb"), 0
            for start in [b"data\n"] + [b"data: "] * 400:
                if start == b"data: ":
                    append(node, "token ")
                for line in lines:
                    total += len(line)
                    if line.startswith(start):
                        break
        return total

    appended, whole = received(position=0), received()
    print(f"{appended} bytes with a position, {whole} without")
    assert 2400 < appended < 40_000 and whole > 12 * appended


@pytest.mark.parametrize(
    "fields",
    [{"path": "/answers/a1"}, {"path": "/list:l"}, {"path": "/"}, {"values": False}],
)
def test_other_paths_and_options_are_refused(client, fields):
    reply = client.post("watch", **{"space": "s", "path": ANSWER, "position": "0"} | fields)
    assert reply.status in (400, 409) and "position" in reply["error"]["message"]


def test_a_limited_token_follows_only_its_paths(folder):
    with Node(folder, "a", SPACE + rule("ann", "read", "s", "/answers/a1") + HTTP) as node:
        ann = Client(node, "ann")
        assert ann.get("watch", space="s", path="/answers/text:a2", position="0").status == 403
        stream = ann.get("watch", space="s", path=ANSWER, position="0")
        append(node, "mine")
        assert stream.event()["append"] == "mine"


def test_the_cli_prints_the_appended_text(node):
    append(node, "one\x1b")
    command = [PROGRAM, "watch", "--socket", node.socket, "--position", "0", "-n", "1", ANSWER]
    assert json.loads(subprocess.check_output(command, timeout=PATIENCE))["append"] == "one\x1b"
