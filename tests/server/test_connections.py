"""Clients that are slow, many, or do not speak HTTP; and TLS."""

import json
import random
import select
import socket
import ssl
import subprocess
from pathlib import Path

import pytest
from http_client import HTTP, SPACE, Client, heard, make_certificate, rule
from real_nodes import PROGRAM, Node, put, wait_until

CONFIG = SPACE + rule("root", "operate") + HTTP
WRITE = json.dumps({"space": "s", "ops": [put("/a", 1)]}).encode()
CHUNKED = "Transfer-Encoding: chunked"


def answer_to(client: Client, said: bytes) -> bytes:
    connection = client.say(said)
    connection.shutdown(socket.SHUT_WR)
    return heard(connection)


def test_what_is_no_request_gets_one_answer_and_writes_nothing(node: Node, client: Client) -> None:
    def post(body: bytes, *more: str) -> bytes:
        return client.head("POST /v1/apply", *(more or [f"Content-Length: {len(body)}"])) + body

    large = b" " * (17 << 20)
    for status, cause, said in [
        (400, "not valid HTTP", b"hello\r\n\r\n"),
        (400, "truncated", post(WRITE)[:20]),
        (400, "truncated", post(WRITE + b" ")[:-1]),
        (400, "truncated", post(b"%x\r\n%s\r\n" % (len(WRITE), WRITE), CHUNKED)),
        (400, "JSON", post(WRITE[:-1])),
        (400, "JSON", post(b"space=s")),
        (400, "JSON object", post(b"[]")),
        (400, "too deep", post(b"[" * 100_000)),
        (400, "UTF-8", post(WRITE.replace(b"/a", b"/\xe9"))),
        (400, "not valid HTTP", post(WRITE, "Content-Length: 1", CHUNKED)),
        (400, "chunked", post(post(WRITE), "Transfer-Encoding: gzip")),
        (400, "%XX", client.head("GET /v1/export?space=%f")),
        (400, "twice", client.head("GET /v1/export?space=s&space=t")),
        (413, "16777216", post(WRITE + large)),
        (413, "16777216", post(b"", f"Content-Length: {2**62}", "Expect: 100-continue")),
        (413, "16777216", post(b"%x\r\n%s" % (2**40, large), CHUNKED)),
        (415, "Content-Encoding", post(b"", "Content-Encoding: gzip")),
        (431, "too long", post(b"", "X: " + "x" * 100_000)),
        (431, "too long", post(b"1;" + b"x" * 100_000, CHUNKED)),
    ]:
        head, body = answer_to(client, said).split(b"\r\n\r\n")
        assert head.startswith(b"HTTP/1.1 %d" % status), (said[:300], body)
        assert cause in json.loads(body)["error"]["message"]
    assert node.ask("export", space="s")["json"] == {}


def test_damaged_requests_harm_nobody(client: Client) -> None:
    chance = random.Random(1)
    after = "Rejoin-After: " + client.get("token", space="s")["token"]
    whole = [
        client.head("POST /v1/apply", CHUNKED) + b"%x\r\n%s\r\n0\r\n\r\n" % (len(WRITE), WRITE),
        client.head("GET /v1/read?space=s&paths=%5B%22/a%22%5D", after, "Origin: http://localhost"),
    ]
    for _ in range(1500):
        said = bytearray(chance.choice(whole))
        for _ in range(chance.randint(1, 3)):
            at = chance.randrange(len(said))
            said[at : at + chance.randint(0, 3)] = chance.choices(
                b"%&=?:,;[]\r\n \0\xff09f", k=chance.randint(0, 3)
            )
        answer = answer_to(client, said)
        is_unsupported = b"unknown HTTP method" in answer or b"Transfer-Encoding is" in answer
        statuses = (
            (b"HTTP/1.1 501", b"HTTP/1.1 400") if is_unsupported else (b"HTTP/1.1 2", b"HTTP/1.1 4")
        )
        assert answer.startswith(statuses), said
        answer.decode()


