"""Continues stalled idempotent steps in the background."""

from __future__ import annotations

import asyncio
import logging
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from typing import Any

from rejoin.langgraph._auto_merge import options_of
from rejoin.langgraph._merge.ancestry import Graph
from rejoin.langgraph._recovery import arecover, astalled, recover, stalled
from rejoin.langgraph._step import Stalled

_RUNS_MAX = 8
_LOOKS_PER_LEASE = 3

_log = logging.getLogger("rejoin.langgraph")


def recovering(graph: Graph, **options: Any) -> _Recovering:
    """Calls `recover` for each stalled step during a `with` or an `async with` block.

    Any number of workers can do this. The end of the block waits for the runs that it has begun.
    """
    return _Recovering(graph, options)


class _Recovering:
    def __init__(self, graph: Graph, options: dict[str, Any]) -> None:
        self._graph = graph
        self._options = options
        self._interval = options_of(graph).lease / _LOOKS_PER_LEASE
        self._active: set[str] = set()  # thread ids
        self._has_ended = threading.Event()

    def __enter__(self) -> None:
        self._thread = threading.Thread(target=self._watch, name="rejoin-recovery", daemon=True)
        self._thread.start()

    def __exit__(self, *_: object) -> None:
        self._has_ended.set()
        self._thread.join()

    async def __aenter__(self) -> None:
        self._runs: set[asyncio.Task[None]] = set()
        self._task = asyncio.ensure_future(self._awatch())

    async def __aexit__(self, *_: object) -> None:
        self._has_ended.set()
        self._task.cancel()
        await asyncio.wait([self._task, *self._runs])

    def _watch(self) -> None:
        def run(step: Stalled) -> None:
            with self._continuing(step):
                if not self._has_ended.is_set():
                    recover(self._graph, step.config, **self._options)

        with ThreadPoolExecutor(_RUNS_MAX, "rejoin-recovery") as pool:
            while not self._has_ended.is_set():
                with _logged("could not list the stalled steps"):
                    for step in self._new(stalled(self._graph)):
                        pool.submit(run, step)
                self._has_ended.wait(self._interval)

    async def _awatch(self) -> None:
        slots = asyncio.Semaphore(_RUNS_MAX)

        async def run(step: Stalled) -> None:
            async with slots:
                with self._continuing(step):
                    if not self._has_ended.is_set():
                        await arecover(self._graph, step.config, **self._options)

        while True:
            with _logged("could not list the stalled steps"):
                for step in self._new(await astalled(self._graph)):
                    self._runs.add(task := asyncio.ensure_future(run(step)))
                    task.add_done_callback(self._runs.discard)
            await asyncio.sleep(self._interval)

    def _new(self, steps: list[Stalled]) -> list[Stalled]:
        new = [s for s in steps if not s.needs_decision and s.thread_id not in self._active]
        self._active.update(step.thread_id for step in new)
        return new

    @contextmanager
    def _continuing(self, step: Stalled) -> Iterator[None]:
        with _logged(f"thread {step.thread_id!r}: could not continue the stalled step"):
            yield
        self._active.discard(step.thread_id)


@contextmanager
def _logged(problem: str) -> Iterator[None]:
    try:
        yield
    except Exception as error:
        _log.warning("%s: %r", problem, error)
