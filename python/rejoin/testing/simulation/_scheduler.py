"""Runs real threads one at a time, and advances virtual time when all of them wait."""

from __future__ import annotations

import functools
import gc
import itertools
import math
import threading
from _thread import allocate_lock
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from typing import Any

Replacement = tuple[object, str, object]
"""An object, the name of its attribute, and the attribute's value during a run."""

_WAITS_PER_COLLECTION = 20_000
_UNWIND_SECONDS = 2.0


class Stopped(BaseException):
    """Unwinds a thread after its run has ended."""


class NotSimulated(RuntimeError):
    """The application used something that does not exist in a simulation."""


class Strand:
    """A thread of the run. It runs only after its `baton` has been released."""

    def __init__(self, scheduler: Scheduler, thread: threading.Thread) -> None:
        self.scheduler = scheduler
        self.thread = thread
        self.baton = allocate_lock()
        self.baton.acquire()
        self.is_ready: Callable[[], object] = lambda: True
        self.deadline: float = math.inf


class _Local(threading.local):
    strand: Strand | None = None


_local = _Local()
_start, _join = threading.Thread.start, threading.Thread.join


def is_simulated() -> bool:
    return _local.strand is not None


def current() -> Scheduler:
    if not _local.strand:
        raise NotSimulated("this thread was not started by the simulated application")
    return _local.strand.scheduler


def replace(owner: object, name: str, simulated: Callable[..., Any]) -> Replacement:
    """Replace a function for the run's threads only. It is safe to keep the result after a run."""
    real = getattr(owner, name)

    @functools.wraps(real)
    def either(*args: Any, **kwargs: Any) -> Any:
        return (simulated if _local.strand else real)(*args, **kwargs)

    return owner, name, either


class Scheduler:
    """The thread that starts to wait also selects the next one, in first-in, first-out order.

    If none is ready, it calls `advance` with the earliest deadline. That function updates `now`,
    or returns False to end the run. Times are in microseconds.
    """

    def __init__(
        self,
        advance: Callable[[int | None], bool],
        on_error: Callable[[BaseException], None],
    ) -> None:
        self.now = 0
        self.is_stopped = False
        self.numbers = itertools.count()
        self.halted = threading.Event()
        self.running: Strand | None = None  # None during `advance`
        self.strands: dict[threading.Thread, Strand] = {}  # the unfinished ones
        self._advance = advance
        self._on_error = on_error
        self._waiting: list[Strand] = []
        self._waits = 0

    def start(self, thread: threading.Thread) -> None:
        """The thread runs once the caller waits, or after `begin`."""
        if self.is_stopped:
            raise Stopped
        strand, run = Strand(self, thread), thread.run

        def run_in_turn() -> None:
            strand.baton.acquire()
            _local.strand = strand
            try:
                if not self.is_stopped:
                    run()
            except (Stopped, SystemExit):
                pass
            except BaseException as error:
                self._on_error(error)
            del thread.run
            del self.strands[thread]
            if not self.is_stopped:
                self._hand_over(None)
            _local.strand = None

        thread.daemon = True  # a thread that blocks for real must not keep the process alive
        vars(thread)["run"] = run_in_turn
        with _outside():
            _start(thread)
        self.strands[thread] = strand
        self._waiting.append(strand)

    def begin(self) -> None:
        self._hand_over(None)

    def wait(self, is_ready: Callable[[], object], seconds: float | None = None) -> bool:
        """Let other threads run until `is_ready()` or the timeout, and return `is_ready()`."""
        strand = _local.strand
        if not strand or strand.scheduler is not self:
            raise NotSimulated(
                "this object belongs to another run; create clients, savers and event loops "
                "inside the simulated function"
            )
        self._waits += 1
        if self._waits % _WAITS_PER_COLLECTION == 0:
            gc.collect()  # automatic collection is off, because finalizers close connections
        if not self.is_stopped:
            is_endless = seconds is None or seconds == math.inf
            strand.deadline = math.inf if is_endless else self.now + microseconds(seconds or 0)
            strand.is_ready = is_ready
            self._waiting.append(strand)
            self._hand_over(strand)
            strand.is_ready = bool  # releases what the condition refers to
        if self.is_stopped:
            raise Stopped
        return bool(is_ready())

    def unwind(self) -> None:
        """End the remaining threads, newest first. The thread that called `begin` calls this."""
        self.is_stopped = True
        for strand in reversed(list(self.strands.values())):
            with suppress(RuntimeError):  # it was not waiting
                strand.baton.release()
            _join(strand.thread, _UNWIND_SECONDS)

    def _hand_over(self, waiter: Strand | None) -> None:
        following = self.running = self._next()
        if not following:
            self.halted.set()
        elif following is waiter:
            return
        else:
            following.baton.release()
        if waiter:
            waiter.baton.acquire()

    def _next(self) -> Strand | None:
        while not self.is_stopped:
            for index, strand in enumerate(self._waiting):
                if strand.deadline <= self.now or strand.is_ready():
                    return self._waiting.pop(index)
            deadline = min((strand.deadline for strand in self._waiting), default=math.inf)
            self.running = None
            if not self._advance(None if deadline == math.inf else int(deadline)):
                self.is_stopped = True
        return None


def microseconds(seconds: float) -> int:
    """A positive duration is never rounded to 0, so a loop that waits for a deadline ends."""
    return max(1, round(seconds * 1e6)) if seconds > 0 else 0


@contextmanager
def _outside() -> Iterator[None]:
    strand, _local.strand = _local.strand, None
    try:
        yield
    finally:
        _local.strand = strand
