"""A node with every listener, short garbage-collection timers and a small history window."""

import re
import socket
import subprocess
from contextlib import ExitStack, closing
from http.client import HTTPConnection
from pathlib import Path
from typing import Any

from http_client import rule, token_of
from real_nodes import PATIENCE, PROGRAM, Node
from soak.checks import Usage

import rejoin

SPACE = "soak"
TOKEN = token_of("soak")


def cli(*arguments: str | Path) -> str:
    command = [PROGRAM, *arguments]
    result = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE)
    if result.returncode == 1:
        raise ChildProcessError(result.stderr)
    assert result.returncode == 0, result
    return result.stdout


def reserve_port(stack: ExitStack) -> int:
    """The node can bind this port, and the system assigns it to nothing else between restarts."""
    reservation = stack.enter_context(socket.socket())
    reservation.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    reservation.bind(("127.0.0.1", 0))
    return int(reservation.getsockname()[1])


class Member(Node):
    def __init__(self, stack: ExitStack, folder: Path, name: str, peers: dict[str, str]) -> None:
        self.ports = {kind: reserve_port(stack) for kind in ("peer", "http", "redis", "metrics")}
        address = {kind: f"127.0.0.1:{port}" for kind, port in self.ports.items()}
        self.url = f"http://{address['http']}"
        config = f"""
            listen = "{address["peer"]}"
            peers = {{ {", ".join(f'{peer} = "{to}"' for peer, to in peers.items())} }}
            log_format = "json"
            exchange_interval_ms = 500
            peer_timeout_ms = 2500
            forget_after_ms = 20000
            spaces = [{{ name = "{SPACE}", history = "window", history_bytes = "1MiB" }}]
            http.listen = "{address["http"]}"
            metrics.listen = "{address["metrics"]}"
            redis = {{ listen = "{address["redis"]}", databases = ["{SPACE}"] }}
        """
        super().__init__(folder, name, config + rule("soak", "operate"))
        stack.callback(self.kill)
        self.start()
        client = stack.enter_context(rejoin.connect(self.socket))
        self.space = client.space(SPACE, timeout=PATIENCE)

    def check_running(self) -> None:
        assert self.process
        status = self.process.poll()
        assert status is None, f"{self.name} exited with status {status}; see {self.log_file}"

    def space_status(self) -> dict[str, Any]:
        return next(space for space in self.ask("status")["spaces"] if space["name"] == SPACE)

    def metrics(self) -> dict[str, float]:
        with closing(HTTPConnection("127.0.0.1", self.ports["metrics"], PATIENCE)) as connection:
            connection.request("GET", "/metrics")
            text = connection.getresponse().read().decode()
        return {name: float(value) for name, value in re.findall(r"(?m)^(\w.*) (\S+)$", text)}

    def usage(self) -> Usage:
        """Memory excludes mapped files, whose resident size depends on the machine's other work."""
        assert self.process
        process = Path(f"/proc/{self.process.pid}")
        status = dict(re.findall(r"(\w+):\s+(\d+)", (process / "status").read_text()))
        memory = int(status["RssAnon"]) + int(status["VmSwap"])
        return Usage(memory, len(list((process / "fd").iterdir())), int(status["Threads"]))
