"""/healthz and /readyz, directly and behind nginx and HAProxy."""

import csv
import random
import resource
import socket

import pytest
from ballast import ballast
from http_client import HTTP, SPACE, Client, heard, rule
from proxies import haproxy, nginx
from real_nodes import Node, put, wait_until

CONFIG = SPACE + rule("root", "operate") + HTTP


def probe(client):
    return client.request("GET", "/healthz").status, client.request("GET", "/readyz").status


def fail_the_store(node):
    """Returns a function that repairs it."""
    before = resource.prlimit(node.process.pid, resource.RLIMIT_FSIZE)
    resource.prlimit(node.process.pid, resource.RLIMIT_FSIZE, (100_000, before[1]))
    large = put("/big", random.Random(1).randbytes(500_000).hex())
    node.ask("apply", space="s", ops=[large], wait={"durable": False})
    wait_until(lambda: node.ask("status")["storage_error"])
    return lambda: resource.prlimit(node.process.pid, resource.RLIMIT_FSIZE, before)


def test_probes_need_no_token_and_accept_any_host(node):
    client = Client(node, token="")
    for method in ["GET", "HEAD", "OPTIONS"]:
        for url in ["/healthz", "/readyz", "/readyz?verbose"]:
            for rest in [
                "HTTP/1.0",
                "HTTP/1.1",
                "HTTP/1.1\r\nHost: pod.cluster.local",
                "HTTP/1.1\r\nHost: \r\nOrigin: null\r\nAuthorization: Bearer wrong",
            ]:
                request = f"{method} {url} {rest}\r\nConnection: close\r\n\r\n"
                head, body = heard(client.say(request.encode())).split(b"\r\n\r\n")
                assert head.startswith(b"HTTP/1.1 200") and b"no-store" in head, request
                assert body == (b"" if method == "HEAD" else b"ok\n")
    assert client.request("POST", "/readyz").status == 405
    assert client.get("health").status == 401


def test_a_partitioned_node_is_ready_although_it_is_unhealthy(folder):
    with socket.socket() as unreachable:
        unreachable.bind(("127.0.0.1", 0))
        peers = f'[peers]\nb = "tcp://127.0.0.1:{unreachable.getsockname()[1]}"\n'
        with Node(folder, "a", CONFIG + peers) as node:
            client = Client(node)
            wait_until(lambda: not client.get("health")["healthy"])
            assert client.get("health").status == 200
            assert probe(client) == (200, 200)


def test_a_node_at_its_memory_limit_is_alive_but_not_ready(folder):
    with Node(folder, "a", CONFIG) as node:
        node.stop()
        node.configure('memory_max = "40MB"\n' + CONFIG)
        with ballast():
            client = Client(node.start())
        wait_until(lambda: client.post("apply", space="s", ops=[put("/more", 1)]).status == 413)
        assert probe(client) == (200, 503)


def test_the_metrics_address_serves_probes(folder):
    with Node(folder, "a", '[metrics]\nlisten = "127.0.0.1:0"\n' + CONFIG) as node:
        port = int(node.ask("status")["metrics"].split(":")[1])
        assert probe(Client(node, token="").through(port)) == (200, 200)


def test_readiness_follows_the_store_behind_nginx(folder, node):
    direct = Client(node, token="")
    location = f"location / {{ proxy_pass {direct.url}; proxy_set_header Host lb.example; }}"
    with nginx(folder, location) as port:
        client = direct.through(port)
        assert probe(client) == (200, 200)
        repair = fail_the_store(node)
        assert probe(client) == (200, 503)
        assert client.request("GET", "/readyz").body == b"not ready\n"
        repair()
        wait_until(lambda: probe(client) == (200, 200))


@pytest.mark.parametrize(
    ("check", "follows_store"),
    [("", False), ("/healthz", False), ("/readyz", True), ("HEAD /readyz HTTP/1.1", True)],
)
def test_haproxy_checks(folder, node, client, check, follows_store):
    def last_check():
        lines = proxy.request("GET", "/stats;csv").body.decode().splitlines()
        return next(row for row in csv.DictReader(lines) if row["svname"] == "a")["check_code"]

    backend = f"backend rejoin\n  option httpchk {check}\n"
    with haproxy(folder, backend + f"  server a 127.0.0.1:{client.port} check") as port:
        proxy = client.through(port)
        assert wait_until(last_check) == "200"
        assert proxy.post("apply", space="s", ops=[put("/a", 1)]).status == 200
        if follows_store:
            repair = fail_the_store(node)
            wait_until(lambda: last_check() == "503")
            repair()
            wait_until(lambda: last_check() == "200")
