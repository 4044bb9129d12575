"""Nodes as processes of their own, for the tests that pytest runs."""

import json
import os
import signal
import socket
import sqlite3
import subprocess
import sys
import time
import unittest
from collections.abc import Callable
from contextlib import ExitStack, closing
from pathlib import Path
from typing import Any, TypeVar

ROOT = Path(__file__).resolve().parent.parent
PROGRAM = os.environ.get("REJOIN_PROGRAM", str(ROOT / "build/release/bin/rejoin"))
PATIENCE = 120.0  # seconds after which something counts as hanging

T = TypeVar("T")


def build_program() -> None:
    """Brings PROGRAM up to date, unless REJOIN_PROGRAM names it."""
    if "REJOIN_PROGRAM" not in os.environ:
        subprocess.run([ROOT / "scripts/build", "rejoin_cli"], check=True, stdout=sys.stderr)


def wait_until(holds: Callable[[], T], what: str = "the condition") -> T:
    """What `holds` gives, once that is true."""
    end = time.monotonic() + PATIENCE
    while not (found := holds()):
        assert time.monotonic() < end, f"waited in vain for {what}"
        time.sleep(0.02)
    return found


def put(path: str, value: Any) -> dict[str, Any]:
    return {"op": "put", "path": path, "value": value}


def reserved_address(running: ExitStack) -> str:
    """A node can bind it too, and others cannot."""
    reservation = running.enter_context(socket.socket())
    reservation.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    reservation.bind(("127.0.0.1", 0))
    return f"127.0.0.1:{reservation.getsockname()[1]}"


class Node:
    """A node in `folder`/`name`. `config` is TOML for all but its name and directory."""

    def __init__(self, folder: Path, name: str, config: str = "", program: str = PROGRAM) -> None:
        self.name = name
        self.program = program
        self.directory = folder / name
        self.socket = self.directory / "admin.sock"
        self.config_file = folder / f"{name}.toml"
        self.log_file = folder / f"{name}.log"
        self.process: subprocess.Popen[bytes] | None = None
        self.configure(config)

    def __enter__(self) -> "Node":
        return self.start()

    def __exit__(self, *_: object) -> None:
        self.kill()

    def configure(self, config: str) -> None:
        if "memory_max" in config and "TSAN_OPTIONS" in os.environ:
            raise unittest.SkipTest("ThreadSanitizer's shadow memory counts against memory_max")
        own = f'name = "{self.name}"\ndirectory = "{self.directory}"\n'
        self.config_file.write_text(own + config)

    def start(self) -> "Node":
        command = [self.program, "node", "--config", str(self.config_file)]
        with self.log_file.open("ab") as log:
            self.process = subprocess.Popen(command, stdout=log, stderr=log)
        wait_until(self._answers, f"the start of {self.name}")
        return self

    def _answers(self) -> bool:
        assert self.process and self.process.poll() is None, self.log()
        try:
            return bool(self.answer("hello"))  # release 0.1.0 answers with an error
        except OSError:
            return False

    def stop(self) -> None:
        assert self.process
        self.process.terminate()
        assert self.process.wait(PATIENCE) == 0, self.log()

    def kill(self) -> None:
        if self.process:
            self.process.kill()
            self.process.wait()

    def suspend(self) -> None:
        """Stop the process until SIGCONT. Its threads can run for a while after SIGSTOP is sent."""
        assert self.process
        self.process.send_signal(signal.SIGSTOP)
        os.waitpid(self.process.pid, os.WUNTRACED)

    def reload(self) -> None:
        """Returns when the node has taken up its configuration, or refused it."""

        def count() -> int:
            outcomes = ["reloaded peers", "reload failed"]
            return sum(self.log().count(outcome) for outcome in outcomes)

        assert self.process
        before = count()
        self.process.send_signal(signal.SIGHUP)
        wait_until(lambda: count() > before, "the reload")

    def log(self) -> str:
        return self.log_file.read_text(errors="replace")

    @property
    def pid(self) -> int:
        assert self.process
        return self.process.pid

    def memory(self, field: str) -> int:
        """Bytes, by a name in /proc/PID/status."""
        status = Path(f"/proc/{self.pid}/status").read_text()
        return int(status.split(field + ":")[1].split()[0]) * 1024

    def cpu_seconds(self) -> float:
        fields = Path(f"/proc/{self.pid}/stat").read_text().rpartition(")")[2].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")  # utime and stime

    def answer(self, command: str, **fields: Any) -> dict[str, Any]:
        """The admin socket's answer, be it an error."""
        with socket.socket(socket.AF_UNIX) as door:
            door.settimeout(PATIENCE)
            door.connect(str(self.socket))
            door.sendall(json.dumps({"command": command, **fields}).encode() + b"\n")
            with door.makefile("rb") as lines:
                line = lines.readline()
        if not line:
            raise ConnectionResetError(f"{self.name} gave no answer")
        return json.loads(line)

    def ask(self, command: str, **fields: Any) -> dict[str, Any]:
        answer = self.answer(command, **fields)
        assert answer["ok"], answer
        return answer

    def counter(self, name: str) -> int:
        return int(self.ask("status")["counters"][name])

    def metric(self, name: str) -> float:
        lines = self.ask("metrics")["text"].splitlines()
        [value] = [line.split()[-1] for line in lines if line.startswith(name + " ")]
        return float(value)

    def hashes(self) -> dict[str, str]:
        return {space["name"]: space["hash"] for space in self.ask("status")["spaces"]}

    def sql(self, statement: str, file: str = "rejoin.db") -> list[Any]:
        """Runs and commits a statement. A running node holds an exclusive lock on history.db."""
        with closing(sqlite3.connect(self.directory / file)) as database, database:
            return database.execute(statement).fetchall()

    def dial(self, other: "Node") -> None:
        self.ask("connect", peer=other.name, endpoint=other.ask("status")["listen"])
