"""Changes as they happen, over a connection of their own."""

from __future__ import annotations

import asyncio
import os
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Any

from rejoin._data.paths import names_of
from rejoin._data.values import unpack
from rejoin._link.modes import Async, Handle, M, Sync
from rejoin._link.transport import Stream
from rejoin._link.wire import Json, answer_of, milliseconds
from rejoin.errors import Busy, Closed, ConnectionLost, Error, InvalidArgument, Timeout


@dataclass(frozen=True)
class Change:
    """The current value at a path that changed. `names` are the steps from the space's root."""

    path: str
    value: Any
    removed: bool

    @property
    def names(self) -> tuple[str, ...]:
        return names_of(self.path)


class Watch(Handle[M]):
    """An iterator of changes, for one reader. It ends when it or its node is closed.

    It is active once `watch()` returns or, in async code, from `async with` or `async for`.
    """

    def __init__(self, mode: M, request: Json, timeout: float | None) -> None:
        if (milliseconds(timeout) or 0) >= 2**31:
            raise InvalidArgument("must be at most 24 days; None waits indefinitely", "timeout")
        self._mode = mode
        self._request = request
        self._timeout = timeout
        self._connection: Stream | None = None
        self._closed = False
        self._reader = threading.Lock()
        self._pid = os.getpid()
        if isinstance(mode, Sync):
            self._begin()

    def close(self) -> None:
        self._closed = True
        connection, self._connection = self._connection, None
        if connection and self._pid == os.getpid():
            connection.interrupt()

    def __enter__(self: Watch[Sync]) -> Watch[Sync]:
        self._refuse_async("async with")
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    async def __aenter__(self: Watch[Async]) -> Watch[Async]:
        await self._abegin()
        return self

    async def __aexit__(self, *_: object) -> None:
        self.close()

    def __iter__(self: Watch[Sync]) -> Watch[Sync]:
        return self

    def __next__(self: Watch[Sync]) -> Change:
        self._refuse_async("async for")
        with self._reading() as connection:
            if connection:
                return _change_of(connection.receive(self._timeout))
        raise StopIteration

    def __aiter__(self: Watch[Async]) -> Watch[Async]:
        return self

    async def __anext__(self: Watch[Async]) -> Change:
        await self._abegin()
        with self._reading() as connection:
            if connection:
                return _change_of(await connection.areceive(self._timeout))
        raise StopAsyncIteration

    def _begin(self) -> None:
        pool = self._mode.pool
        try:
            connection = pool.watch(self._request)
        except Error:
            raise
        except OSError as error:
            raise self._lost() from error
        self._connection = pool.streams[id(connection)] = connection

    async def _abegin(self) -> None:
        if not self._connection and not self._is_over():
            await asyncio.to_thread(self._begin)

    def _is_over(self) -> bool:
        return self._closed or self._mode.pool.closed

    @contextmanager
    def _reading(self) -> Iterator[Stream | None]:
        if self._pid != os.getpid():
            raise Closed("this watch belongs to the parent process; start a new one after a fork")
        if not self._reader.acquire(blocking=False):
            raise Busy("another thread or task is reading this watch; give each its own")
        try:
            yield None if self._is_over() else self._connection
        except Error:
            if not self._is_over():
                raise
        except TimeoutError:
            raise Timeout(f"nothing changed for {self._timeout} s", self._request["path"]) from None
        except OSError as error:
            if not self._is_over():
                raise self._lost() from error
        finally:
            self._reader.release()

    def _lost(self) -> ConnectionLost:
        error = ConnectionLost(
            "the node disconnected, or the changes were not read for 10 s; start a new watch, then "
            "read the current value",
            self._request["path"],
        )
        error.request = self._request
        return error


def _change_of(line: bytes) -> Change:
    told = answer_of(line)
    return Change(told["path"], unpack(told.get("value")), told.get("removed", False))
