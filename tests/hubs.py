"""Hubs with [[devices]] rules and their devices, set up with the commands that an operator uses."""

import json
import os
import shutil
import socket
import subprocess
from pathlib import Path
from typing import Any

from real_nodes import PATIENCE, PROGRAM, Node, put, wait_until

Json = dict[str, Any]
QUICK = "exchange_interval_ms = 100\npeer_timeout_ms = 1500\n"
SHOPS = '[[devices]]\nnames = "shop-*"\nread = ["catalogue"]\nwrite = ["{name}"]\n'


def rejoin(*arguments: object, stdin: str = "") -> subprocess.CompletedProcess[str]:
    command = [PROGRAM, *map(str, arguments)]
    return subprocess.run(command, input=stdin, capture_output=True, text=True, timeout=PATIENCE)


def output_of(ended: subprocess.CompletedProcess[str]) -> str:
    assert ended.returncode == 0, ended
    return ended.stdout


def error_of(ended: subprocess.CompletedProcess[str]) -> str:
    assert ended.returncode == 1 and ended.stderr.count("\n") == 1, ended
    return ended.stderr


class Host(Node):
    endpoint = ""

    def run(self, *arguments: object) -> subprocess.CompletedProcess[str]:
        return rejoin(*arguments, "--config", self.config_file)

    def edit_config(self, top: str = "", tables: str = "") -> None:
        self.config_file.write_text(top + self.config_file.read_text() + tables)

    def write(self, space: str, *ops: Json) -> None:
        self.ask("apply", space=space, ops=ops, wait={"durable": True}, timeout_ms=100_000)

    def put(self, space: str, path: str, value: Any) -> None:
        self.write(space, put(path, value))

    def get(self, space: str, path: str = "/") -> Any:
        """None if the space or the path does not exist."""
        return self.answer("export", space=space, path=path).get("json")

    def wait_for(self, space: str, path: str, value: Any) -> None:
        wait_until(lambda: self.get(space, path) == value, f"{space}:{path} on {self.name}")

    def spaces(self) -> set[str]:
        names = (space["name"] for space in self.ask("spaces")["spaces"])
        return {name for name in names if not name.startswith("rejoin.")}

    def space(self, name: str) -> Json:
        return next(one for one in self.ask("status")["spaces"] if one["name"] == name)

    def members(self) -> set[str]:
        return {member["name"] for member in self.ask("members")["all_members"]}

    def states(self) -> dict[str, str]:
        return {device["name"]: device["state"] for device in self.ask("devices")["devices"]}

    def wait_for_state(self, device: str, state: str) -> None:
        wait_until(lambda: self.states().get(device) == state, f"{device} to be {state}")

    def health(self) -> str:
        """Everything that `rejoin health` prints."""
        return self.run("health").stdout

    def wait_for_health(self, text: str) -> None:
        wait_until(lambda: text in self.health(), f"'{text}' in the health of {self.name}")

    def invite(self, name: str, *flags: str) -> str:
        return output_of(self.run("devices", "invite", name, *flags)).strip()


def agree(space: str, *hosts: Host) -> None:
    """Waits until the hosts have the same writes, and checks that their states are equal."""

    def have_same_writes() -> bool:
        if not all(space in host.spaces() for host in hosts):
            return False
        replicas = [host.space(space) for host in hosts]
        first = replicas[0]
        return all(
            one["clock"] == one["durable_clock"] == first["clock"] and one["hash"] == first["hash"]
            for one in replicas
        )

    wait_until(have_same_writes, f"equal replicas of {space}")
    assert [host.counter("divergences") for host in hosts] == [0] * len(hosts)


def back_up(hub: Host) -> Path:
    backup = hub.config_file.with_suffix(".backup")
    output_of(hub.run("backup", backup))
    return backup


def lose_and_restore(hub: Host, backup: Path) -> str:
    """Returns what the restore printed."""
    hub.kill()
    shutil.rmtree(hub.directory)
    said = output_of(hub.run("restore", backup))
    hub.start()
    return said


class Chain:
    """The nodes of a chain of shops. All use the top-level keys in `timers`."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.timers = QUICK
        self.hosts: list[Host] = []
        self.addresses = 0

    def __enter__(self) -> "Chain":
        return self

    def __exit__(self, *_: object) -> None:
        for host in self.hosts:
            host.kill()

    def address(self) -> str:
        # On a loopback address of its own, no other test takes the port during a restart.
        self.addresses += 1
        host = f"127.{1 + os.getpid() % 250}.1.{self.addresses}"
        with socket.create_server((host, 0)) as probe:
            return f"tcp://{host}:{probe.getsockname()[1]}"

    def key(self, name: str) -> str:
        """Creates NAME.key if it is missing, and returns the public key."""
        return output_of(rejoin("keys", self.folder / f"{name}.key")).strip()

    def keys(self, *names: str) -> str:
        return "[keys]\n" + "".join(f"{name} = {json.dumps(self.key(name))}\n" for name in names)

    def host(self, name: str, config: str = "") -> Host:
        self.hosts.append(Host(self.folder, name, self.timers + config))
        return self.hosts[-1]

    def hubs(self, *names: str, rules: str = SHOPS, listed: tuple[str, ...] = ()) -> list[Host]:
        """Starts hubs with a `catalogue`. `listed` names further nodes for their [keys]."""
        keys = self.keys(*names, *listed)
        hubs: list[Host] = []
        for name in names:
            endpoint = self.address()
            peers = "".join(f'{hub.name} = "{hub.endpoint}"\n' for hub in hubs)
            hub = self.host(
                name,
                f'listen = "{endpoint}"\nkey_file = "{self.folder / name}.key"\n[overlay]\n'
                f'[peers]\n{peers}{keys}[[spaces]]\nname = "catalogue"\nhistory = "full"\n{rules}',
            )
            hub.endpoint = endpoint
            hubs.append(hub)
            hub.start()
        wait_until(lambda: all(hub.members() == set(names) for hub in hubs), "the hubs to meet")
        return hubs

    def hub(self, rules: str = SHOPS, listed: tuple[str, ...] = ()) -> Host:
        return self.hubs("hub", rules=rules, listed=listed)[0]

    def enrol(self, hub: Host, name: str, *flags: str, label: str = "") -> Host:
        """Enrols a device without starting it. `label` names its files, if `name` is taken."""
        device = self.host(label or name)
        device.config_file.unlink()
        token = hub.invite(name)
        output_of(device.run("enrol", token, "--directory", device.directory, *flags))
        device.edit_config(top=self.timers)
        return device

    def device(self, hub: Host, name: str, *flags: str, label: str = "") -> Host:
        """Enrols and starts a device, and waits until a hub serves it."""
        device = self.enrol(hub, name, *flags, label=label)
        device.start()
        wait_until(lambda: "catalogue" in device.spaces(), f"the catalogue on {name}")
        return device

    def leaf(self, hub: Host, name: str, *spaces: str, key: str = "") -> Host:
        """Starts a leaf with a handwritten config. It uses the key file of `key`, or its own."""
        leaf = self.host(
            name,
            f'listen = ""\nkey_file = "{self.folder / (key or name)}.key"\n[overlay]\nleaf = true\n'
            f'[peers]\n{hub.name} = "{hub.endpoint}"\n{self.keys(hub.name)}'
            + "".join(f'[[spaces]]\nname = "{space}"\n' for space in spaces)
            + '[[carry]]\nspaces = "*"\n',
        )
        leaf.start()
        return leaf
