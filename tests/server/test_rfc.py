"""Rules of RFC 9110 (semantics), RFC 9112 (HTTP/1.1) and RFC 6750 (bearer tokens)."""

import http.client
import socket
import time
from email.utils import parsedate_to_datetime

from http_client import heard, token_of
from real_nodes import wait_until

AUTHORIZATION = f"Authorization: Bearer {token_of('root')}\r\n"
OWN = "Host: localhost\r\n" + AUTHORIZATION
CHUNKED = "Transfer-Encoding: chunked\r\n"
CHUNKS = "2\r\n{}\r\n0\r\n"


def statuses(client, request):
    """Of all responses, interim ones included."""
    connection = client.say(request.encode())
    connection.shutdown(socket.SHUT_WR)
    return [int(part[:3]) for part in heard(connection).split(b"HTTP/1.1 ") if part[:3].isdigit()]


def test_request_syntax(client):
    hello = f"GET /v1/hello HTTP/1.1\r\n{OWN}\r\n"
    post = f"POST /v1/hello HTTP/1.1\r\n{OWN}"
    continues = "Expect: 100-Continue\r\nContent-Length: 2\r\n\r\n{}"
    for expected, request in [
        # 9112 2.2: empty lines before a request
        ([200], "\r\n" + hello),
        ([200, 200], f"{post}Content-Length: 2\r\n\r\n{{}}\r\n{hello}\r\n"),
        # 9112 3 and 3.2: the target
        ([200], f"GET http://localhost/v1/export?space=s HTTP/1.1\r\n{OWN}\r\n"),
        ([200], "GET HTTPS://localhost:443 HTTP/1.1\r\nHost: example.org\r\n\r\n"),
        ([403], f"GET http://example.org/v1/hello HTTP/1.1\r\n{OWN}\r\n"),
        ([400], f"GET http://user@localhost/v1/hello HTTP/1.1\r\n{OWN}\r\n"),
        ([400], f"GET http:///v1/hello HTTP/1.1\r\n{OWN}\r\n"),
        ([400], f"GET v1/hello HTTP/1.1\r\n{OWN}\r\n"),
        ([200], f"OPTIONS * HTTP/1.1\r\n{OWN}\r\n"),
        ([200], f"GET /v1/%68ell%6F HTTP/1.1\r\n{OWN}\r\n"),
        ([404], f"GET /v1%2Fhello HTTP/1.1\r\n{OWN}\r\n"),
        ([414], f"GET /v1/hello?{'x' * 100_000} HTTP/1.1\r\n{OWN}\r\n"),
        # 9112 3.2: Host
        ([400], "GET / HTTP/1.1\r\n\r\n"),
        ([400], "GET http://localhost/ HTTP/1.1\r\n\r\n"),
        ([400], "GET / HTTP/1.1\r\nHost: localhost\r\nHost: localhost\r\n\r\n"),
        ([400], "GET / HTTP/1.1\r\nHost: local host\r\n\r\n"),
        ([400], "GET / HTTP/1.1\r\nHost: [::1\r\n\r\n"),
        ([200], f"GET /v1/hello HTTP/1.0\r\n{AUTHORIZATION}\r\n"),
        ([401], "GET /v1/hello HTTP/1.0\r\n\r\n"),
        ([403], "GET / HTTP/1.0\r\nHost: example.org\r\n\r\n"),
        # 9112 5.1 and 6: fields and framing
        ([400], f"GET /v1/hello HTTP/1.1\r\n{OWN}Name : value\r\n\r\n"),
        ([400], f"{post}Content-Length: 2\r\nContent-Length: 3\r\n\r\n{{}} "),
        ([400], f"{post}{CHUNKED}Content-Length: 2\r\n\r\n{CHUNKS}\r\n{hello}"),
        ([400], f"{post}Transfer-Encoding:\r\n\r\n{hello}"),
        ([400], f"POST /v1/hello HTTP/1.0\r\n{OWN}{CHUNKED}\r\n{CHUNKS}\r\n"),
        ([501], f"{post}Transfer-Encoding: gzip, chunked\r\n\r\n{CHUNKS}\r\n"),
        # 9112 7.1.2: trailers are not headers
        ([200], f"{post}{CHUNKED}\r\n{CHUNKS}Rejoin-After: x\r\n\r\n"),
        ([200, 200], f"{post}{CHUNKED}\r\n{CHUNKS}Authorization: Bearer x\r\n\r\n{hello}"),
        # 9110 9.1, 8.4.1 and 10.1.1: methods, codings and expectations
        ([501], f"BREW /v1/hello HTTP/1.1\r\n{OWN}\r\n"),
        ([405], f"PUT /v1/hello HTTP/1.1\r\n{OWN}\r\n"),
        ([200], f"{post}Content-Encoding: Identity\r\n\r\n"),
        ([100, 200], post + continues),
        ([200], f"POST /v1/hello HTTP/1.0\r\n{OWN}{continues}"),
    ]:
        assert statuses(client, request) == expected, request[:200]


