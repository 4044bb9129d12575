"""A run's lease on the step that it is executing. It moves on with each root checkpoint."""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Iterable, Iterator
from contextlib import contextmanager, suppress
from secrets import token_urlsafe
from typing import Any, NamedTuple
from zlib import crc32

import rejoin
from rejoin._http import waits
from rejoin._http.waits import Waits
from rejoin.langgraph._merge.ancestry import Graph
from rejoin.langgraph._merge.branches import saver_of
from rejoin.langgraph._merge.pending import may_have_tasks
from rejoin.langgraph._merge.tool_calls import last_results
from rejoin.langgraph._requests import Json
from rejoin.langgraph._threads.layout import Record
from rejoin.langgraph._threads.rights import Right, Start, Term, now_ms
from rejoin.langgraph._waits import Send

_RENEWALS = 3  # in the duration of one lease


class Held(NamedTuple):
    right: Right
    run: str | None  # None if the right is unspent


class Lease:
    def __init__(self, graph: Graph, thread: str, seconds: float) -> None:
        self._graph = graph
        self.saver = saver_of(graph)
        self.thread = thread
        self.seconds = seconds
        self._identity = identity_of(graph)
        self._run = token_urlsafe(9)
        self.node = ""
        self.held: Held | None = None
        self.is_approved = False
        """Whether the run began with an approval."""
        self.approved_calls: set[str] = set()
        """Until these have results, the run's checkpoints are written with their rights spent."""
        self.is_moving = True
        """False if the run's checkpoints get no lease, because it may stop at any of them."""
        self.leaves_approvals = False
        """Whether continuing such a checkpoint counts as an approval."""

    def term(self) -> Term:
        return Term(now_ms() + int(self.seconds * 1000), self._identity)

    def start(self, right: Right) -> Start:
        """Holds the step even if the outcome of spending its right stays unknown."""
        self.held = Held(right, self._run)
        return Start(self.node, self._run, self.term(), self.is_approved)

    def note_results(self, values: Iterable[Any]) -> None:
        for value in values if self.approved_calls else ():
            self.approved_calls.difference_update(last_results(value))

    def right_of(self, record: Record) -> tuple[list[Json], Held | None]:
        """The operations that create a checkpoint's right, and what the run holds after them."""
        right = Right(self.saver._requests, self.thread, record.id)
        if not may_have_tasks(self._graph, record):
            return right.unspent(None), None
        if self.approved_calls:
            start = Start(self.node, self._run, self.term(), is_approved=True)
            return right.spent(start), Held(right, self._run)
        if not self.is_moving:
            return right.unspent(None, is_approved=self.leaves_approvals), None
        return right.unspent(self.term()), Held(right, None)

    @contextmanager
    def renewing(self) -> Iterator[None]:
        has_ended = threading.Event()

        def renew() -> None:
            while not has_ended.wait(self.seconds / _RENEWALS):
                waits.run(self._renew())

        thread = threading.Thread(target=renew, name="rejoin-lease", daemon=True)
        thread.start()
        try:
            yield
        finally:
            has_ended.set()
            thread.join()

    @contextmanager
    def arenewing(self) -> Iterator[None]:
        async def renew() -> None:
            while True:
                await asyncio.sleep(self.seconds / _RENEWALS)
                await waits.arun(self._renew())

        task = asyncio.ensure_future(renew())
        try:
            yield
        finally:
            task.cancel()

    def _renew(self) -> Waits[None]:
        if held := self.held:
            with suppress(rejoin.Error):  # the next renewal may reach a node in time
                yield Send(self.saver, held.right.extend(held.run, self.term().end))


def identity_of(graph: Graph) -> str:
    """A hash of the names of its nodes and tools, a space, and its name."""
    tools = (getattr(node.bound, "tools_by_name", ()) for node in graph.nodes.values())
    names = sorted(graph.nodes), sorted(name for each in tools for name in each)
    return f"{crc32(repr(names).encode()):x} {graph.name}"