def test_one_connection_takes_several_requests_at_once(client: Client) -> None:
    chunks = b"".join(b"1\r\n%c\r\n" % byte for byte in WRITE) + b"0\r\n\r\n"
    said = client.head("POST /v1/apply", CHUNKED) + chunks
    said += client.head("HEAD /v1/export?space=s") + client.head("GET /v1/export?space=s")
    answers = answer_to(client, said)
    assert answers.count(b"200 OK") == 3 and answers.count(b'{"a":1}') == 1


def test_who_is_slow_is_sent_away(folder: Path) -> None:
    with Node(folder, "a", CONFIG + "client_timeout_ms = 300") as node:
        client = Client(node)
        assert heard(client.say(b"")) == b""
        for begun in [b"GET /", client.head("POST /v1/apply", "Content-Length: 9999")]:
            dripping = client.say(begun)
            while not select.select([dripping], [], [], 0.05)[0]:
                dripping.sendall(b"x")
            assert b" 408 " in dripping.recv(100)


def test_who_stops_reading_holds_up_nobody_and_loses_his_place(folder: Path) -> None:
    with Node(folder, "a", CONFIG + "client_timeout_ms = 2000\nconnections_max = 2") as node:
        client = Client(node)
        deaf = client.get("watch", space="s")
        assert (deaf.status, client.get("watch", space="s").status) == (200, 503)
        for number in range(40):
            node.ask("apply", space="s", ops=[put(f"/{number}", "x" * 500_000)])
        wait_until(lambda: client.get("watch", space="s").status == 200)


def test_neither_silent_connections_nor_streams_shut_others_out(folder: Path) -> None:
    with Node(folder, "a", CONFIG + "connections_max = 8\nclient_timeout_ms = 600000") as node:
        client = Client(node)
        streams = [client.get("watch", space="s") for _ in range(7)]
        assert [stream.status for stream in streams] == [200] * 6 + [503]
        assert client.request("GET", "/v1/feed?space=s", Accept="text/event-stream").status == 503
        silent = [client.say(b"") for _ in range(50)]
        assert client.request("POST", "/v1/apply", WRITE).status == 200
        assert [stream.event()["value"] for stream in streams[:6]] == [1] * 6
        assert {heard(connection) for connection in silent[:48]} == {b""}
        node.stop()


def test_a_small_device_refuses_a_body_that_would_not_fit(folder: Path) -> None:
    with Node(folder, "a", 'memory_max = "64MB"\n' + CONFIG) as node:
        client = Client(node)
        assert b" 413 " in answer_to(
            client, client.head("POST /v1/apply", "Content-Length: 250001")
        )


def test_tls_with_a_certificate_that_is_renewed(folder: Path) -> None:
    def ask(trust: ssl.SSLContext, line: str, body: bytes = b"") -> bytes:
        connection = trust.wrap_socket(client.say(b""), server_hostname="localhost")
        connection.sendall(
            client.head(line, f"Content-Length: {len(body)}", "Connection: close") + body
        )
        return heard(connection)

    files = f'certificate_file = "{folder}/certificate.pem"\nkey_file = "{folder}/key.pem"\n'
    old = make_certificate(folder)
    with Node(folder, "a", CONFIG + files + 'hosts = ["localhost"]') as node:
        client = Client(node)
        assert client.url.startswith("https://localhost:")
        long = b'"' + b"x" * 900_000 + b'"'
        assert b" 200 " in ask(old, "POST /v1/apply", WRITE.replace(b"1", long))
        assert long in ask(old, "GET /v1/export?space=s")
        # The node drops this connection at once, so a half-close could come too late and fail.
        assert b"HTTP" not in heard(client.say(client.head("GET /v1/hello")))

        old_key = (folder / "key.pem").read_text()
        new = make_certificate(folder)
        node.reload()
        with pytest.raises(ssl.SSLCertVerificationError):
            ask(old, "GET /")
        (folder / "key.pem").write_text(old_key)
        node.reload()
        assert b" 200 " in ask(new, "GET /")
        node.stop()
    failed = subprocess.run([PROGRAM, "node", "-c", node.config_file], capture_output=True)
    assert failed.returncode == 1 and b"the certificate's key" in failed.stderr
