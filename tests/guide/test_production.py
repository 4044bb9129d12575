"""examples/python/service.py on nodes and an nginx that are set up from docs/how-to/production.md.

The first region has two nodes behind nginx, and the second has one.
"""

import http.client
import http.server
import importlib.util
import itertools
import json
import os
import re
import subprocess
import threading
from contextlib import ExitStack, contextmanager
from functools import partial
from types import SimpleNamespace

import proxies
import pytest
from fastapi.testclient import TestClient
from real_nodes import PROGRAM, ROOT, Node, reserved_address, wait_until

import rejoin

PAGE = (ROOT / "docs/how-to/production.md").read_text()
EXAMPLE = ROOT / "examples/python/service.py"
TENANTS = ["acme", "globex"]


def block(language):
    (text,) = re.findall(rf"```{language}\n(.*?)```", PAGE, re.DOTALL)
    return text


def add_tenant(name, address, first, *others):
    script = block("bash").replace("acme", name).replace("new operator", f"new operator-{name}")
    script = script.replace("node.toml", str(first.config_file)).replace("127.0.0.1:7080", address)
    shell = ["bash", "-ec", f'rejoin() {{ "$PROGRAM" "$@"; }}\n{script}']
    output = subprocess.check_output(shell, env=os.environ | {"PROGRAM": PROGRAM}, text=True)
    rule = "\n[[access]]" + first.config_file.read_text().rpartition("[[access]]")[2]
    for node in others:
        node.config_file.write_text(node.config_file.read_text() + rule)
        node.reload()
        wait_until(lambda node=node: f"tenant-{name}" in node.hashes(), "the tenant's space")
    return output.rpartition("}")[2].strip()  # after the response to curl


class Outage(http.server.BaseHTTPRequestHandler):
    """Forwards to nginx until the write with the number `fails_at`, and then responds with 502."""

    def do_POST(self):
        relay, body = self.server, self.rfile.read(int(self.headers["Content-Length"]))
        relay.writes += self.path.endswith("/apply")
        status, headers, content = 502, {}, b""
        if relay.writes < relay.fails_at:
            nginx = http.client.HTTPConnection("127.0.0.1", relay.target)
            nginx.request("POST", self.path, body, dict(self.headers))
            response = nginx.getresponse()
            status, content = response.status, response.read()
            headers = {k: v for k, v in response.getheaders() if k.startswith("Rejoin")}
            nginx.close()
        self.send_response(status)
        for name, value in {**headers, "Content-Length": len(content)}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(content)

    def log_message(self, *_):
        pass


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    folder = tmp_path_factory.mktemp("p")
    with ExitStack() as running:
        names = ["eu1", "eu2", "us1"]
        peers, servers = ({name: reserved_address(running) for name in names} for _ in range(2))
        nodes = []
        for name in names:
            links = "".join(f'peers.{n} = "tcp://{at}"\n' for n, at in peers.items() if n != name)
            tables = block("toml").removeprefix('directory = "data"')
            tables = tables.replace("127.0.0.1:7080", servers[name])
            config = f'listen = "tcp://{peers[name]}"\n{links}{tables}'
            nodes.append(running.enter_context(Node(folder, name, config)))
        tokens = {tenant: add_tenant(tenant, servers["eu1"], *nodes) for tenant in TENANTS}
        config = block("nginx").replace("127.0.0.1:7081", servers["eu1"])
        config = config.replace("127.0.0.1:7082", servers["eu2"])
        upstream, server = config.split("server {\n  listen 127.0.0.1:7080;")
        port = running.enter_context(proxies.nginx(folder, server.rstrip()[:-1], upstream))
        yield SimpleNamespace(nodes=nodes, tokens=tokens, nginx=port, us=f"http://{servers['us1']}")


@pytest.fixture
def worker(cluster, monkeypatch):
    @contextmanager
    def start(*urls):
        monkeypatch.setenv("REJOIN_URL", ",".join(urls or [f"http://127.0.0.1:{cluster.nginx}"]))
        monkeypatch.setenv("TENANT_TOKENS", json.dumps(cluster.tokens))
        spec = importlib.util.spec_from_file_location("service", EXAMPLE)
        spec.loader.exec_module(service := importlib.util.module_from_spec(spec))
        with TestClient(service.app) as client:
            yield client

    return start


def put(client, path, **body):
    """Repeats the request after a 503, as the page asks."""
    responses = (client.put(path, json=body) for _ in itertools.count())
    return wait_until(lambda: (last := next(responses)).status_code != 503 and last)


def test_the_page_shows_the_code_of_the_example():
    assert block("python").partition("\n")[2] in EXAMPLE.read_text()


def test_a_tenant_has_only_its_own_threads(cluster, worker):
    with worker() as client:
        for thread in "first", "second":
            response = put(client, f"/acme/ada/threads/{thread}/messages/1", text="Hi")
            assert response.json()["messages"] == ["Hi", "You said: Hi"]
        wait_until(lambda: client.get("/acme/ada/threads").json()["threads"] == ["second", "first"])
        for other in "/globex/ada/threads", "/acme/bob/threads":
            assert client.get(other).json()["threads"] == []
    other = rejoin.connect(cluster.us, token=cluster.tokens["globex"])
    with other, pytest.raises(rejoin.Forbidden):
        other.space("tenant-acme").value()


def test_an_approval_takes_effect_once_in_any_region(cluster, worker, caplog):
    thread = "/acme/eve/threads/t"
    with worker() as here, worker(cluster.us) as there:
        (key,) = put(here, f"{thread}/messages/1", text="refund").json()["approvals"]
        response = put(there, f"{thread}/approvals/{key}", approved=True)
        assert response.json()["messages"][-1] == "Refunded."
        assert put(here, f"{thread}/approvals/{key}", approved=True).status_code == 409
    assert caplog.messages.count("refunded") == 1


def test_a_turn_is_answered_once_whichever_write_has_an_unknown_outcome(
    cluster, worker, monkeypatch
):
    monkeypatch.setattr(rejoin.aio, "connect", partial(rejoin.aio.connect, retry_for=0.2))
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Outage) as relay:
        threading.Thread(target=relay.serve_forever, daemon=True).start()
        relay.target, errors = cluster.nginx, []
        for relay.fails_at in itertools.count(1):
            relay.writes = 0
            path = f"/acme/sam/threads/{relay.fails_at}/messages/1"
            with worker(f"http://127.0.0.1:{relay.server_port}", cluster.us) as client:
                errors.append(client.put(path, json={"text": "Hi"}).json().get("error"))
                assert put(client, path, text="Hi").json()["messages"] == ["Hi", "You said: Hi"]
            if relay.writes < relay.fails_at:
                break
        relay.shutdown()
    assert errors.count("OutcomeUnknown") >= 3  # a turn has three checkpoints


def test_a_conversation_continues_without_a_node(cluster, worker):
    with worker() as client:
        put(client, "/acme/kim/threads/t/messages/1", text="before")
        cluster.nodes[0].kill()
        response = put(client, "/acme/kim/threads/t/messages/2", text="after")
    cluster.nodes[0].start()
    assert response.json()["messages"] == ["before", "You said: before", "after", "You said: after"]
