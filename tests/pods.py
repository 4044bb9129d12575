"""Nodes that are configured by variables, in a network of their own that has a DNS server."""

import fcntl
import functools
import http.client
import os
import socket
import struct
import subprocess
import sys
import threading
from pathlib import Path

import pytest
from real_nodes import PATIENCE, PROGRAM, ROOT, Node, wait_until

TOKEN = "a-token-of-some-length"
A, AAAA, SRV = 1, 28, 33


def clean_environment(home):
    """This process's, without the variables that would configure a node."""
    kept = {k: v for k, v in os.environ.items() if not k.startswith(("REJOIN_", "XDG_"))}
    return kept | {"HOME": str(home)}


def isolated(test):
    """Runs `test(folder, dns)` in new network and mount namespaces, with only a loopback device."""

    def outer(tmp_path):
        unshare = ["unshare", "--map-root-user", "--net", "--mount"]
        if subprocess.run([*unshare, "true"], capture_output=True).returncode != 0:
            pytest.skip("this system does not allow user namespaces")
        call = "import pods, sys; pods.run_isolated(*sys.argv[1:])"
        arguments = [test.__code__.co_filename, test.__name__, tmp_path]
        environment = os.environ | {"PYTHONPATH": f"{ROOT / 'tests'}:{ROOT / 'python'}"}
        subprocess.run(
            [*unshare, sys.executable, "-c", call, *arguments], env=environment, check=True
        )

    outer.inner = test
    return outer


def run_isolated(file, name, folder):
    folder = Path(folder)
    set_flags, up = 0x8914, 1
    with socket.socket() as any_socket:
        fcntl.ioctl(any_socket, set_flags, struct.pack("16sH22x", b"lo", up))
    (folder / "resolv.conf").write_text("nameserver 127.0.0.1\noptions timeout:1 attempts:1\n")
    subprocess.run(["mount", "--bind", folder / "resolv.conf", "/etc/resolv.conf"], check=True)
    module = {"__name__": "isolated"}
    exec(compile(Path(file).read_text(), file, "exec"), module)
    try:
        module[name].inner(folder, NameServer())
    except BaseException:
        for pod in Pod.all:
            print(f"---- {pod.name}\n{pod.log()}")
        raise
    finally:
        for pod in Pod.all:
            pod.kill()


def encoded_name(name):
    return b"".join(bytes([len(label)]) + label.encode() for label in name.split(".")) + b"\0"


class NameServer:
    """`records` maps a name to its addresses, or to the (target, port) of its SRV records."""

    def __init__(self):
        self.records = {}
        self.socket = socket.socket(type=socket.SOCK_DGRAM)
        self.socket.bind(("127.0.0.1", 53))
        threading.Thread(target=self._serve, daemon=True).start()

    def _serve(self):
        while True:
            query, client = self.socket.recvfrom(4096)
            self.socket.sendto(self._answer(query), client)

    def _answer(self, query):
        labels, at = [], 12
        while query[at]:
            labels.append(query[at + 1 : at + 1 + query[at]].decode())
            at += 1 + query[at]
        (wanted,) = struct.unpack_from("!H", query, at + 1)
        records = self.records.get(".".join(labels))
        found = [data for kind, data in map(self._encoded, records or []) if kind == wanted]
        flags = 0x8580 | (3 if records is None else 0)
        answers = (struct.pack("!HHHIH", 0xC00C, wanted, 1, 0, len(data)) + data for data in found)
        head = query[:2] + struct.pack("!5H", flags, 1, len(found), 0, 0)
        return head + query[12 : at + 5] + b"".join(answers)

    @staticmethod
    def _encoded(record):
        if isinstance(record, tuple):
            return SRV, struct.pack("!3H", 0, 1, record[1]) + encoded_name(record[0])
        if ":" in record:
            return AAAA, socket.inet_pton(socket.AF_INET6, record)
        return A, socket.inet_aton(record)


class Pod(Node):
    """A node that listens at `address` and discovers the others at peers.test."""

    all: list["Pod"] = []  # noqa: RUF012

    def __init__(self, folder, name, address, **variables):
        super().__init__(folder, name)
        self.folder, self.address, self.variables = folder, address, variables
        self.log_file.touch()
        self.all.append(self)
        if not (folder / "cluster.key").exists():
            (folder / "token").write_text(TOKEN + "\n")
            (folder / "cluster.key").write_text("5a" * 32 + "\n")
            (folder / "cluster.key").chmod(0o440)  # as a mounted Secret, which root owns

    def launch(self):
        host = f"[{self.address}]" if ":" in self.address else self.address
        variables = {
            "NAME": self.name,
            "DIRECTORY": self.directory,
            "LISTEN": f"{host}:7000",
            "HTTP_LISTEN": f"{host}:7080",
            "KEY_FILE": self.folder / "cluster.key",
            "SPACES": "s",
            "ACCESS": '[{"name": "app", "spaces": ["*"], "may": "operate"}]',
            "ACCESS_0_TOKEN_FILE": self.folder / "token",
            "OVERLAY_DISCOVER": "peers.test:7000",
            "OVERLAY_DISCOVER_INTERVAL_MS": "300ms",
            "EXCHANGE_INTERVAL_MS": 200,
            "PEER_TIMEOUT_MS": "2s",
        } | self.variables
        environment = clean_environment(self.folder)
        environment |= {f"REJOIN_{name}": str(value) for name, value in variables.items()}
        with self.log_file.open("ab") as log:
            self.process = subprocess.Popen(
                [PROGRAM, "node"], stdout=log, stderr=log, env=environment
            )
        return self

    def start(self):
        self.launch()
        wait_until(self._answers, f"the start of {self.name}")
        return self

    def is_ready(self):
        connection = http.client.HTTPConnection(self.address, 7080, timeout=PATIENCE)
        try:
            connection.request("GET", "/readyz")
            return connection.getresponse().status == 200
        except OSError:
            return False
        finally:
            connection.close()

    def members(self):
        return {member["name"]: member["life"] for member in self.ask("members")["members"]}

    def value(self, path):
        result = self.ask("read", space="s", paths=[path])["results"][0]
        return result and result["value"]


def start_cluster(folder, dns, count, **variables):
    """Starts the nodes together, and returns them when they are one cluster."""
    pods = [Pod(folder, f"n{i}", f"127.0.1.{i + 1}", **variables) for i in range(count)]
    dns.records["peers.test"] = [pod.address for pod in pods]
    for pod in pods:
        pod.launch()
    wait_for_cluster(pods)
    return pods


def wait_for_cluster(pods):
    """Until all are ready, and each lists exactly these as members, all alive."""
    expected = {pod.name: "alive" for pod in pods}
    for pod in pods:
        wait_until(pod.is_ready, f"the readiness of {pod.name}")
        wait_until(functools.partial(lambda p: p.members() == expected, pod), f"{expected}")
