"""wss:// links between two nodes, directly and through proxies, and the error of each hop."""

import json
import signal
import socket
import ssl
import subprocess
from contextlib import contextmanager
from pathlib import Path
from types import SimpleNamespace
from urllib.error import HTTPError
from urllib.request import urlopen

import pytest
from attached import arrives, content, download, upload
from forward_proxy import ForwardProxy
from hubs import agree, error_of
from proxies import installed, running
from real_nodes import wait_until

SPACE = '[[spaces]]\nname = "s"\n'


def port_of(hub):
    return int(hub.ask("status")["http"].rpartition(":")[2])


def start_hub(chain, has_tls=True, accepts=True, known="edge"):
    tls = f'certificate_file = "{chain.folder}/certificate.pem"\n'
    tls += f'key_file = "{chain.folder}/key.pem"\n'
    chain.key("hub")
    return chain.host(
        "hub",
        f'key_file = "{chain.folder}/hub.key"\n[keys]\nedge = {json.dumps(chain.key(known))}\n'
        f'[http]\nlisten = "127.0.0.1:0"\n{tls * has_tls}'
        f"[wss]\naccept = {json.dumps(accepts)}\n{SPACE}",
    ).start()


def start_edge(chain, endpoint, wss="", trusts=True, expected="hub"):
    chain.key("edge")
    ca_file = f'ca_file = "{chain.folder}/certificate.pem"\n'
    return chain.host(
        "edge",
        f'listen = ""\nkey_file = "{chain.folder}/edge.key"\n[peers]\nhub = "{endpoint}"\n'
        f"[keys]\nhub = {json.dumps(chain.key(expected))}\n[wss]\n{ca_file * trusts}{wss}{SPACE}",
    ).start()


def exchange_writes(hub, edge, value=1):
    hub.put("s", "/down", value)
    edge.put("s", "/up", value)
    edge.wait_for("s", "/down", value)
    hub.wait_for("s", "/up", value)


def proxy_to(port, login=None):
    return ForwardProxy([SimpleNamespace(server=SimpleNamespace(server_port=port))], login)


@contextmanager
def tls_terminator(chain, hub, timeout):
    """HAProxy, which closes a WebSocket that is quiet for `timeout`. Yields its port."""
    both = chain.folder / "both.pem"
    both.write_text(
        "".join((chain.folder / f"{n}.pem").read_text() for n in ["certificate", "key"])
    )
    with running(
        [installed("haproxy"), "-db", "-f"],
        chain.folder / "haproxy.cfg",
        f"global\n  maxconn 50\ndefaults\n  mode http\n  timeout tunnel {timeout}\n"
        "  timeout connect 1m\n  timeout client 1m\n  timeout server 1m\n"
        f"listen front\n  bind ADDRESS ssl crt {both}\n  stats uri /stats\n"
        f"  server hub 127.0.0.1:{port_of(hub)}\n",
    ) as port:
        yield port


def test_large_transfers_cross_in_both_directions_while_the_reader_stalls(chain):
    hub = start_hub(chain)
    edge = start_edge(chain, f"wss://localhost:{port_of(hub)}")
    exchange_writes(hub, edge)
    for writer, reader in [(hub, edge), (edge, hub)]:
        reader.suspend()
        for number in range(8):
            writer.put("s", f"/{writer.name}{number}", content(number, 1 << 20).hex())
        reader.process.send_signal(signal.SIGCONT)
        data = content(writer.name, 3 << 20)
        reference = upload(writer, data, f"/file-{writer.name}")
        arrives(reader, reference)
        assert download(reader, reference) == data
    agree("s", hub, edge)
    hub.stop()
    edge.stop()


