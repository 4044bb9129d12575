"""Merges a thread, and inspects the root checkpoint from which it would continue. It blocks."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import NamedTuple

from langgraph.checkpoint.serde.types import INTERRUPT, RESUME

from rejoin.langgraph._merge.ancestry import Graph
from rejoin.langgraph._merge.branches import Merger, saver_of
from rejoin.langgraph._merge.pending import open_interrupts
from rejoin.langgraph._merge.report import Merged
from rejoin.langgraph._merge.tool_calls import open_requests
from rejoin.langgraph._step import Doubts, doubts_at, is_at_breakpoint
from rejoin.langgraph._threads.layout import COMMAND_TASK, config_of
from rejoin.langgraph._threads.rights import Observed, Right


@dataclass(frozen=True)
class Options:
    on_merge: Callable[[Merged], object] | None
    resume_once: bool
    resume_timeout: float
    idempotent: frozenset[str]
    lease: float


class Pause(NamedTuple):
    """A root checkpoint, as the run that is about to continue it finds it."""

    id: str
    has_tasks: bool = False
    interrupts: frozenset[str] = frozenset()
    was_interrupted: bool = False  # also by an interrupt that has been answered
    is_breakpoint: bool = False
    calls: frozenset[str] = frozenset()  # the ids of those without a result in the state
    has_update: bool = False  # of a Command
    elsewhere: frozenset[str] = frozenset()  # the interrupts of the other merged branches


class Head:
    """Time travel, to the `addressed` checkpoint, neither needs nor causes a merge."""

    def __init__(
        self, graph: Graph, options: Options, thread: str, addressed: str | None = None
    ) -> None:
        self._graph = graph
        self.saver = saver_of(graph)
        self.options = options
        self.thread = thread
        self.addressed = addressed

    def merge(self, interrupts: frozenset[str] = frozenset()) -> Merger:
        """Prefers a branch that waits at one of the interrupts."""
        merger = Merger(self._graph, self.thread, interrupts)
        if not self.addressed and (merged := merger.run()) != Merged():
            if self.options.on_merge:
                self.options.on_merge(merged)
            else:
                merged.log(self.thread)
        return merger

    def look(self, interrupts: frozenset[str] = frozenset()) -> Pause:
        waiting = self.merge(interrupts).waiting
        elsewhere = frozenset[str]().union(*(end.interrupts for end in waiting))
        return self.pause(self.addressed)._replace(elsewhere=elsewhere)

    def pause(self, at: str | None) -> Pause:
        saved = self.saver._run(self.saver._reader.load(self.thread, "", at))
        if not saved:
            return Pause("")
        writes, state = saved.pending_writes or [], self._graph.get_state(saved.config)
        interrupts = open_interrupts(writes)
        requests = open_requests(state.values if isinstance(state.values, dict) else {})
        # A breakpoint in a subgraph is an interrupt without a value.
        is_nested = any(channel == INTERRUPT and not value for _, channel, value in writes)
        return Pause(
            saved.checkpoint["id"],
            bool(interrupts or state.tasks),
            interrupts,
            any(channel == INTERRUPT for _, channel, _ in writes),
            is_nested or is_at_breakpoint(self._graph, self._graph, state),
            frozenset(each["id"] for each in requests),
            any(task == COMMAND_TASK and channel != RESUME for task, channel, _ in writes),
        )

    def right(self, at: str) -> Right:
        return Right(self.saver._requests, self.thread, at)

    def doubts(self, pause: Pause, seen: Observed) -> Doubts:
        config = config_of(self.thread, "", pause.id)
        return doubts_at(self._graph, config, seen, self.options.idempotent)
