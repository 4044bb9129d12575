"""The configs and commands of docs/how-to/deploying.md, played on machines that are folders.
tests/package/systems/run plays the same on Debian systems, with the real package and systemd.

usage: deploying_test.py REJOIN
"""

import json
import re
import socket
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from machines import PATIENCE, Folder, Machine

PAGE = Path(__file__).resolve().parents[2] / "docs/how-to/deploying.md"
CONFIG = "/etc/rejoin/node.toml"
REGIONS = ("frankfurt", "virginia")
QUICKER = "exchange_interval_ms = 50\npeer_timeout_ms = 1000\n"


def blocks(language: str, page: Path = PAGE) -> list[str]:
    found = re.findall(r"^```(\w*)\n(.*?)^```", page.read_text(), re.DOTALL | re.MULTILINE)
    return [text for kind, text in found if kind == language]


def wait_for(wanted: object, look: Callable[..., object], *where: str) -> None:
    deadline = time.monotonic() + PATIENCE
    while (found := look(*where)) != wanted:
        assert time.monotonic() < deadline, f"{where}: {found} instead of {wanted}"
        time.sleep(0.02)


class Deployment:
    def __init__(self, new_machine: Callable[[str], Machine]) -> None:
        self.new_machine = new_machine
        self.machines: dict[str, Machine] = {}
        self.ports: dict[str, socket.socket] = {}
        self.written = {"opened"}

    def address(self, host: str) -> str:
        """The port stays bound, so that nobody else is given it while its node is stopped."""
        if host not in self.ports:
            self.ports[host] = socket.socket()
            self.ports[host].setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            self.ports[host].bind(("127.0.0.1", 0))
        return f"127.0.0.1:{self.ports[host].getsockname()[1]}"

    def add(self, host: str, config: str = "") -> Machine:
        machine = self.machines[host] = self.new_machine(host)
        if config:
            config = config.replace("0.0.0.0:7000", self.address(host))
            config = re.sub(r"(\w+)\.example\.org:7000", lambda to: self.address(to[1]), config)
            machine.run(f"mkdir -p /etc/rejoin; cat > {CONFIG} <<'END'\n{QUICKER}{config}END")
        return machine

    def lose(self, host: str) -> None:
        self.machines.pop(host).end()

    def run(self, block: str) -> None:
        for line in block.splitlines():
            print(line, flush=True)
            prompt, command = line.split("$ ", 1)
            command, _, remote = command.partition(" | ssh ")
            for host in self.machines if prompt == "each" else [prompt]:
                output = self.machines[host].run(command)
                if remote:
                    to, there = remote.split(" ", 1)
                    for other in self.machines.keys() - {host} if to == "OTHER" else [to]:
                        self.machines[other].run(there, output)

    def ask(self, host: str, command: str, **fields: Any) -> dict[str, Any]:
        with socket.socket(socket.AF_UNIX) as connection:
            connection.settimeout(PATIENCE)
            connection.connect(str(self.machines[host].root / "var/lib/rejoin/admin.sock"))
            connection.sendall(json.dumps({"command": command, **fields}).encode() + b"\n")
            answer = json.loads(connection.makefile().readline())
        assert answer["ok"], answer
        return answer

    def held(self, host: str) -> set[str]:
        return set(self.ask(host, "export", space="sessions")["json"] or {})

    def members(self, host: str) -> set[str]:
        return {member["name"] for member in self.ask(host, "members")["members"]}

    def processes(self) -> list[int]:
        return [self.ask(host, "status")["pid"] for host in self.machines]

    def write(self, host: str) -> None:
        name = f"{host}-{len(self.written)}"
        operation = {"op": "set", "path": f"/{name}", "value": 1}
        self.ask(host, "apply", space="sessions", ops=[operation], wait={"durable": True})
        self.written.add(name)

    def agree(self, **renamed: str) -> None:
        """Each writes; then all have all that was ever written, and know the same members."""
        for host in self.machines:
            self.write(host)
        for host in self.machines:
            wait_for(self.written, self.held, host)
            wait_for({renamed.get(name, name) for name in self.machines}, self.members, host)
            assert self.ask(host, "status")["counters"]["divergences"] == 0


