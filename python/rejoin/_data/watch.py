"""Changes as they happen, over a connection of their own."""

from __future__ import annotations

import asyncio
import os
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Any, Generic, TypeVar

from rejoin._data.paths import names_of
from rejoin._data.values import unpack
from rejoin._link.modes import Async, Batch, Handle, M, Sync
from rejoin._link.transport import Stream
from rejoin._link.wire import Json, answer_of, milliseconds
from rejoin.errors import Busy, Closed, ConnectionLost, Error, InvalidArgument, Timeout, WrongType

T = TypeVar("T")
Content = TypeVar("Content", str, list[Any])
_SyncReader = TypeVar("_SyncReader", bound="_Reader[Any, Sync]")
_AsyncReader = TypeVar("_AsyncReader", bound="_Reader[Any, Async]")


@dataclass(frozen=True)
class Change:
    """The current value at a path that changed. `names` are the steps from the space's root."""

    path: str
    value: Any
    removed: bool

    @property
    def names(self) -> tuple[str, ...]:
        return names_of(self.path)


@dataclass(frozen=True)
class Appended(Generic[Content]):
    """New text, or new entries of a log. Pass `position` to `follow` to continue after them.

    If `keep` is not None, the earlier content has changed, and `value` replaces all that follows
    its first `keep` code points or entries.
    """

    value: Content
    keep: int | None
    position: str

    def apply_to(self, content: Content) -> Content:
        """Return the content after this change."""
        return content[: self.keep] + self.value


class _Reader(Handle[M], Generic[T, M]):
    """The lines of a watch, converted by `_parse`."""

    _advice: str  # for a reader that has lost its connection

    def __init__(self, mode: M, request: Json, timeout: float | None) -> None:
        if isinstance(mode, Batch):
            raise WrongType("a transaction only writes; watch through its space", request["path"])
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

    def __enter__(self: _SyncReader) -> _SyncReader:
        self._refuse_async("async with")
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    async def __aenter__(self: _AsyncReader) -> _AsyncReader:
        await self._abegin()
        return self

    async def __aexit__(self, *_: object) -> None:
        self.close()

    def __iter__(self: _SyncReader) -> _SyncReader:
        return self

    def __next__(self: _Reader[T, Sync]) -> T:
        self._refuse_async("async for")
        with self._reading() as connection:
            if connection:
                return self._parse(answer_of(connection.receive(self._timeout)))
        raise StopIteration

    def __aiter__(self: _AsyncReader) -> _AsyncReader:
        return self

    async def __anext__(self: _Reader[T, Async]) -> T:
        await self._abegin()
        with self._reading() as connection:
            if connection:
                return self._parse(answer_of(await connection.areceive(self._timeout)))
        raise StopAsyncIteration

    def _parse(self, line: Json) -> T:
        raise NotImplementedError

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
            f"the node disconnected, or the changes were not read for 10 s; {self._advice}",
            self._request["path"],
        )
        error.request = self._request
        return error


class Watch(_Reader[Change, M]):
    """An iterator of changes, for one reader. It ends when it or its node is closed.

    It is active once `watch()` returns or, in async code, from `async with` or `async for`.
    """

    _advice = "start a new watch, then read the current value"

    def _parse(self, line: Json) -> Change:
        return Change(line["path"], unpack(line.get("value")), line.get("removed", False))


class Follower(_Reader[Appended[Content], M]):
    """An iterator of what is appended to a log or text. It is used like a `Watch`."""

    _advice = "follow again from the last position"

    def _parse(self, line: Json) -> Appended[Content]:
        return Appended(unpack(line["append"]), line.get("keep"), line["position"])
