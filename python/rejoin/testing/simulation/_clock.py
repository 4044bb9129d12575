"""Makes the clocks and `time.sleep` virtual."""

from __future__ import annotations

import queue
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from rejoin.testing.simulation._scheduler import Replacement, current, replace

try:
    import time_machine
except ImportError as error:
    raise ImportError(f"{error}; simulations need `pip install time-machine`") from error

_UPTIME_US = 1_000_000_000  # programs use 0 to mean "long ago"


@contextmanager
def wall_clock(unix_us: int) -> Iterator[Callable[[int], None]]:
    """Stop the wall clock of the whole process. The result sets it to a time of the run."""
    with time_machine.travel(unix_us / 1e6, tick=False) as traveller:
        yield lambda now: traveller.move_to((unix_us + now) / 1e6)


def monotonic_at(now: int) -> float:
    return (_UPTIME_US + now) / 1e6


def replacements() -> Iterator[Replacement]:
    for owner, name in (time, "monotonic"), (time, "perf_counter"):
        yield replace(owner, name, _monotonic)
        yield replace(owner, f"{name}_ns", lambda: (_UPTIME_US + current().now) * 1000)
    yield replace(threading, "_time", _monotonic)
    yield replace(queue, "time", _monotonic)
    yield replace(time, "sleep", _sleep)


def _monotonic() -> float:
    return monotonic_at(current().now)


def _sleep(seconds: float) -> None:
    if seconds < 0:
        raise ValueError("sleep length must be non-negative")
    current().wait(bool, seconds)