def set_up(cluster: Deployment, start: str) -> None:
    region, shop, laptop = blocks("toml")
    cluster.add("frankfurt", region)
    exchanged = re.sub("|".join(REGIONS), lambda name: REGIONS[name[0] == REGIONS[0]], region)
    cluster.add("virginia", exchanged)
    for host in ("shop-1", "shop-2", "shop-3"):
        cluster.add(host, shop.replace("shop-1", host))
    cluster.add("laptop", laptop)
    cluster.run(start)
    cluster.agree()

    cluster.run("frankfurt$ systemctl stop rejoin\nvirginia$ systemctl stop rejoin")
    for host in cluster.machines.keys() - REGIONS:
        cluster.write(host)
    cluster.run("frankfurt$ systemctl start rejoin\nvirginia$ systemctl start rejoin")
    cluster.agree()


def rotate_keys(cluster: Deployment, steps: list[str]) -> None:
    laptop, processes = cluster.machines["laptop"], cluster.processes()
    old = laptop.run("cat /etc/rejoin/cluster.key")
    for step in steps:
        cluster.run(step)
        cluster.agree()
    assert cluster.processes() == processes

    new = laptop.run("cat /etc/rejoin/cluster.key")
    take_key = "cat > /etc/rejoin/cluster.key; systemctl restart rejoin"
    laptop.run(take_key, old)
    wait_for(True, lambda: b"key" in laptop.run(f"rejoin health --config {CONFIG} || true"))
    laptop.run(take_key, new)
    cluster.agree()


def restore_and_replace(cluster: Deployment, back_up: str, restore: str, replace: str) -> None:
    def check(block: str) -> None:
        *steps, start = block.splitlines()
        cluster.run("\n".join(steps))
        look = "runuser -u rejoin -- rejoin inspect /var/lib/rejoin --export sessions"
        assert set(json.loads(cluster.machines["frankfurt"].run(look))) == backed_up
        cluster.run(start)
        cluster.agree()

    cluster.write("frankfurt")  # all that came before is durable then
    backed_up = set(cluster.written)
    cluster.run(back_up)
    cluster.agree()
    check(restore)
    kept = cluster.machines["frankfurt"].run("tar -c frankfurt.*")
    cluster.lose("frankfurt")
    cluster.add("frankfurt").run("tar -x", kept)
    check(replace)


def play(new_machine: Callable[[str], Machine]) -> None:
    start, *rotate, upgrade, add, remove, lost, rename, replace, move = blocks("")
    backups = blocks("", PAGE.with_name("backups.md"))
    back_up, restore = (block for block in backups if block.startswith("frankfurt$"))
    cluster = Deployment(new_machine)
    try:
        set_up(cluster, start)
        rotate_keys(cluster, rotate)
        for host in cluster.machines:
            cluster.run(upgrade.replace("each$", f"{host}$"))
        cluster.agree()
        restore_and_replace(cluster, back_up, restore, replace)

        cluster.add("tokyo", blocks("toml")[0].replace("frankfurt", "tokyo"))
        cluster.run(add)
        cluster.agree()
        cluster.run(remove)
        cluster.lose("tokyo")
        cluster.agree()
        cluster.lose("shop-3")
        cluster.run(lost)
        cluster.agree()
        cluster.run(rename)
        cluster.agree(virginia="ohio")
        cluster.add("oregon")
        cluster.run(move)
        cluster.lose("virginia")
        cluster.agree(oregon="ohio")
    finally:
        for machine in cluster.machines.values():
            machine.end()


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as folder:
        play(lambda host: Folder(Path(folder, host), Path(sys.argv[1])))
