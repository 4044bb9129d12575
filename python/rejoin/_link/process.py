"""A node's process, which runs as long as any Python process has its directory open.

Two file locks say all, and the kernel keeps them true whoever is killed. Each user holds
`users.lock` shared; the node waits to get it alone, and then stops. `started.lock` is taken by
whoever starts the node and inherited by the node, so it is held just as long as that one lives.

Each user also holds `handover.lock` shared. A closing user that can take it exclusively is the last
one, and new users wait until it has handed over a disposable node and the node has stopped.
"""

from __future__ import annotations

import fcntl
import os
import re
import subprocess
import time
from contextlib import suppress
from pathlib import Path
from typing import BinaryIO

from rejoin._link import config
from rejoin._link.connection import Connection
from rejoin._link.program import find_program
from rejoin.errors import Busy, Error, Timeout, Unavailable, error_of

_POLL_SECONDS = 0.003
_PATIENCE_SECONDS = 300  # a large store takes its time to load
_LOG_BYTES_MAX = 10 << 20

_children: list[subprocess.Popen[bytes]] = []


class Process:
    """One user's hold on the node of a directory."""

    def __init__(self, directory: Path, settings: config.Settings) -> None:
        self.directory = directory
        self.socket = str(directory / "admin.sock")
        self._settings = settings
        self._log = directory / "node.log"
        try:
            directory.mkdir(mode=0o700, parents=True, exist_ok=True)
            self._presence = self._wait_for_lock("handover.lock", fcntl.LOCK_SH)
            self._hold = self._wait_for_lock("users.lock", fcntl.LOCK_SH)
        except Error:
            raise
        except OSError as error:
            raise self._unusable(error) from None

    def start(self) -> bool:
        """Returns when a node listens: true where this call has started it."""
        deadline = time.monotonic() + _PATIENCE_SECONDS
        try:
            while not self._listens():
                if started := self._try_lock("started.lock", fcntl.LOCK_EX):
                    with started:
                        self._start(started, deadline)
                    return True
                self._pause(deadline)
        except Error:
            raise
        except OSError as error:
            raise self._unusable(error) from None
        return False

    def adopt(self, running: config.Settings) -> None:
        """Should the node die, it is started again as it runs now."""
        self._settings = running

    def is_managed(self) -> bool:
        """Whether a node runs that Python has started, as opposed to a service's, or none."""
        free = self._try_lock("started.lock", fcntl.LOCK_SH)
        if free:
            free.close()
        return not free

    def settings(self) -> config.Settings:
        """Those with which the node was last started, by any user."""
        return config.last_settings(self.directory)

    def become_last(self) -> bool:
        """Whether no other user is left. If so, none can join until `release`."""
        self._presence.close()
        if alone := self._try_lock("handover.lock", fcntl.LOCK_EX):
            self._presence = alone
        return bool(alone)

    def release(self) -> None:
        """The last user returns when the node has written everything and is gone."""
        try:
            self._release()
        finally:
            self._presence.close()

    def _release(self) -> None:
        self._hold.close()  # not unlocked: a forked process may share it
        deadline = time.monotonic() + _PATIENCE_SECONDS
        with suppress(FileNotFoundError):  # the directory was removed
            while self.is_managed():
                if not (alone := self._try_lock("users.lock", fcntl.LOCK_EX)):
                    # Other users have it, and this returns at once; or the node, until it is gone.
                    self._wait_for_lock("users.lock", fcntl.LOCK_SH).close()
                    break
                alone.close()
                self._pause(deadline)
        _reap()

    def _start(self, started: BinaryIO, deadline: float) -> None:
        program = find_program()
        last = config.last_settings(self.directory)
        settings = config.completed(self.directory, self._settings, last)
        config.write_config(self.directory, settings)
        try:
            self._run(program, started, deadline)
        except (OSError, Error):
            self._restore(last)
            raise

    def _restore(self, last: config.Settings) -> None:
        if last:
            config.write_config(self.directory, last)
        else:
            (self.directory / config.CONFIG_FILE).unlink()

    def _run(self, program: str, started: BinaryIO, deadline: float) -> None:
        _reap()
        if self._log.exists() and self._log.stat().st_size > _LOG_BYTES_MAX:
            self._log.replace(f"{self._log}.1")
        file = self.directory / config.CONFIG_FILE
        # What systemd tells the application is not meant for its node, and neither are keys.
        hidden = ("NOTIFY_SOCKET", "WATCHDOG_USEC", "WATCHDOG_PID", "REJOIN_")
        environment = {k: v for k, v in os.environ.items() if not k.startswith(hidden)}
        with self._log.open("a+b") as log:
            begin = log.tell()
            child = subprocess.Popen(
                [program, "node", "--config", file, "--while-locked", "users.lock"],
                cwd=self.directory,
                env=environment,
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                pass_fds=[started.fileno()],
                start_new_session=True,  # Ctrl-C is the application's, which may still write
            )
            started.close()
            _children.append(child)
            while not self._listens():
                if child.poll() is not None:
                    log.seek(begin)
                    raise self._failure(program, log.read().decode(errors="replace").strip())
                self._pause(deadline)

    def _failure(self, program: str, said: str) -> Error:
        found = re.search(r"^rejoin: ([a-z_]+)(?: at (.*?))?: (.*)\Z", said, re.MULTILINE)
        if not found:
            return Unavailable(f"the node exited during start-up: {said or 'no message'}", program)
        code, where, message = found.groups("")
        if code == "busy":
            return Busy(
                f"{message}. To use a running node, call rejoin.connect with its socket", where
            )
        return error_of(code, message, where)

    def _unusable(self, error: OSError) -> Error:
        reason = "it is a file" if isinstance(error, FileExistsError) else error.strerror
        return Unavailable(
            f"cannot run a node: {reason}; it needs an executable program and a writable directory",
            str(error.filename or self.directory),
        )

    def _listens(self) -> bool:
        try:
            Connection(self.socket).close()
        except (FileNotFoundError, ConnectionError):
            return False
        return True

    def _try_lock(self, name: str, kind: int) -> BinaryIO | None:
        file = (self.directory / name).open("a+b", buffering=0)
        try:
            fcntl.flock(file, kind | fcntl.LOCK_NB)
        except BlockingIOError:
            file.close()
            return None
        return file

    def _wait_for_lock(self, name: str, kind: int) -> BinaryIO:
        deadline = time.monotonic() + _PATIENCE_SECONDS
        while not (file := self._try_lock(name, kind)):
            self._pause(deadline)
        return file

    def _pause(self, deadline: float) -> None:
        if time.monotonic() > deadline:
            raise Timeout(
                f"the node has been starting or stopping for {_PATIENCE_SECONDS} s; see its log",
                str(self._log),
            )
        time.sleep(_POLL_SECONDS)


def _reap() -> None:
    for child in _children.copy():
        if child.poll() is not None:
            with suppress(ValueError):  # another thread was quicker
                _children.remove(child)