@pytest.mark.parametrize("source", ["config", "HTTPS_PROXY", "https_proxy"])
def test_a_proxy_gets_its_login(chain, monkeypatch, source):
    hub = start_hub(chain)
    with proxy_to(port_of(hub), "ada:p@ss") as proxy:
        url = f"http://ada:p%40ss@127.0.0.1:{proxy.server.server_port}"
        if source != "config":
            monkeypatch.setenv(source, url)
        setting = f'proxy = "{url}"\n' * (source == "config")
        exchange_writes(hub, start_edge(chain, f"wss://localhost:{port_of(hub)}", setting))
        assert ("CONNECT", port_of(hub)) in proxy.requests


@pytest.mark.parametrize(("no_proxy", "setting"), [("a,localhost", ""), ("", 'proxy = "none"\n')])
def test_the_proxy_of_the_environment_can_be_bypassed(chain, monkeypatch, no_proxy, setting):
    hub = start_hub(chain)
    with proxy_to(port_of(hub)) as proxy:
        monkeypatch.setenv("HTTPS_PROXY", f"127.0.0.1:{proxy.server.server_port}")
        monkeypatch.setenv("NO_PROXY", no_proxy)
        exchange_writes(hub, start_edge(chain, f"wss://localhost:{port_of(hub)}", setting))
        assert proxy.requests == []


@pytest.mark.parametrize(("ping_ms", "is_kept"), [(200, True), (3_600_000, False)])
def test_pings_keep_an_idle_link_open(chain, ping_ms, is_kept):
    chain.timers = "exchange_interval_ms = 5000\n"
    hub = start_hub(chain, has_tls=False)
    trust = ssl.create_default_context(cafile=chain.folder / "certificate.pem")
    with tls_terminator(chain, hub, "2s") as port, proxy_to(port) as proxy:
        setting = f'proxy = "127.0.0.1:{proxy.server.server_port}"\nping_interval_ms = {ping_ms}\n'
        edge = start_edge(chain, f"wss://localhost:{port}", setting)
        exchange_writes(hub, edge)
        connections = len(proxy.requests)

        def seconds_since_start():
            with urlopen(f"https://localhost:{port}/stats;csv", context=trust) as page:
                names, *rows = (line.split(",") for line in page.read().decode().splitlines())
            return int(next(row for row in rows if row[1] == "hub")[names.index("lastsess")])

        wait_until(lambda: len(proxy.requests) > connections or seconds_since_start() > 8)
        assert (len(proxy.requests) == connections) == is_kept
        exchange_writes(hub, edge, 2)


def test_a_certificate_from_the_future_is_accepted_and_an_expired_one_is_not(chain):
    def certify(days):
        (library,) = Path("/usr/lib").glob("*/faketime/libfaketime.so.1")
        command = f"env LD_PRELOAD={library} FAKETIME={days:+}d"
        command += " openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=a"
        command += " -addext subjectAltName=DNS:localhost -keyout key.pem -out certificate.pem"
        subprocess.run(command.split(), cwd=chain.folder, check=True, capture_output=True)

    hub = start_hub(chain, has_tls=False)
    certify(-100)
    with tls_terminator(chain, hub, "1m") as port:
        edge = start_edge(chain, f"wss://localhost:{port}")
        edge.wait_for_health("the certificate of localhost is not valid: certificate has expired")
    edge.stop()
    certify(100)
    with tls_terminator(chain, hub, "1m") as port:
        exchange_writes(hub, start_edge(chain, f"wss://localhost:{port}"))


