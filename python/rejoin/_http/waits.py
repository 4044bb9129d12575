"""HTTP code is written once, as generators that yield what they wait for.

`run` blocks for each wait, and `arun` awaits it. Neither ties a socket to a thread or an event
loop, so all of them share one pool of connections.
"""

from __future__ import annotations

import asyncio
import select
import socket
import threading
import time
from collections.abc import Callable, Generator
from contextlib import suppress
from typing import Any, NamedTuple, Protocol, TypeVar

T = TypeVar("T")


class Wait(Protocol):
    def block(self) -> Any: ...

    async def suspend(self) -> Any: ...


Waits = Generator[Wait, Any, T]


class Sleep(NamedTuple):
    seconds: float

    def block(self) -> None:
        time.sleep(self.seconds)

    async def suspend(self) -> None:
        await asyncio.sleep(self.seconds)


class Blocking(NamedTuple):
    """Calls a function that blocks, and returns its result."""

    function: Callable[[], Any]

    def block(self) -> Any:
        return self.function()

    async def suspend(self) -> Any:
        # The default executor has few threads, and a dead node would occupy them all.
        loop = asyncio.get_running_loop()
        done: asyncio.Future[tuple[Any, Exception | None]] = loop.create_future()

        def work() -> None:
            outcome: tuple[Any, Exception | None]
            try:
                outcome = self.function(), None
            except Exception as error:
                outcome = None, error
            with suppress(RuntimeError):  # the loop has closed
                loop.call_soon_threadsafe(_settle, done, outcome)

        threading.Thread(target=work, name="rejoin-http", daemon=True).start()
        result, error = await done
        if error:
            raise error
        return result


class Ready(NamedTuple):
    """Returns whether the socket became readable, or writable, in time."""

    socket: socket.socket
    seconds: float
    to_write: bool = False

    def block(self) -> bool:
        if hasattr(select, "poll"):  # `select` fails on descriptors above 1023, except on Windows
            poll = select.poll()
            poll.register(self.socket, select.POLLOUT if self.to_write else select.POLLIN)
            return bool(poll.poll(self.seconds * 1000))
        sockets = [self.socket]
        readers, writers = ([], sockets) if self.to_write else (sockets, [])
        return any(select.select(readers, writers, sockets, self.seconds))

    async def suspend(self) -> bool:
        loop = asyncio.get_running_loop()
        ready: asyncio.Future[bool] = loop.create_future()
        descriptor = self.socket.fileno()
        try:
            (loop.add_writer if self.to_write else loop.add_reader)(
                descriptor, _settle, ready, True
            )
        except NotImplementedError:  # the default loop on Windows
            return bool(await Blocking(self.block).suspend())
        timer = loop.call_later(self.seconds, _settle, ready, False)
        try:
            return await ready
        finally:
            (loop.remove_writer if self.to_write else loop.remove_reader)(descriptor)
            timer.cancel()


def run(waits: Waits[T]) -> T:
    try:
        wait = next(waits)
        while True:
            try:
                outcome = wait.block()
            except BaseException as error:
                wait = waits.throw(error)
            else:
                wait = waits.send(outcome)
    except StopIteration as end:
        result: T = end.value
        return result


async def arun(waits: Waits[T]) -> T:
    try:
        wait = next(waits)
        while True:
            try:
                outcome = await wait.suspend()
            except BaseException as error:
                wait = waits.throw(error)
            else:
                wait = waits.send(outcome)
    except StopIteration as end:
        result: T = end.value
        return result


def _settle(future: asyncio.Future[T], result: T) -> None:
    if not future.done():
        future.set_result(result)
