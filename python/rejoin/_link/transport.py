"""What a `Node` needs from its way to the server: the admin socket or HTTP."""

from __future__ import annotations

import asyncio
import os
import secrets
import weakref
from abc import ABC, abstractmethod
from collections.abc import Awaitable, Callable
from contextlib import AbstractAsyncContextManager, nullcontext
from typing import Protocol

from rejoin._link.wire import Json, Steps, T
from rejoin.errors import Closed, Error

_CALLS_PER_LOOP_MAX = 32  # each needs a connection
_WAITING_COMMANDS = ("wait_token", "wait_receipt", "feed")

HANDOVER_SECONDS = 10.0

_transports: weakref.WeakSet[Transport] = weakref.WeakSet()


class Stream(Protocol):
    """The lines of a watch. Fails with `TimeoutError` after `timeout`, and `OSError` at its end."""

    def receive(self, timeout: float | None) -> bytes: ...

    async def areceive(self, timeout: float | None) -> bytes: ...

    def interrupt(self) -> None:
        """End the stream and wake its reader. Any thread may call this."""


class Transport(ABC):
    """Safe for threads without a lock, which a fork could copy while it is held."""

    def __init__(self, address: str) -> None:
        self.address = address
        self.name = ""
        self.client_id = ""  # set if its writes can reach other nodes than `name`
        self.closed = False
        self.spaces: dict[str, Json] = {}  # the request that opens each
        self.streams: weakref.WeakValueDictionary[int, Stream] = weakref.WeakValueDictionary()
        self._writers: list[Json] = []
        self._turns: dict[asyncio.AbstractEventLoop, asyncio.Semaphore] = {}
        _transports.add(self)

    @abstractmethod
    def call(self, request: Json) -> Json: ...

    @abstractmethod
    async def acall(self, request: Json) -> Json: ...

    @abstractmethod
    def watch(self, request: Json) -> Stream:
        """Block until the node has accepted the watch."""

    def run(self, steps: Steps[T]) -> T:
        return run_steps(steps, self.call)

    async def arun(self, steps: Steps[T]) -> T:
        return await arun_steps(steps, self.acall)

    def once(self, request: Json) -> Steps[Json]:
        """Sends an `apply` under a number by which the node knows it again.

        The node keeps the last number of each writer. So a writer whose call got no answer is
        never used again, and that call can be repeated later.
        """
        request["once"] = this = self._next_once()
        try:
            answer = yield request
        except Error as error:
            if error.answer:
                self._writers.append(this)
            raise
        self._writers.append(this)
        return answer

    def scoped(self, key: str) -> Transport:
        """Return a view with its own causal tokens, if this transport keeps any."""
        return self

    def reset_tokens(self, space: str | None) -> None:  # noqa: B027
        """Only HTTP keeps causal tokens."""

    def close(self, timeout: float = HANDOVER_SECONDS) -> None:
        self.closed = True
        for reference in self.streams.valuerefs():
            if stream := reference():
                stream.interrupt()
        self._forget_connections()

    def check_open(self) -> None:
        if self.closed:
            raise Closed("this Node was closed; open it again", self.address)

    def _next_once(self) -> Json:
        try:
            last = self._writers.pop()
        except IndexError:
            last = {"client": secrets.token_urlsafe(9), "number": 0}
        return {"client": last["client"], "number": last["number"] + 1}

    def _turn(self, request: Json) -> AbstractAsyncContextManager[None]:
        # Those that wait take no turn: they may wait for a call that is behind them.
        if request["command"] in _WAITING_COMMANDS or "after" in request:
            return nullcontext()
        loop = asyncio.get_running_loop()
        if loop not in self._turns:
            for other in list(self._turns):
                if other.is_closed():
                    self._turns.pop(other, None)
            self._turns[loop] = asyncio.Semaphore(_CALLS_PER_LOOP_MAX)
        return self._turns[loop]

    def _forget_connections(self) -> None:
        self.streams.clear()
        self._writers = []
        self._turns = {}


def run_steps(steps: Steps[T], call: Callable[[Json], Json]) -> T:
    try:
        request = next(steps)
        while True:
            try:
                answer = call(request)
            except Error as error:
                request = steps.throw(error)
            else:
                request = steps.send(answer)
    except StopIteration as end:
        result: T = end.value
        return result


async def arun_steps(steps: Steps[T], call: Callable[[Json], Awaitable[Json]]) -> T:
    try:
        request = next(steps)
        while True:
            try:
                answer = await call(request)
            except Error as error:
                request = steps.throw(error)
            else:
                request = steps.send(answer)
    except StopIteration as end:
        result: T = end.value
        return result


def _after_fork() -> None:
    for transport in _transports:
        transport._forget_connections()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_after_fork)
