"""Runs a `rejoin sim` command with the application as its workload."""

from __future__ import annotations

import json
import os
import socket
import subprocess
import tempfile
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import BinaryIO

from rejoin._link.program import find_program
from rejoin._link.wire import Json
from rejoin.testing.simulation._run import Application, Run


@dataclass
class Outcome:
    """The result of a command. `tracebacks` has the last failure of each seed."""

    code: int = 0
    output: str = ""
    summary: Json = field(default_factory=dict)
    tracebacks: dict[int, str] = field(default_factory=dict)


class Bridge:
    def __init__(self, application: Application, stall_timeout: float | None) -> None:
        self._application = application
        self._stall_timeout = stall_timeout

    def command(self, *arguments: object, stops_at_failure: bool = False) -> Outcome:
        outcome = Outcome()
        ours, theirs = socket.socketpair()
        with ours, theirs, tempfile.TemporaryDirectory() as folder:
            log, summary = Path(folder, "output"), Path(folder, "summary.json")
            with log.open("wb") as output:
                process = subprocess.Popen(
                    [find_program(), "sim", *map(str, [*arguments, "--json", summary])],
                    env=os.environ | {"REJOIN_SIM_FD": str(theirs.fileno())},
                    pass_fds=[theirs.fileno()],
                    stdin=subprocess.DEVNULL,
                    stdout=output,
                    stderr=output,
                )
            theirs.close()
            with ours.makefile("rb") as lines:
                try:
                    for run in self._runs(ours, lines):
                        if not run.passed:
                            outcome.tracebacks[run.seed] = run.traceback
                            if stops_at_failure:
                                process.kill()
                                break
                except BaseException:
                    process.kill()
                    raise
                finally:
                    outcome.code = process.wait()
            outcome.output = log.read_text(encoding="utf-8", errors="replace").rstrip()
            if outcome.code >= 0 and summary.exists():
                outcome.summary = json.loads(summary.read_text(encoding="utf-8") or "{}")
        return outcome

    def _runs(self, connection: socket.socket, lines: BinaryIO) -> Iterator[Run]:
        def exchange(answer: Json | None) -> Json | None:
            try:
                if answer:
                    # Half of a surrogate pair is not valid JSON for the simulator.
                    text = json.dumps(answer, ensure_ascii=False) + "\n"
                    connection.sendall(text.encode(errors="replace"))
                line = lines.readline()
            except ConnectionError:
                return None
            return json.loads(line) if line.endswith(b"\n") else None

        while turn := exchange(None):
            run = Run(self._application, turn["begin"], exchange)
            run.play(self._stall_timeout)
            yield run
