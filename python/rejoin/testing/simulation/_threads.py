"""Makes `threading`, `queue` and thread pools wait through the scheduler."""

from __future__ import annotations

import queue
import threading
from _thread import allocate_lock
from collections import deque
from collections.abc import Callable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import dataclass, field
from typing import Any
from weakref import WeakKeyDictionary

from rejoin.testing.simulation import _actor
from rejoin.testing.simulation._numbered import Numbered
from rejoin.testing.simulation._scheduler import Replacement, current, is_simulated, replace

_WORKERS_DEFAULT = 32  # the real default depends on the number of cores


class Lock:
    """Outside a run it is an ordinary lock. Conditions, events and queues are built on it."""

    def __init__(self) -> None:
        self._lock = allocate_lock()

    def acquire(self, blocking: bool = True, timeout: float = -1) -> bool:
        if not (blocking and is_simulated()):
            return self._lock.acquire(blocking, timeout)
        if self._lock.locked():
            current().wait(lambda: not self._lock.locked(), None if timeout < 0 else timeout)
        return self._lock.acquire(False)

    __enter__ = acquire

    def __exit__(self, *_: object) -> None:
        self._lock.release()

    def __getattr__(self, name: str) -> Any:
        return getattr(object.__getattribute__(self, "_lock"), name)


class _Future(Numbered, Future[Any]):
    pass


@dataclass
class _Pool:
    """A pool's state in one run. Its threads end when idle, so the pool can outlive the run."""

    jobs: deque[tuple[_Future, Callable[[], Any]]] = field(default_factory=deque)
    workers: int = 0

    def work(self, initializer: Callable[..., object] | None, arguments: tuple[Any, ...]) -> None:
        try:
            if initializer:
                initializer(*arguments)
            while self.jobs:
                _complete(*self.jobs.popleft())
        finally:
            self.workers -= 1


def _complete(future: _Future, job: Callable[[], Any]) -> None:
    if future.set_running_or_notify_cancel():
        try:
            result = job()
        except BaseException as error:
            future.set_exception(error)
        else:
            future.set_result(result)


def replacements() -> Iterator[Replacement]:
    pools: WeakKeyDictionary[ThreadPoolExecutor, _Pool] = WeakKeyDictionary()
    started: WeakKeyDictionary[threading.Thread, None] = WeakKeyDictionary()
    real_init, real_join = ThreadPoolExecutor.__init__, threading.Thread.join
    real_is_alive = threading.Thread.is_alive

    def start(thread: threading.Thread) -> None:
        if thread.ident is not None:
            raise RuntimeError("threads can only be started once")
        started[thread] = None
        vars(thread)["run"] = _actor.bound(thread.run)
        current().start(thread)

    def is_alive(thread: threading.Thread) -> bool:
        return thread in current().strands if thread in started else real_is_alive(thread)

    def join(thread: threading.Thread, timeout: float | None = None) -> None:
        if thread not in started or thread is threading.current_thread():
            return real_join(thread, timeout)
        strands = current().strands
        current().wait(lambda: thread not in strands, timeout)

    def init(executor: Any, max_workers: int | None = None, *args: Any, **kwargs: Any) -> None:
        workers = _WORKERS_DEFAULT if max_workers is None else max_workers
        real_init(executor, workers, *args, **kwargs)

    def submit(executor: Any, function: Any, /, *args: Any, **kwargs: Any) -> Future[Any]:
        if executor._shutdown:
            raise RuntimeError("cannot schedule new futures after shutdown")
        pool, future = pools.setdefault(executor, _Pool()), _Future()
        pool.jobs.append((future, _actor.bound(lambda: function(*args, **kwargs))))
        if pool.workers < executor._max_workers:
            pool.workers += 1
            setup = getattr(executor, "_initializer", None), getattr(executor, "_initargs", ())
            current().start(threading.Thread(target=pool.work, args=setup, name="pool worker"))
        return future

    def shutdown(executor: Any, wait: bool = True, *, cancel_futures: bool = False) -> None:
        executor._shutdown = True
        pool = pools.setdefault(executor, _Pool())
        while cancel_futures and pool.jobs:
            pool.jobs.popleft()[0].cancel()
        if wait and pool.workers:
            current().wait(lambda: not pool.workers)

    yield threading, "Lock", Lock
    yield threading, "_allocate_lock", Lock
    yield threading, "_CRLock", None  # selects the RLock that is written in Python
    yield queue, "SimpleQueue", vars(queue)["_PySimpleQueue"]
    yield replace(threading.Thread, "start", start)
    yield replace(threading.Thread, "is_alive", is_alive)
    yield replace(threading.Thread, "join", join)
    yield replace(ThreadPoolExecutor, "__init__", init)
    yield replace(ThreadPoolExecutor, "submit", submit)
    yield replace(ThreadPoolExecutor, "shutdown", shutdown)
