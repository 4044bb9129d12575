"""URLs, tokens, TLS, and the responses of proxies."""

import asyncio
import email.utils
import json
import select
import socket
import threading
import time

import pytest
from http_client import HTTP, SPACE, make_certificate, rule, token_of
from proxies import nginx
from real_nodes import Node

import rejoin


async def test_the_environment_names_the_nodes_and_the_token(cluster, monkeypatch):
    a, b = cluster("ab")
    a.kill()
    monkeypatch.setenv("REJOIN_URL", f" {a.url}/ , {b.url},\n")
    monkeypatch.setenv("REJOIN_TOKEN", f"\ufeff{token_of('root')}\r\n")
    async with rejoin.aio.connect() as node:
        assert node.name == "b" and token_of("root") not in repr(node)
    with pytest.raises(rejoin.Closed):
        await node.status()


@pytest.mark.parametrize(
    ("where", "token", "message"),
    [
        (None, "t", "set REJOIN_URL"),
        ([], "t", "list of URLs is empty"),
        ("tcp://127.0.0.1:7000", "t", r"endpoint for peers.*\[http\]"),
        ("127.0.0.1:7080", "t", "begins with http://"),
        ("ftp://127.0.0.1", "t", "expected a URL"),
        ("http://127.0.0.1:port", "t", "expected a URL"),
        ("http://", "t", "expected a URL"),
        ("http://ann:secret@127.0.0.1", "t", "pass token="),
        ("http://127.0.0.1", None, "rejoin access new"),
        ("http://127.0.0.1", "secret\r\nHeader: x", "printable ASCII"),
    ],
)
def test_bad_arguments_are_explained(monkeypatch, where, token, message):
    monkeypatch.delenv("REJOIN_URL", raising=False)
    monkeypatch.delenv("REJOIN_TOKEN", raising=False)
    with pytest.raises(rejoin.InvalidArgument, match=message) as refusal:
        rejoin.connect(where, token=token)
    assert "secret" not in str(refusal.value)


def test_open_refuses_a_url():
    with pytest.raises(rejoin.InvalidArgument, match=r"rejoin\.connect"):
        rejoin.open("https://127.0.0.1")


def test_every_request_has_a_user_agent(cluster, relay, connect):
    proxy = relay(*cluster("a"))
    space = connect(proxy).space("s")
    space["seat"] = "aisle"
    assert space.attachments.read(space.attachments.add(b"ticket")) == b"ticket"
    proxy.faults.append((403, {}))  # the relay cannot forward a stream
    with pytest.raises(rejoin.Forbidden):
        space.watch()
    assert {"hello", "apply", "watch"} < {command for command, _, _ in proxy.requests}
    for _, headers, _ in proxy.requests:
        assert headers["User-Agent"].partition("/")[0] == "rejoin-python"


def test_a_token_has_the_rights_of_its_rule(cluster, connect):
    (a,) = cluster("a")
    with pytest.raises(rejoin.Unauthorized):
        connect(a, rule="unknown")
    writer, reader = connect(a, rule="writer"), connect(a, rule="reader")
    writer.space("s")["x"] = 1
    assert reader.space("s").history()[0].author == "writer"
    with pytest.raises(rejoin.Forbidden):
        reader.space("s")["x"] = 2
    with pytest.raises(rejoin.Forbidden, match="omit"):
        writer.space("s", author="planner")["x"] = 2
    with pytest.raises(rejoin.Forbidden, match="add the space to the node's config"):
        writer.space("new")


def test_any_command_can_be_called(cluster, connect):
    node = connect(*cluster("a"))
    assert node.call("whoami")["name"] == "root"
    for command in "no/such command?", "watch":
        with pytest.raises(rejoin.InvalidArgument):
            node.call(command)
    with pytest.raises(rejoin.NotFound, match="no space"):
        node.call("token", space="typo")


async def test_tls_checks_the_certificate(tmp_path_factory, connect):
    folder = tmp_path_factory.mktemp("n")
    trusted = make_certificate(folder)
    files = f'certificate_file = "{folder}/certificate.pem"\nkey_file = "{folder}/key.pem"\n'
    with Node(folder, "a", SPACE + rule("root", "operate") + HTTP + files) as a:
        by_address = a.ask("status")["http"]
        url = by_address.replace("127.0.0.1", "localhost")
        with pytest.raises(rejoin.Unavailable, match="certificate verify failed"):
            connect(url, retry_for=600)
        with pytest.raises(rejoin.Unavailable, match="mismatch"):
            connect(by_address, tls=trusted, retry_for=600)
        with pytest.raises(rejoin.Unavailable):
            connect(url.replace("https", "http"), retry_for=0)
        space, large = connect(url, tls=trusted).space("s"), "ä" * 3_000_000
        async with space.aio.watch("a") as changes:
            space["a"] = large
            await space.aio["b"].put(large)
            assert (await anext(changes)).value == space["b"].value() == large
            asyncio.get_running_loop().call_soon(changes.close)
            assert await anext(changes, "end") == "end"


