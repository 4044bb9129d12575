"""/v1/attachments."""

import hashlib

import pytest
from attached import CHUNK, content, files
from http_client import HTTP, SPACE, Client, heard, query, rule
from real_nodes import Node, wait_until

DATA = content(1, 10 * CHUNK + 5)
SIZE = len(DATA)
UPLOAD = "/v1/attachments?space=s"


@pytest.fixture
def node(folder):
    rules = rule("root", "operate") + rule("reader", "read", "s", "/a")
    rules += rule("writer", "write", "s t", "/b") + rule("stranger", "write", "t")
    with Node(folder, "a", SPACE + '[[spaces]]\nname = "t"\n' + rules + HTTP) as running:
        yield running


def get(client, reference, space="s", **headers):
    fields = {"space": space, "reference": reference, "timeout_ms": 0}
    return client.request("GET", f"/v1/attachments?{query(fields)}", **headers)


def test_content_comes_back_whole_and_never_as_a_page(client):
    reference = client.request("POST", UPLOAD, DATA)["reference"]
    assert client.request("POST", UPLOAD, iter([DATA[:5], DATA[5:]]))["reference"] == reference
    reply = get(client, reference)
    assert (reply.status, reply.body) == (200, DATA)
    assert reply.headers["ETag"] == f'"{hashlib.sha256(DATA).hexdigest()}"'
    assert reply.headers["Content-Type"] == "application/octet-stream"
    assert reply.headers["Content-Disposition"] == "attachment"
    assert get(client, client.request("POST", UPLOAD, b"")["reference"]).body == b""
    form = client.request("POST", UPLOAD, b"--x", Content_Type="multipart/form-data; boundary=x")
    assert "--data-binary" in form["error"]["message"]


def test_ranges(client):
    reference = client.request("POST", UPLOAD, DATA)["reference"]
    for text, begin, end in [
        ("0-0", 0, 1),
        (f"{CHUNK - 1}-{5 * CHUNK}", CHUNK - 1, 5 * CHUNK + 1),
        ("7-", 7, SIZE),
        ("-9", SIZE - 9, SIZE),
        (f"3-{'9' * 30}", 3, SIZE),
    ]:
        reply = get(client, reference, Range=f"bytes={text}")
        assert (reply.status, reply.body) == (206, DATA[begin:end])
        assert reply.headers["Content-Range"] == f"bytes {begin}-{end - 1}/{SIZE}"
    for text in [f"bytes={SIZE}-", "bytes=-0"]:
        assert get(client, reference, Range=text).status == 416
    for text in ["bytes=5-1", "bytes=0-1,3-4", "lines=0-1", "bytes=-", "bytes"]:
        assert get(client, reference, Range=text).body == DATA
    assert get(client, reference, Range="bytes=0-1", If_Range='"other"').body == DATA


def test_access_takes_a_rule_for_the_space_and_the_whole_reference(node):
    reader, writer, stranger = (Client(node, name) for name in ["reader", "writer", "stranger"])
    reference = writer.request("POST", UPLOAD, DATA)["reference"]
    assert get(reader, reference).body == DATA
    assert reader.request("POST", UPLOAD, b"x").status == 403
    assert get(stranger, reference).status == 403
    assert get(Client(node, token=""), reference).status == 401
    assert get(stranger, reference, "t").status == 504

    prefix, sha256, size, _ = reference.split(":")
    guessed = get(reader, f"{prefix}:{sha256}:{size}:{sha256}")
    assert guessed.status == 504 and "no other node" in guessed["error"]["message"]
    assert reader.post("export", space="s", path="/rejoin.attachments").status == 403


def test_an_upload_that_breaks_off_or_is_too_large_leaves_nothing(node, client):
    head = client.head(f"POST {UPLOAD}", f"Content-Length: {SIZE}")
    with client.say(head + DATA[:-1]):
        wait_until(lambda: files(node), "the upload's file")
    wait_until(lambda: not files(node), "its removal")
    head = client.head(f"POST {UPLOAD}", f"Content-Length: {1 << 40}")
    with client.say(head) as connection:
        assert b"at most 64 GiB" in heard(connection)
