"""Hubs and enrolled devices as processes on loopback, with default timers."""

import contextlib
import json
import re
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

TIMEOUT_SECONDS = 180
ENROLMENTS_AT_ONCE = 8
RULES = """
[[devices]]
names = "shop-*"
read = ["catalogue"]
write = ["{name}"]

[[devices]]
names = "till-*"
read = ["catalogue"]
write = ["tills"]
"""


def output(*command: object) -> str:
    arguments = list(map(str, command))
    ended = subprocess.run(arguments, capture_output=True, text=True)
    if ended.returncode != 0:
        sys.exit(f"bench fleet: `{' '.join(arguments[:2])}` failed: {ended.stderr.strip()}")
    return ended.stdout


def wait_until(holds: Callable[[], object], what: str) -> None:
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while not holds():
        if time.monotonic() > deadline:
            sys.exit(f"bench fleet: timed out waiting for {what}")
        time.sleep(0.05)


def free_port() -> int:
    with socket.create_server(("127.0.0.1", 0)) as probe:
        return int(probe.getsockname()[1])


class Node:
    def __init__(self, program: Path, config: Path, stack: contextlib.ExitStack) -> None:
        self.name = config.stem
        self.socket = config.with_suffix(".data") / "admin.sock"
        log = config.with_suffix(".log")
        with log.open("wb") as errors:
            self.process = subprocess.Popen(
                [program, "node", "--config", config], stdout=subprocess.PIPE, stderr=errors
            )
        stack.enter_context(self.process)
        stack.callback(self.process.kill)
        if not self.process.stdout or not self.process.stdout.readline():
            sys.exit(f"bench fleet: {self.name} did not start: {log.read_text()}")

    def send(self, command: str, **fields: Any) -> tuple[socket.socket, dict[str, Any]]:
        """Returns the open connection and the response."""
        connection = socket.socket(socket.AF_UNIX)
        connection.settimeout(TIMEOUT_SECONDS)
        connection.connect(str(self.socket))
        connection.sendall(json.dumps({"command": command, **fields}).encode() + b"\n")
        with connection.makefile("rb") as lines:
            response = json.loads(lines.readline())
        if not response["ok"]:
            sys.exit(f"bench fleet: {command} failed on {self.name}: {response['error']}")
        return connection, response

    def ask(self, command: str, **fields: Any) -> dict[str, Any]:
        connection, response = self.send(command, **fields)
        connection.close()
        return response

    def put(self, space: str, path: str, value: Any) -> None:
        self.ask("apply", space=space, ops=[{"op": "put", "path": path, "value": value}])

    def spaces(self) -> set[str]:
        return {space["name"] for space in self.ask("spaces")["spaces"]}

    def synced_devices(self) -> int:
        return int(self.ask("devices", limit=1)["summary"].get("synced", 0))

    def resident_bytes(self) -> int:
        """Without mapped files, whose share depends on the number of processes."""
        status = Path(f"/proc/{self.process.pid}/status").read_text()
        return int(status.split("RssAnon:")[1].split()[0]) * 1024


class Fleet(contextlib.ExitStack):
    def __init__(self, program: Path, hubs: int, metered: bool) -> None:
        super().__init__()
        self.program = program
        self.hub_names = [f"hub-{number}" for number in range(hubs)]
        self.flags = ["--metered"] if metered else []
        self.ports: dict[str, int] = {}
        self.hubs: list[Node] = []
        self.devices: list[Node] = []

    def start_hubs(self) -> None:
        self.folder = Path(self.enter_context(tempfile.TemporaryDirectory()))
        keys = "".join(
            f"{name} = '{output(self.program, 'keys', self.folder / f'{name}.key').strip()}'\n"
            for name in self.hub_names
        )
        for name in self.hub_names:
            peers = "".join(f"{hub} = '127.0.0.1:{port}'\n" for hub, port in self.ports.items())
            self.ports[name] = free_port()
            config = self.folder / f"{name}.toml"
            config.write_text(
                f"name = '{name}'\nlisten = '127.0.0.1:{self.ports[name]}'\n"
                f"directory = '{self.folder / name}.data'\nkey_file = '{self.folder / name}.key'\n"
                f"[overlay]\n[peers]\n{peers}[keys]\n{keys}[[spaces]]\nname = 'catalogue'\n{RULES}"
            )
            self.hubs.append(Node(self.program, config, self))
        first = self.hubs[0]
        wait_until(lambda: len(first.ask("members")["members"]) == len(self.hubs), "the hubs")
        first.put("catalogue", "/menu", {f"item-{number}": number for number in range(100)})

    def add(self, names: list[str]) -> list[Node]:
        """Enrols and starts devices. They have only the catalogue until open_own_spaces()."""

        def enrol(name: str) -> Path:
            config = self.folder / f"{name}.toml"
            token = self.hubs[0].ask("invite_device", name=name)["token"]
            output(self.program, "enrol", token, "--config", config, *self.flags)
            config.write_text(re.sub(r"\[\[spaces]]\nname = \"shop-.*\n", "", config.read_text()))
            return config

        with ThreadPoolExecutor(ENROLMENTS_AT_ONCE) as pool:
            added = [Node(self.program, config, self) for config in pool.map(enrol, names)]
        self.devices += added
        wait_until(lambda: all("catalogue" in one.spaces() for one in added), "the catalogue")
        self.wait_until_synced()
        return added

    def grow_to(self, size: int) -> None:
        self.add([f"shop-{number}" for number in range(len(self.devices), size)])

    def open_own_spaces(self) -> None:
        for device in self.devices:
            device.ask("open", space=device.name)
            device.put(device.name, "/open", True)
        names = {device.name for device in self.devices}
        wait_until(lambda: all(names <= hub.spaces() for hub in self.hubs), "the devices' spaces")
        self.wait_until_synced()

    def wait_until_synced(self) -> None:
        wait_until(
            lambda: sum(hub.synced_devices() for hub in self.hubs) == len(self.devices),
            "all devices to be synced",
        )