@pytest.mark.parametrize("is_date", [False, True])
def test_retry_after_is_honoured(cluster, relay, connect, is_date):
    proxy = relay(*cluster("a"))
    space = connect(proxy).space("s")
    allowed_at = int(time.time()) + 2 if is_date else time.time() + 1
    header = email.utils.formatdate(allowed_at, usegmt=True) if is_date else "1"
    proxy.faults.append((429, {"Retry-After": header}))
    space["x"] = 1
    assert time.time() >= allowed_at - 0.01


def test_a_long_retry_after_moves_to_another_url_or_fails(cluster, relay, connect):
    (a,) = cluster("a")
    proxy = relay(a)
    alone, with_spare = connect(proxy).space("s"), connect(proxy, a).space("s")
    busy = {"ok": False, "error": {"code": "busy", "message": "no connections", "where": ""}}
    proxy.requests.clear()
    proxy.faults += [(503, {"Retry-After": "3600"}, json.dumps(busy).encode())] * 2
    with pytest.raises(rejoin.Busy):
        alone["x"] = 1
    with pytest.raises(rejoin.Unavailable, match=r"retry after 3\d\d\d s"):
        alone["x"] = 1
    with_spare["x"] = 1
    assert len(proxy.requests) == 2


def test_retries_back_off(cluster, relay, connect):
    proxy = relay(*cluster("a"))
    space = connect(proxy, retry_for=1).space("s")
    proxy.requests.clear()
    proxy.faults += [(503, {})] * 100
    with pytest.raises(rejoin.Unavailable, match="HTTP status 503"):
        space.value()
    assert 2 <= len(proxy.requests) <= 7


def test_a_busy_step_is_not_a_busy_node(cluster, relay, connect):
    proxy = relay(*cluster("a"))
    space = connect(proxy).space("s")
    step = {"session": "s1", "step": "book"}
    claim = {"op": "claim", **step, "for_ms": 600_000}
    space.call("apply", ops=[{"op": "plan", **step}, {**claim, "worker": "one"}])
    proxy.requests.clear()
    with pytest.raises(rejoin.Busy, match="holds the step"):
        space.call("apply", ops=[{**claim, "worker": "two"}])
    assert len(proxy.requests) == 1


def test_the_refusals_of_a_proxy_are_explained(cluster, connect, tmp_path):
    (a,) = cluster("a")
    locations = f"location /db/ {{ proxy_pass {a.url}/; }} location / {{ return 404; }}"
    with nginx(tmp_path, locations) as port:
        with pytest.raises(rejoin.Unavailable, match=r"404.*check the URL"):
            connect(f"http://127.0.0.1:{port}")
        space = connect(f"http://127.0.0.1:{port}/db").space("s")
        with pytest.raises(rejoin.LimitExceeded, match="client_max_body_size"):
            space["x"] = "x" * 8_000_000
        space["x"] = 1


def test_a_server_that_is_not_http_is_named(connect):
    with socket.create_server(("127.0.0.1", 0)) as server:

        def greet():
            with server.accept()[0] as client:
                client.recv(4096)
                client.sendall(b"-ERR unknown command\r\n\r\n")
                client.recv(1)

        threading.Thread(target=greet).start()
        with pytest.raises(rejoin.Unavailable, match="not HTTP"):
            connect(f"http://127.0.0.1:{server.getsockname()[1]}", retry_for=0)


async def test_calls_work_without_poll_and_add_reader(cluster, connect, monkeypatch):
    """Windows has neither."""

    def unsupported(*_):
        raise NotImplementedError

    space = connect(*cluster("a")).space("s")
    with monkeypatch.context() as patch:
        patch.delattr(select, "poll")
        patch.setattr(asyncio.get_running_loop(), "add_reader", unsupported)
        patch.setattr(asyncio.get_running_loop(), "add_writer", unsupported)
        async with space.aio.watch("a") as changes:
            await asyncio.gather(*(space.aio.counter("n").add(1) for _ in range(50)))
            await space.aio["a"].put("x" * 8_000_000)
            assert len((await anext(changes)).value) == 8_000_000
        assert space.get("n") == 50
