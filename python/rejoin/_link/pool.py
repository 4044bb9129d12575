"""The admin socket's connections. A call has one to itself, so no call waits behind another."""

from __future__ import annotations

import asyncio
import atexit
import socket
from contextlib import suppress
from typing import TYPE_CHECKING

from rejoin._link import config
from rejoin._link.connection import Connection
from rejoin._link.handover import Handover
from rejoin._link.recovery import is_stopping, lost, recover
from rejoin._link.transport import HANDOVER_SECONDS, Stream, Transport, arun_steps, run_steps
from rejoin._link.wire import Json, answer_of, demands_disk, line_of
from rejoin.errors import Error, Unavailable

if TYPE_CHECKING:
    from rejoin._link.process import Process

_SILENCE_SECONDS_MAX = 60.0  # beyond what the request itself may wait


class Pool(Transport):
    def __init__(self, path: str) -> None:
        if not hasattr(socket, "AF_UNIX"):
            raise Unavailable("this system has no Unix sockets; connect to a node's URL", path)
        self.socket = path
        self.process: Process | None = None
        self.disposable: config.Settings | None = None  # the settings of a disposable node
        self._idle: list[Connection] = []
        super().__init__(path)

    def call(self, request: Json) -> Json:
        try:
            return self._exchange(request)
        except Error as error:
            steps = recover(request, error, self.spaces)
        return run_steps(steps, self._exchange)

    def _exchange(self, request: Json) -> Json:
        line, patience = line_of(request), _patience(request)
        while True:
            idle = self._take()
            connection = idle or self.connect()
            try:
                connection.send(line, patience)
                said = connection.receive(patience)
                if is_stopping(said):
                    connection.receive(patience)  # fails when it is gone
            except BaseException as error:
                self._failed(connection, request, error, was_idle=bool(idle))
            else:
                self._idle.append(connection)
                return answer_of(said)

    async def acall(self, request: Json) -> Json:
        async with self._turn(request):
            try:
                return await self._aexchange(request)
            except Error as error:
                steps = recover(request, error, self.spaces)
            return await arun_steps(steps, self._aexchange)

    async def _aexchange(self, request: Json) -> Json:
        line, patience = line_of(request), _patience(request)
        while True:
            idle = self._take()
            connection = idle or await asyncio.to_thread(self.connect)
            try:
                await connection.asend(line, patience)
                said = await connection.areceive(patience, soon=not demands_disk(request))
                if is_stopping(said):
                    await connection.areceive(patience)
            except BaseException as error:
                self._failed(connection, request, error, was_idle=bool(idle))
            else:
                self._idle.append(connection)
                return answer_of(said)

    def watch(self, request: Json) -> Stream:
        self.call({"command": "token", "space": request["space"]})  # opens it after a restart
        connection = self.connect()
        connection.send(line_of(request), _SILENCE_SECONDS_MAX)
        answer_of(connection.receive(_SILENCE_SECONDS_MAX))
        return connection

    def connect(self) -> Connection:
        """A new connection. A node that Python has started is started again where it has died."""
        self.check_open()
        if self.process:
            with suppress(OSError):
                return Connection(self.socket)
            self.process.start()
        try:
            return Connection(self.socket)
        except OSError as error:
            raise Unavailable(
                f"cannot reach the node ({error.strerror}); start it as this user", self.socket
            ) from None

    def manage(self, process: Process) -> None:
        """Take part in keeping the node alive, and in its handover if it is disposable."""
        self.process = process
        if (settings := process.settings()).get("disposable"):
            self.disposable = settings
            atexit.register(self.close)

    def close(self, timeout: float = HANDOVER_SECONDS) -> None:
        if self.closed:
            return
        super().close()
        if self.process:
            try:
                self._hand_over(self.process, timeout)
            finally:
                self.process.release()

    def _hand_over(self, process: Process, timeout: float) -> None:
        if not self.disposable:
            return
        atexit.unregister(self.close)
        if not process.become_last():
            return
        last = Pool(self.socket)  # this one is closed, so other threads can write no more
        last.process, last.spaces = process, self.spaces
        try:
            Handover(last.call, self.disposable.get("peers", {}).keys(), timeout).run()
        except Error as error:
            error.where = error.where or str(process.directory)
            raise

    def _take(self) -> Connection | None:
        self.check_open()
        try:
            return self._idle.pop()
        except IndexError:
            return None

    def _failed(
        self, connection: Connection, request: Json, error: BaseException, *, was_idle: bool
    ) -> None:
        """Returns where the request has not reached the node, and another connection may do."""
        connection.close()  # its answer may still come, and would be taken for the next one's
        if not isinstance(error, OSError):
            raise error
        if was_idle and isinstance(error, BrokenPipeError):
            return
        raise lost(request, self.socket, error) from error

    def _forget_connections(self) -> None:
        self._idle = []
        super()._forget_connections()


def _patience(request: Json) -> float:
    waits = request.get("timeout_ms")
    return _SILENCE_SECONDS_MAX + (min(abs(waits), 2e9) / 1000 if isinstance(waits, int) else 0)
