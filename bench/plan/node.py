"""A real node on a host of its own, with an agent that writes as a simulated one does."""

import contextlib
import json
import random
import socket
import subprocess
import time
from collections import Counter
from pathlib import Path
from typing import Any

from experiment import HUB, MOBILE, SPACE, TURNS_A_SESSION, Experiment, Failed
from link import INTERFACE, move_to_new_host

ADDRESSES = {HUB: "192.0.2.1", MOBILE: "192.0.2.2"}
PATIENCE_S = 120


def made_up_text(size: int, luck: random.Random) -> str:
    """In the language of simulation/src/workload/agents_workload.cpp, so that it packs as well."""
    text = ""
    while len(text) < size:
        word = random.Random(int(5000 ** luck.random()))
        text += "".join(word.choices("etaoinshrdlucmfw", k=word.randint(2, 8))) + " "
    return text[:size]


def write_configs(experiment: Experiment, folder: Path) -> None:
    keys = ""
    for name in ADDRESSES:
        key = subprocess.check_output(
            [experiment.program, "keys", folder / f"{name}.key"],
            text=True,
            stderr=subprocess.DEVNULL,
        )
        keys += f"{name} = '{key.strip()}'\n"
    endpoint = f"tcp://{ADDRESSES[HUB]}:7000"
    metered = json.dumps(experiment.metered)
    for name, own in (
        (HUB, f"listen = '{endpoint}'"),
        (MOBILE, f"listen = ''\nmetered = {metered}\n[peers]\n{HUB} = '{endpoint}'"),
    ):
        (folder / f"{name}.toml").write_text(
            f"name = '{name}'\nlog_level = 'error'\ndirectory = '{folder / name}'\n"
            f"key_file = '{folder / name}.key'\n{own}\n[keys]\n{keys}[[spaces]]\nname = '{SPACE}'\n"
        )


class Admin(socket.socket):
    """A connection on which requests do not wait for their answers."""

    def __init__(self, path: Path, process: subprocess.Popen[bytes]) -> None:
        super().__init__(socket.AF_UNIX)
        self.settimeout(PATIENCE_S)
        self.rest = b""
        deadline = time.monotonic() + PATIENCE_S
        while self.connect_ex(str(path)) != 0:
            if process.poll() is not None or time.monotonic() > deadline:
                raise Failed("a node does not start")
            time.sleep(0.02)

    def ask(self, command: str, **fields: object) -> None:
        self.sendall(json.dumps({"command": command, "space": SPACE, **fields}).encode() + b"\n")

    def answers(self) -> list[dict[str, Any]]:
        if not (received := self.recv(1 << 16)):
            raise Failed("a node has ended")
        *lines, self.rest = (self.rest + received).split(b"\n")
        answers = [json.loads(line) for line in lines]
        for answer in answers:
            if "error" in answer:
                raise Failed(f"a node refuses a request: {answer['error']['message']}")
        return answers


class Node:
    def __init__(
        self, experiment: Experiment, name: str, folder: Path, stack: contextlib.ExitStack
    ) -> None:
        self.tun = move_to_new_host(ADDRESSES[name])
        if experiment.congestion:
            subprocess.run(
                [
                    "ip",
                    "route",
                    "add",
                    "192.0.2.0/30",
                    "dev",
                    INTERFACE,
                    "congctl",
                    experiment.congestion,
                ],
                check=True,
            )
        process = stack.enter_context(
            subprocess.Popen(
                [experiment.program, "node", "--config", folder / f"{name}.toml"],
                stdout=subprocess.DEVNULL,
            )
        )
        stack.callback(process.kill)
        self.writing = stack.enter_context(Admin(folder / name / "admin.sock", process))
        self.watching = stack.enter_context(Admin(folder / name / "admin.sock", process))
        self.watching.ask("watch", path="/sessions")
        self.watching.answers()
        self.number = list(ADDRESSES).index(name)
        self.written: list[float] = []  # when its own turns were
        self.shown: list[float] = []  # when those of the other node were
        self.lengths: Counter[str] = Counter()  # of the other's sessions

    def write(self, text: str, now: float) -> None:
        session, place = divmod(len(self.written), TURNS_A_SESSION)
        turn = {"role": "assistant" if place % 2 else "user", "content": text}
        operation = {"op": "turn", "session": f"{self.number}-{session}", "turn": turn}
        self.writing.ask("apply", author="agent 1", ops=[operation], wait={"durable": False})
        self.written.append(now)

    def note_changes(self, now: float) -> None:
        for change in self.watching.answers():
            path = change["path"]
            if path.endswith("/list:turns") and f"/map:{self.number}-" not in path:
                self.lengths[path] = len(change["value"])
        self.shown += [now] * (self.lengths.total() - len(self.shown))