def test_every_response_has_a_date(client):
    for url in ["/", "/healthz", "/none", "/v1/hello", "/v1/watch?space=s"]:
        date = client.request("GET", url).headers["Date"]
        assert date.endswith(" GMT")
        assert abs(parsedate_to_datetime(date).timestamp() - time.time()) < 300


def test_the_date_advances(client):
    first = client.request("GET", "/healthz").headers["Date"]
    wait_until(lambda: client.request("GET", "/healthz").headers["Date"] != first, "a later date")


def test_allow_lists_the_methods_that_work(client):
    for url in ["/", "/v1/hello", "/v1/apply", "/readyz"]:
        allowed = client.request("DELETE", url).headers["Allow"].split(", ")
        methods = ["GET", "HEAD", "POST", "PUT", "OPTIONS"]
        assert allowed == [one for one in methods if client.request(one, url).status != 405]


def test_conditional_requests_for_the_console(client):
    etag = client.request("HEAD", "/").headers["ETag"]
    for status, name, value in [
        (304, "If-None-Match", f"W/{etag}"),
        (304, "If-None-Match", f'"old", {etag}'),
        (304, "If-None-Match", "*"),
        (200, "If-None-Match", '"old"'),
        (200, "If-Match", etag),
        (412, "If-Match", f"W/{etag}"),
    ]:
        reply = client.request("GET", "/", **{name: value})
        assert (reply.status, reply.headers["Vary"]) == (status, "Origin"), value


def test_accept_selects_the_format_of_the_feed(client):
    for accept, streams in [
        ("Text/Event-Stream", True),
        ("application/json, text/event-stream", True),
        ("application/json;q=0.5, text/event-stream; charset=utf-8; q=0.6", True),
        ("application/json, text/event-stream;q=0", False),
        ("text/event-stream ; Q=0.000", False),
        ("text/event-stream;q=0.9, application/json", False),
        ("text/event-stream-not", False),
        ("*/*", False),
    ]:
        reply = client.request("HEAD", "/v1/feed?space=s", Accept=accept)
        assert (reply.headers["Content-Type"] == "text/event-stream") == streams, accept


def test_bearer_challenges(client):
    def challenge(command, **headers):
        connection = http.client.HTTPConnection("127.0.0.1", client.port)
        connection.request("POST", f"/v1/{command}", headers=headers)
        return connection.getresponse().headers["WWW-Authenticate"]

    realm = 'Bearer realm="rejoin"'
    assert challenge("hello") == challenge("hello", Authorization="Basic eDp5") == realm
    assert challenge("hello", Authorization="Bearer x") == realm + ', error="invalid_token"'
    assert challenge("ticket", **client.headers) == realm + ', error="insufficient_scope"'
    assert challenge("hello", Authorization=f"bEaReR  {token_of('root')}") is None
