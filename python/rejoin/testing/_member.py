"""A node's process. Unlike one from `rejoin.open`, it stays down after it is killed."""

from __future__ import annotations

import fcntl
import os
import shutil
import subprocess
import time
from pathlib import Path

from rejoin._link import config
from rejoin._link.connection import Connection
from rejoin._link.modes import Sync
from rejoin._link.program import find_program
from rejoin._node import Node
from rejoin.errors import Busy, Timeout, Unavailable, Unsupported
from rejoin.testing._clock import Clock
from rejoin.testing._writes import RecordingPool, Write

_START_SECONDS_MAX = 120
_CLOCK_ERROR_SECONDS = 0.01


class Member:
    """`node` remains valid across restarts."""

    def __init__(self, folder: Path, name: str, faketime: str | None, writes: list[Write]) -> None:
        # The node stops when this lock is released, so it cannot outlive a killed test.
        self._lock = (folder / f"{name}.lock").open("wb")
        try:
            fcntl.flock(self._lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            self._lock.close()
            raise Busy("another cluster is running here; use a new folder", str(folder)) from None
        self.name = name
        self.settings: config.Settings = {}
        self.port: int | None = None
        self.clock = Clock(faketime, folder / f"{name}.clock") if faketime else None
        self.log = folder / f"{name}.log"
        self._directory = folder / name
        self._pool = RecordingPool(str(self._directory / "admin.sock"), name, writes)
        self.node = Node(Sync(self._pool))
        self._child: subprocess.Popen[bytes] | None = None

    @property
    def is_started(self) -> bool:
        return self._child is not None

    def start(self) -> None:
        self._directory.mkdir(mode=0o700, exist_ok=True)
        config.write_config(self._directory, self.settings)
        command = [find_program(), "node", "--config", config.CONFIG_FILE, "--no-variables"]
        environment = dict(os.environ)
        with self.log.open("ab") as log:
            self._child = subprocess.Popen(
                [*command, "--while-locked", self._lock.name],
                cwd=self._directory,
                env=self.clock.environment(environment) if self.clock else environment,
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                start_new_session=True,
            )
        try:
            self._wait_until_listening()
            for opening in list(self._pool.spaces.values()):
                self._pool.call(opening)
            self.check_clock()
            self.port = int(self.node.endpoint.rpartition(":")[2])
        except BaseException:
            self.kill()
            raise

    def _wait_until_listening(self) -> None:
        deadline = time.monotonic() + _START_SECONDS_MAX
        while time.monotonic() < deadline:
            if crash := self.crash():
                raise Unavailable(crash, str(self.log))
            try:
                return Connection(self._pool.socket).close()
            except (FileNotFoundError, ConnectionError):
                time.sleep(0.005)
        raise Timeout(f"{self.name} did not start in {_START_SECONDS_MAX} s", str(self.log))

    def crash(self) -> str | None:
        """A description, if the process has exited without `kill`."""
        if not self._child or self._child.poll() is None:
            return None
        last = self.log.read_text(errors="replace").strip().rpartition("\n")[2]
        return f"{self.name} exited with status {self._child.returncode}: {last or 'no message'}"

    def check_clock(self) -> None:
        if not (self.clock and self.clock.offset and self._child):
            return
        before = time.time()
        shown = self.node.call("hello")["time_ms"] / 1000 - self.clock.offset
        if not before - _CLOCK_ERROR_SECONDS <= shown <= time.time() + _CLOCK_ERROR_SECONDS:
            self.clock.shift(0)
            raise Unsupported(
                f"libfaketime did not change the clock of {self.name}; it needs a dynamically "
                f"linked node program of the same architecture (see {self.log})",
                self.clock.library,
            )

    def kill(self) -> None:
        self.port = None
        if child := self._child:
            child.kill()
            child.wait()
            self._child = None
            self._pool.disconnect()
            if self.clock:
                self.clock.clean_up(child.pid)

    def wipe(self) -> None:
        shutil.rmtree(self._directory)

    def close(self) -> None:
        self._pool.close()
        self.kill()
        self._lock.close()
