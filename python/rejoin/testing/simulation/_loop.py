"""An asyncio event loop that waits through the scheduler."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Coroutine, Iterator
from contextlib import suppress
from typing import Any

from rejoin.testing.simulation._clock import monotonic_at
from rejoin.testing.simulation._network import Network, refuse_real_io
from rejoin.testing.simulation._numbered import Numbered
from rejoin.testing.simulation._scheduler import Replacement, Stopped, replace

_CANCELLATIONS_MAX = 20
_ITERATIONS_PER_CANCELLATION = 50


class _Future(Numbered, asyncio.Future[Any]):
    pass


class _Task(Numbered, asyncio.Task[Any]):
    pass


class Loop(asyncio.BaseEventLoop):
    """It is its own selector. `BaseEventLoop` supplies the timers, tasks and executors."""

    _ready: Any

    def __init__(self, network: Network, on_error: Callable[[BaseException], None]) -> None:
        super().__init__()
        self._network = network
        self._scheduler = network.scheduler
        self._on_error = on_error
        self._selector = self
        self._clock_resolution = 0.5e-6
        self._readers: dict[int, asyncio.Handle] = {}
        self._iterations_left = 0  # after the run has ended
        self.set_task_factory(lambda loop, work, **options: _Task(work, loop=loop, **options))

    def time(self) -> float:
        return monotonic_at(self._scheduler.now)

    def create_future(self) -> asyncio.Future[Any]:
        return _Future(loop=self)

    def add_reader(self, fd: Any, callback: Any, *args: Any) -> None:  # type: ignore[override]
        self._network.check_descriptor(fd)
        self._readers[fd] = asyncio.Handle(callback, args, self)

    def remove_reader(self, fd: Any) -> bool:
        if handle := self._readers.pop(fd, None):
            handle.cancel()
        return bool(handle)

    def select(self, timeout: float | None) -> list[asyncio.Handle]:
        if self._scheduler.is_stopped and self._ready and self._iterations_left:
            self._iterations_left -= 1
            return []
        self._scheduler.wait(lambda: self._ready or self._readable(), timeout)
        return self._readable()

    def default_exception_handler(self, context: dict[str, Any]) -> None:
        """An exception that no code handles fails the run."""
        if self._scheduler.is_stopped:
            return
        is_plain_future = "future" in context and not isinstance(context["future"], asyncio.Task)
        if "exception" in context and not is_plain_future:
            self._on_error(context["exception"])
        else:
            super().default_exception_handler(context)

    def run_then_discard(self, main: Coroutine[Any, Any, None]) -> None:
        """Run until the run ends. The tasks' `finally` blocks then run, but cannot wait."""
        asyncio.set_event_loop(self)
        task = self.create_task(main)
        with suppress(Stopped):
            self.run_forever()
        for _ in range(_CANCELLATIONS_MAX):
            if not (tasks := asyncio.all_tasks(self)) and not self._ready:
                break
            for task in tasks:
                task.cancel()
            self._iterations_left = _ITERATIONS_PER_CANCELLATION
            with suppress(Stopped):
                self.run_forever()
        self.close()

    def _readable(self) -> list[asyncio.Handle]:
        return [handle for fd, handle in self._readers.items() if self._network.is_readable(fd)]

    def _process_events(self, handles: list[asyncio.Handle]) -> None:
        self._ready.extend(handles)

    def _write_to_self(self) -> None:
        """`select` notices a callback from another thread by itself."""


for _name in (
    *("add_writer", "getaddrinfo", "sock_connect", "subprocess_exec", "subprocess_shell"),
    *("create_connection", "create_server", "create_unix_connection", "create_unix_server"),
    *("create_datagram_endpoint", "connect_read_pipe", "connect_write_pipe"),
):
    setattr(Loop, _name, refuse_real_io)


def replacements(new_loop: Callable[[], Loop]) -> Iterator[Replacement]:
    """For `asyncio.run` in a worker thread."""
    yield replace(asyncio, "new_event_loop", new_loop)
    yield replace(asyncio.events, "new_event_loop", new_loop)
