"""Nodes that serve HTTP, and a relay that loses their requests and responses."""

import http.client
import http.server
import socket
import threading
from collections import deque
from contextlib import ExitStack, suppress
from urllib.parse import urlsplit

import pytest
from http_client import HTTP, SPACE, rule, token_of
from real_nodes import Node, put, wait_until

import rejoin

RULES = rule("root", "operate") + rule("writer", "write") + rule("reader", "read")


class Member(Node):
    """Keeps its ports across restarts."""

    def __init__(self, folder, name, spaces):
        self._reservations = [socket.socket(), socket.socket()]
        for reservation in self._reservations:  # the node can bind it too, and others cannot
            reservation.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            reservation.bind(("127.0.0.1", 0))
        self.port, peer_port = (each.getsockname()[1] for each in self._reservations)
        self.url = f"http://127.0.0.1:{self.port}"
        self.endpoint = f"tcp://127.0.0.1:{peer_port}"
        self._tables = spaces + RULES + HTTP.replace(":0", f":{self.port}")
        super().__init__(folder, name)

    def link(self, peers):
        lines = "".join(f'{peer.name} = "{peer.endpoint}"\n' for peer in peers if peer is not self)
        keys = f'listen = "{self.endpoint}"\nexchange_interval_ms = 50\n'
        self.configure(f"{keys}[peers]\n{lines}{self._tables}")

    def value(self, path):
        (result,) = self.ask("read", space="s", paths=[path])["results"]
        return result and result["value"]

    def isolate(self, *others, up=False):
        for other in others:
            self.ask("link", peer=other.name, up=up)

    def __exit__(self, *_):
        self.kill()
        for reservation in self._reservations:
            reservation.close()


@pytest.fixture
def cluster(tmp_path_factory):
    """`cluster("ab")` starts two linked nodes with the space `s`."""
    with ExitStack() as running:

        def start(names, spaces=SPACE):
            folder = tmp_path_factory.mktemp("n")
            members = [Member(folder, name, spaces) for name in names]
            for member in members:
                member.link(members)
                running.enter_context(member)
            if spaces and len(members) > 1:
                # A node refuses requests for an empty space until its peers have reported.
                everywhere = {"wait": {"peers": len(members) - 1}, "timeout_ms": 60_000}
                for member in members:
                    for operation in (put("/linked", True), {"op": "delete", "path": "/linked"}):
                        member.ask("apply", space="s", ops=[operation], **everywhere)
            return members

        yield start


@pytest.fixture
def connect():
    with ExitStack() as clients:

        def to(*servers, rule="root", **options):
            urls = [getattr(server, "url", server) for server in servers]
            return clients.enter_context(rejoin.connect(urls, token=token_of(rule), **options))

        yield to


@pytest.fixture
def eventually():
    return wait_until


class Forwarder(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def do_POST(self):
        relay, command = self.server, self.path.rpartition("/")[2]
        body = self.rfile.read(int(self.headers["Content-Length"]))
        relay.requests.append((command, dict(self.headers), body))
        fault = relay.faults.popleft() if relay.faults and command != "hello" else None
        if isinstance(fault, tuple):
            return self.respond(*fault)
        self.close_connection = fault is not None
        if fault == "lose request":
            return None
        relay.targets.rotate()
        node = http.client.HTTPConnection(urlsplit(relay.targets[0].url).netloc)
        with suppress(OSError):
            node.request("POST", self.path, body, dict(self.headers))
            response = node.getresponse()
            content = response.read()
            if callable(fault):
                fault()
            elif fault != "lose response":
                headers = {k: v for k, v in response.getheaders() if k.startswith("Rejoin")}
                self.respond(response.status, headers, content, is_cut=fault == "truncate")
            return node.close()
        self.respond(502, {}, b"<html>Bad Gateway</html>")

    def respond(self, status, headers, body=b"", is_cut=False):
        self.send_response(status)
        for name, value in {**headers, "Content-Length": len(body)}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body[:-5] if is_cut else body)

    def log_message(self, *_):
        pass


@pytest.fixture
def relay():
    """`relay(a, b)` balances between nodes. Each of its `faults` applies to one request.

    A fault is "lose request", "lose response", "truncate", a function to call instead of sending
    the response, or the status, headers and body of a response to send instead of forwarding.
    """
    with ExitStack() as running:

        def start(*targets):
            server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Forwarder)
            running.enter_context(server)
            server.url = f"http://127.0.0.1:{server.server_port}"
            server.targets, server.faults, server.requests = deque(targets), deque(), []
            threading.Thread(target=server.serve_forever, args=[0.01]).start()
            running.callback(server.shutdown)
            return server

        yield start
