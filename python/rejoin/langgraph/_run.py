"""The steps that `auto_merge` takes before and after one run of a root graph."""

from __future__ import annotations

import logging
from collections.abc import Callable, Mapping
from copy import copy
from dataclasses import dataclass
from typing import Any

from langchain_core.runnables import RunnableConfig
from langgraph.checkpoint.serde.types import ERROR
from langgraph.types import Command

import rejoin
from rejoin._http.waits import Waits
from rejoin.langgraph._continuation import Continuation, Pause
from rejoin.langgraph._gate import Gate, gated
from rejoin.langgraph._merge.ancestry import Graph
from rejoin.langgraph._merge.branches import Merger, saver_of
from rejoin.langgraph._merge.pending import may_have_tasks, open_interrupts
from rejoin.langgraph._merge.report import Merged
from rejoin.langgraph._merge.tool_calls import field
from rejoin.langgraph._merge.updates import listed
from rejoin.langgraph._resume import ResumeRefused
from rejoin.langgraph._threads import run_state
from rejoin.langgraph._threads.layout import config_of, place_of, root_checkpoint
from rejoin.langgraph._waits import InThread

_log = logging.getLogger("rejoin.langgraph")


@dataclass(frozen=True)
class Options:
    on_merge: Callable[[Merged], object] | None
    resume_once: bool
    resume_timeout: float


class Run:
    """After `begin`, the caller passes `input` and `additions` to `graph`, and then calls `end`.

    It repeats all three if `end` returns True. A state update has no input.
    """

    def __init__(
        self,
        graph: Graph,
        options: Options,
        config: RunnableConfig,
        given: Any = None,
        *,
        is_update: bool = False,
    ) -> None:
        self._saver = copy(saver_of(graph))
        self._saver._creates_rights = options.resume_once
        self._graph = self.graph = copy(graph)
        self._graph.checkpointer = self._saver
        self._options = options
        self._config = config
        self._is_update = is_update
        self._thread = place_of(config)[0]
        self._addressed = root_checkpoint(config)  # time travel neither needs nor causes a merge
        self._continuation: Continuation | None = None
        self.input = given
        self.additions: dict[str, Any] = {}
        """To the run's `configurable`."""
        self.gate: Gate | None = None

    def begin(self) -> Waits[None]:
        options, given = self._options, self.input
        if not self._continuation:
            if self._is_update and (not options.resume_once or place_of(self._config)[1]):
                yield InThread(lambda: self._merge(frozenset()))
                return self._pin(None)
            is_new_input = not (given is None or isinstance(given, Command))
            if is_new_input and (yield InThread(self._begin_turn)):
                return
            # An update creates a checkpoint with a new right, so it has to spend the old one too.
            self._continuation = Continuation(
                self._saver,
                self._thread,
                given,
                self._look,
                once=options.resume_once,
                timeout=options.resume_timeout,
                uses_recorded=given is None and not self._is_update and not self._addressed,
            )
        continuation = self._continuation
        yield from continuation.prepare()
        # A branch that is replicated from now on must not receive this run's answer.
        self._pin(continuation.pause.id or None)
        self.input, self.graph = continuation.input, self._graph
        self.gate = continuation.claim.gate if continuation.claim else None
        if self.gate:
            saver = copy(self._saver)
            saver._gate = self.gate
            self.graph = gated(self._graph, self.gate)
            self.graph.checkpointer = saver

    def end(self, error: BaseException | None) -> Waits[bool]:
        """Returns True if the run has done nothing, because another one changed the thread."""
        if not (self.gate and self._continuation):
            return False
        self.gate.close()
        failure = self.gate.failure
        is_rejected = isinstance(failure, (rejoin.Conflict, ResumeRefused))
        if not is_rejected:
            # An update runs no step, so it can be repeated unless its checkpoint may still appear.
            is_failed_update = self._is_update and isinstance(error, Exception)
            is_harmless = is_failed_update and not isinstance(error, rejoin.ConnectionLost)
            yield from self._continuation.finish(None if is_harmless else error, self._pause)
        if not failure or not (error is None or isinstance(error, Exception)):
            return False
        if isinstance(failure, rejoin.Conflict):
            return True
        raise failure from failure.__cause__

    def _pin(self, checkpoint_id: str | None) -> None:
        state = run_state.RunState(self._thread, None if self._addressed else checkpoint_id)
        self.additions = {run_state.KEY: state}

    def _begin_turn(self) -> bool:
        """Returns False if the input does not begin a turn."""
        self._merge(frozenset())
        if self._is_reentry():
            return False
        # A checkpoint that is replicated from now on may have open calls.
        self._pin(None if self._addressed else self._close_calls(self.input))
        return True

    def _merge(self, interrupts: frozenset[str]) -> Merger:
        merger = Merger(self._graph, self._thread, interrupts)
        if not self._addressed and (merged := merger.run()) != Merged():
            if self._options.on_merge:
                self._options.on_merge(merged)
            else:
                for each in merged.unjoined:  # values are user data, and stay out of the log
                    _log.warning(
                        "thread %r: %s: %s", self._thread, each.channel or each.value, each.reason
                    )
        return merger

    def _look(self, interrupts: frozenset[str]) -> Pause:
        waiting = self._merge(interrupts).waiting
        elsewhere = frozenset[str]().union(*(end.interrupts for end in waiting))
        return self._pause()._replace(elsewhere=elsewhere)

    def _pause(self) -> Pause:
        reader = self._saver._reader
        saved = self._saver._run(reader.load(self._thread, "", self._addressed))
        if not saved:
            return Pause("")
        interrupts = open_interrupts(saved.pending_writes or [])
        has_failed = any(channel == ERROR for _, channel, _ in saved.pending_writes or ())
        # The exact answer takes a second load, and only an answer or `resume_once` depends on it.
        has_tasks = bool(interrupts) or (
            (self._options.resume_once or isinstance(self.input, Command))
            and bool(self._graph.get_state(saved.config).tasks)
        )
        return Pause(saved.checkpoint["id"], has_tasks, interrupts, has_failed)

    def _is_reentry(self) -> bool:
        """LangGraph ignores the input and resumes if the checkpoint has the run's `run_id`."""
        run_id = self._config.get("metadata", {}).get("run_id")
        found = run_id and self._saver._run(
            self._saver._reader.find(self._thread, "", self._addressed)
        )
        return bool(found and found.record.metadata.get("run_id") == run_id)

    def _close_calls(self, given: Any) -> str:
        """New input discards the pending tasks, which would leave their calls without results.

        Returns the checkpoint to start from, or "" if the thread has none.
        """
        values = (
            given.values()
            if isinstance(given, Mapping)
            else [given, *getattr(given, "__dict__", {}).values()]
        )
        closed = None
        while found := self._saver._run(self._saver._reader.find(self._thread, "", None)):
            newest = found.record.id
            if (
                newest == closed
                or not may_have_tasks(self._graph, found.record)
                or not self._graph.get_state(config_of(self._thread, "", newest)).tasks
            ):
                return newest
            answered = {field(each, "tool_call_id") for value in values for each in listed(value)}
            Merger(self._graph, self._thread).close_calls(answered)
            closed = newest
        return ""