@pytest.mark.parametrize(
    ("hub_has", "endpoint", "edge_has", "expected"),
    [
        ({}, "localhost:PORT", {"trusts": False}, "is not valid: self-signed certificate; add"),
        ({}, "127.0.0.1:PORT", {}, "of 127.0.0.1 is not valid: IP address mismatch"),
        ({"has_tls": False}, "localhost:PORT", {}, "the TLS handshake with localhost:PORT failed"),
        (
            {"accepts": False},
            "localhost:PORT",
            {},
            "upgrade at localhost:PORT/peer failed: HTTP 404",
        ),
        ({}, "localhost:PORT/a/", {}, "upgrade at localhost:PORT/a/peer failed: HTTP 404"),
        ({"known": "other"}, "localhost:PORT", {}, "it rejects this node's public key"),
        ({}, "localhost:PORT", {"expected": "other"}, "does not have the public key configured"),
    ],
)
def test_an_error_names_its_hop(chain, hub_has, endpoint, edge_has, expected):
    port = str(port_of(start_hub(chain, **hub_has)))
    edge = start_edge(chain, "wss://" + endpoint.replace("PORT", port), **edge_has)
    edge.wait_for_health(expected.replace("PORT", port))
    edge.stop()
    assert edge.log().count(expected.replace("PORT", port)) == 1


def test_an_error_names_the_proxy_but_not_its_password(chain):
    def fails(proxy, target, expected):
        edge = start_edge(chain, f"wss://localhost:{target}", f'proxy = "{proxy}"\n')
        edge.wait_for_health(expected)
        assert "hunter" not in edge.log() + edge.health()
        edge.stop()

    port = port_of(start_hub(chain))
    with proxy_to(port, "ada:hunter2") as proxy, socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        address, down = (f"127.0.0.1:{s.getsockname()[1]}" for s in [proxy.server.socket, closed])
        refusal = f"the proxy {address} does not connect to localhost"
        fails(f"ada:hunter3@{address}", port, f"{refusal}:{port}: HTTP 407")
        fails(f"ada:hunter2@{address}", closed.getsockname()[1], "HTTP 403 Forbidden; allow")
        fails(
            f"ada:hunter2@{down}", port, f"cannot connect to the proxy {down}: Connection refused"
        )


@pytest.mark.parametrize("page_bytes", [6000, 50_000])
def test_a_proxy_is_reported_by_its_status_although_a_long_page_follows(chain, page_bytes):
    with socket.create_server(("127.0.0.1", 0)) as proxy:
        setting = f'proxy = "127.0.0.1:{proxy.getsockname()[1]}"\n'
        edge = start_edge(chain, "wss://localhost:1", setting)
        with proxy.accept()[0] as connection:
            assert connection.recv(4096).startswith(b"CONNECT")
            edge.suspend()  # so that it finds the page and the end of the stream together
            connection.sendall(b"HTTP/1.1 403 Forbidden\r\n\r\n" + b"x" * page_bytes)
        edge.process.send_signal(signal.SIGCONT)
        wait_until(lambda: "the proxy" in edge.log(), "the refusal")
        assert "HTTP 403" in edge.log()


def test_a_stop_does_not_wait_for_a_server_that_never_answers(chain):
    with socket.create_server(("127.0.0.1", 0)) as mute:
        edge = start_edge(chain, f"wss://127.0.0.1:{mute.getsockname()[1]}")
        with mute.accept()[0] as connection:
            assert connection.recv(1)
            edge.stop()
    assert "no response" not in edge.log()


def test_a_request_without_an_upgrade_is_refused(chain):
    with pytest.raises(HTTPError, match="426"):
        urlopen(f"http://127.0.0.1:{port_of(start_hub(chain, has_tls=False))}/peer")


@pytest.mark.parametrize(
    ("config", "expected"),
    [
        ('http.listen = "127.0.0.1:0"\nwss.accept = true', "requires key_file"),
        ("wss.accept = true", "requires http.listen"),
        ('wss.proxy = "socks5://ada:hunter2@proxy"', "expected an HTTP proxy"),
        ('wss.ca_file = "FOLDER/key.pem"', "key.pem: no certificate or crl found"),
        ('peers.hub = "wss://127.0.0.1/?a"', "expected one like wss://"),
    ],
)
def test_a_wrong_config_is_refused(chain, config, expected):
    checked = chain.host("a", config.replace("FOLDER", str(chain.folder)) + "\n").run(
        "node", "--check"
    )
    assert expected in error_of(checked)
    assert "hunter2" not in checked.stderr
