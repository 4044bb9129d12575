"""The waits of a run, for `rejoin._http.waits`. In async code, a pause occupies no thread."""

from __future__ import annotations

import asyncio
import logging
import sys
from collections.abc import AsyncGenerator, Callable, Coroutine, Generator, Iterator
from contextlib import aclosing, closing, nullcontext
from typing import Any, NamedTuple, TypeVar

from rejoin import Steps
from rejoin._http.waits import Sleep
from rejoin.langgraph._saver import RejoinSaver

T = TypeVar("T")

_PAUSE_SECONDS_MIN = 0.002
_PAUSE_SECONDS_MAX = 0.05
_CLEANUP_SECONDS = 2.0

_log = logging.getLogger("rejoin.langgraph")
_detached: set[asyncio.Task[Any]] = set()  # an event loop has only weak references to its tasks


class Send(NamedTuple):
    saver: RejoinSaver
    steps: Steps[Any]

    def block(self) -> Any:
        return self.saver._run(self.steps)

    async def suspend(self) -> Any:
        return await self.saver._arun(self.steps)


class InThread(NamedTuple):
    function: Callable[[], Any]

    def block(self) -> Any:
        return self.function()

    async def suspend(self) -> Any:
        return await asyncio.to_thread(self.function)


def pauses() -> Iterator[Sleep]:
    seconds = _PAUSE_SECONDS_MIN
    while True:
        yield Sleep(seconds)
        seconds = min(1.5 * seconds, _PAUSE_SECONDS_MAX)


async def uncancelled(work: Coroutine[Any, Any, T]) -> T:
    """Finishes the work even if the caller is cancelled, and delays that for a moment at most."""
    task = _detach(work)
    try:
        return await asyncio.shield(task)
    except asyncio.CancelledError:
        anyio = sys.modules.get("anyio")  # its cancel scopes cancel every later await too
        with anyio.CancelScope(shield=True) if anyio else nullcontext():
            await asyncio.wait([task], timeout=_CLEANUP_SECONDS)
        raise


def finishing(chunks: Generator[T, None, None]) -> Generator[T, None, None]:
    """Runs the stream to its end even if the caller closes it."""
    with closing(chunks):
        try:
            for chunk in chunks:  # noqa: UP028, because `yield from` would close it
                yield chunk
        except GeneratorExit:
            for _ in chunks:
                pass
            raise


async def afinishing(chunks: AsyncGenerator[T, None]) -> AsyncGenerator[T, None]:
    """Like `finishing`. If the caller is cancelled, the stream goes on in its own task."""
    queue: asyncio.Queue[tuple[T] | None] = asyncio.Queue()
    has_reader = True

    async def forward() -> None:
        try:
            async with aclosing(chunks):
                async for chunk in chunks:
                    if has_reader:
                        queue.put_nowait((chunk,))
        except Exception as error:
            if not has_reader:
                _log.warning("an approved run failed after its caller had left: %r", error)
            raise
        finally:
            queue.put_nowait(None)

    task = _detach(forward())
    try:
        while item := await queue.get():
            yield item[0]
    except GeneratorExit:
        pass
    finally:
        has_reader = False
    await asyncio.shield(task)


def _detach(work: Coroutine[Any, Any, T]) -> asyncio.Task[T]:
    task = asyncio.ensure_future(work)
    _detached.add(task)
    task.add_done_callback(_forget)
    return task


def _forget(task: asyncio.Task[Any]) -> None:
    _detached.discard(task)
    if not task.cancelled():
        task.exception()  # a caller that was cancelled has no use for it
