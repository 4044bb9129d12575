"""`--check` accepts exactly the endpoints with which a node starts, in a private network."""

import json
import select
import socket
import subprocess

from pods import clean_environment, isolated
from real_nodes import PATIENCE, PROGRAM

NOT_LOCAL = "192.0.2.1"
ANY_NETWORK = """plaintext_links = true
http.plaintext = true
redis.plaintext = true
redis.durable = false
"""


def config_file(folder, key, value, more=""):
    """`key` is on the first line."""
    file = folder / "node.toml"
    file.write_text(f'{key} = {json.dumps(value)}\nname = "a"\n{more}')
    return file


def check(file):
    command = [PROGRAM, "node", "--check", "--config", file]
    environment = clean_environment(file.parent)
    return subprocess.run(command, env=environment, cwd=file.parent, capture_output=True, text=True)


def starts(file):
    command = [PROGRAM, "node", "--config", file]
    environment = clean_environment(file.parent)
    with subprocess.Popen(
        command, env=environment, cwd=file.parent, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL
    ) as node:
        is_ready = b"is ready" in node.stdout.readline()
        if is_ready:
            node.terminate()
        assert node.wait(PATIENCE) == (0 if is_ready else 1)
    return is_ready


def compare(folder, key, accepted=(), rejected=(), more=""):
    for value in [*accepted, *rejected]:
        file = config_file(folder, key, value, more)
        done = check(file)
        assert starts(file) == (value in accepted), (key, value)
        assert done.returncode == (0 if value in accepted else 1), (key, value, done.stderr)
        assert value in accepted or f"node.toml:1: {key}: " in done.stderr, done.stderr


MALFORMED = [
    "tcp://127.0.0.1",
    "tcp://127.0.0.1:",
    "tcp://127.0.0.1:70000",
    "tcp://127.0.0.1:-1",
    "tcp://127.0.0.1:7000/",
    "tcp://127.0.0.1:7000 ",
    "tcp:// 127.0.0.1:7000",
    "tcp://:7000",
    "tcp://::1:7000",
    "tcp://[127.0.0.1]:7000",
    "TCP://127.0.0.1:7000",
    "http://127.0.0.1:7000",
    "ipc:///tmp/a",
    "127.0.0.1",
]


@isolated
def test_listen(folder, dns):
    accepted = ["", ":7000", "tcp://*:*", "lo:7000", "[::1]:0", "tcp://localhost:07000", "127.1:80"]
    absent = ["nosuchdevice:7000", f"{NOT_LOCAL}:7000", "[fd00::7]:7000"]
    compare(folder, "listen", accepted, MALFORMED + absent, ANY_NETWORK)


@isolated
def test_peers(folder, dns):
    accepted = ["not-yet.test:7000", "_b.test:1", "[::1]:1", "127.0.0.1:0", "b*.test:1"]
    hosts = ["*", "user@b.test", "b test", "b.test/path", "b\u00fc.test", "${HOST}", "%b"]
    rejected = ["127.0.0.1:*", *(f"tcp://{host}:7000" for host in hosts)]
    compare(folder, "peers.b", accepted, MALFORMED + rejected, ANY_NETWORK)


@isolated
def test_discover_and_advertise(folder, dns):
    more = ANY_NETWORK + 'listen = "127.0.0.1:7000"\n'
    rejected = [["b.test"], ["b.test:70000"], ["*:7000"], ["udp://b.test:1"]]
    compare(folder, "overlay.discover", [["b.test:7000"], ["_peer._tcp.test"]], rejected, more)
    compare(folder, "overlay.advertise", ["a.test:7000", "tcp://a.test"], ["a.test"], more)
    for value, is_usable in [("a.test:7000", True), ("tcp://a.test", False), ("a.test:*", False)]:
        warnings = check(config_file(folder, "overlay.advertise", value, more)).stderr
        assert ("other nodes cannot connect" not in warnings) == is_usable


@isolated
def test_servers(folder, dns):
    rejected = ["tcp://127.0.0.1:7080", "127.0.0.1:70000", "127.0.0.1:*", f"{NOT_LOCAL}:7080"]
    for key in ["http.listen", "metrics.listen", "redis.listen"]:
        compare(folder, key, ["localhost:7080", "[::1]:0"], rejected, ANY_NETWORK)


@isolated
def test_listeners_that_share_a_port(folder, dns):
    more = ANY_NETWORK + 'listen = "127.0.0.1:7000"\nhttp.listen = "127.0.0.1:7080"\n'
    for key in ["metrics.listen", "redis.listen"]:
        compare(folder, key, ["[::1]:7000"], ["127.0.0.1:7000", ":7080", "[::]:7080"], more)


@isolated
def test_admin_socket(folder, dns):
    (folder / "file").touch()
    rejected = ["s" * 108, "file", "file/s", "absent/s", "data/absent/s"]
    compare(folder, "admin_socket", ["s" * 107], rejected)
    # In each of these, the data directory does not exist yet.
    compare(folder, "admin_socket", ["one/s"], more='directory = "one/data"')
    compare(folder, "admin_socket", ["./two/s"], more='directory = "two/"')
    compare(folder, "admin_socket", rejected=["three"], more='directory = "three"')
    compare(folder, "directory", ["d" * 96], ["d" * 97])


def test_a_runtime_directory_may_be_created_later(tmp_path):
    done = check(config_file(tmp_path, "admin_socket", f"/run/{tmp_path.name}/admin.sock"))
    assert done.returncode == 0 and "the service manager must create it" in done.stderr


def test_a_running_node_and_its_peers_are_left_alone(tmp_path):
    with socket.create_server(("127.0.0.1", 0)) as port, socket.socket(socket.AF_UNIX) as admin:
        admin.bind(str(tmp_path / "s"))
        admin.listen()
        address = f"127.0.0.1:{port.getsockname()[1]}"
        more = f'admin_socket = "s"\npeers.b = "{address}"\n'
        assert check(config_file(tmp_path, "listen", address, more)).returncode == 0
        assert (tmp_path / "s").is_socket()
        assert select.select([port, admin], [], [], 0)[0] == []
