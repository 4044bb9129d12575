"""The steps that `auto_merge` takes before and after one run of a root graph."""

from __future__ import annotations

import time
from contextlib import suppress
from copy import copy
from functools import partial
from typing import Any

from langchain_core.runnables import RunnableConfig
from langgraph import errors
from langgraph.types import Command

import rejoin
from rejoin._http.waits import Waits
from rejoin.langgraph._claim import at_holder
from rejoin.langgraph._continuation import Continuation, Recovery
from rejoin.langgraph._gate import Gate, gated
from rejoin.langgraph._head import Head, Options, Pause
from rejoin.langgraph._lease import Held, Lease
from rejoin.langgraph._merge.ancestry import Graph
from rejoin.langgraph._merge.branches import saver_of
from rejoin.langgraph._outcomes import with_outcomes
from rejoin.langgraph._resume import ResumeRefused
from rejoin.langgraph._threads import run_state
from rejoin.langgraph._threads.layout import place_of, root_checkpoint
from rejoin.langgraph._tools import with_guarded_tools
from rejoin.langgraph._turn import close_calls
from rejoin.langgraph._waits import InThread, Send


class Run:
    """After `begin`, the caller passes `input` and `additions` to `graph`, and then calls `end`.

    It repeats all three if `end` sets `is_overtaken`. A state update has no input.
    """

    def __init__(
        self,
        graph: Graph,
        options: Options,
        config: RunnableConfig,
        given: Any = None,
        *,
        is_update: bool = False,
        has_breakpoints: bool = False,
    ) -> None:
        self._saver = copy(saver_of(graph))
        self._saver._creates_rights = options.resume_once
        self._graph = self.graph = copy(graph)
        self._graph.checkpointer = self._saver
        self._options = options
        self._config = config
        self._is_update = is_update
        self._head = Head(self._graph, options, place_of(config)[0], root_checkpoint(config))
        self._continuation: Continuation | None = None
        self.lease = Lease(self._graph, self._head.thread, options.lease)
        # Recovery would not know the breakpoints of this call, and would pass them.
        self.lease.is_moving = not (is_update or has_breakpoints)
        self.lease.leaves_approvals = has_breakpoints
        self.input = given
        self.additions: dict[str, Any] = {}
        """To the run's `configurable`."""
        self.gate: Gate | None = None
        self.is_overtaken = False
        """Whether the run has done nothing, because another one changed the thread."""

    def begin(self) -> Waits[None]:
        given, head = self.input, self._head
        self.is_overtaken = False
        if not self._continuation:
            if self._is_update and (not self._options.resume_once or place_of(self._config)[1]):
                yield InThread(head.merge)
                return self._prepare(None)
            is_new_input = not (given is None or isinstance(given, (Command, Recovery)))
            if is_new_input and (yield InThread(self._begin_turn)):
                return
            # An update creates a checkpoint with a new right, so it has to spend the old one too.
            self._continuation = Continuation(head, self.lease, given, is_update=self._is_update)
        continuation = self._continuation
        yield from continuation.prepare()
        # A branch that is replicated from now on must not receive this run's answer.
        self._prepare(continuation.pause.id or None)
        self.input, self.gate = continuation.input, None
        if not (claim := continuation.claim):
            return
        pause, lease, recovery = continuation.pause, self.lease, continuation.recovery
        is_asked = pause.interrupts if self._is_update else continuation.answered
        lease.is_approved = bool(is_asked or pause.is_breakpoint or claim.seen.is_approved)
        if self._is_update:
            lease.leaves_approvals = lease.is_approved
        elif lease.is_approved:
            lease.approved_calls = set(pause.calls)
        if recovery and recovery.outcomes is not None:
            self.graph = with_outcomes(self._graph, recovery.outcomes, continuation.doubts)
        saver = copy(self._saver)
        saver._gate = self.gate = claim.gate
        self.graph = gated(self.graph, self.gate)
        self.graph.checkpointer = saver

    def end(self, error: BaseException | None) -> Waits[None]:
        if self.gate:
            self.gate.close()
        failure = self.gate and self.gate.failure
        held, self.lease.held = self.lease.held, None
        if held and not isinstance(failure, (rejoin.Conflict, ResumeRefused)):
            with suppress(rejoin.Error):  # the lease also ends by itself
                yield from self._release(held, failure or error)
        if failure and (error is None or isinstance(error, Exception)):
            self.is_overtaken = isinstance(failure, rejoin.Conflict)
            if not self.is_overtaken:
                raise failure from failure.__cause__

    def _release(self, held: Held, error: BaseException | None) -> Waits[None]:
        """Ends the lease, and gives the right back unless that could repeat an approved step."""
        continuation, right, run = self._continuation, held.right, held.run
        claim = continuation and continuation.claim
        is_clean = error is None or isinstance(error, errors.GraphDrained) or self._is_void(error)
        # Otherwise the caller has the error, or has stopped the run on purpose.
        is_stalled = not is_clean and (
            self.lease.is_approved
            or isinstance(error, rejoin.Error)
            or bool(continuation and continuation.recovery)
        )
        keeps_answer = isinstance(error, errors.GraphDrained)
        if not (continuation and claim and right is claim.right):
            gives_back, keeps_answer = is_clean, True
        elif not claim.gate.was_entered:
            gives_back, keeps_answer = bool(claim.seen.amount), True
        else:
            gives_back = is_clean or not self.lease.is_approved
            if not gives_back and continuation.answered and not claim.gate.has_checkpoint:
                # The answered tasks may have finished or paused again before the run stopped.
                now: Pause = yield InThread(lambda: self._head.pause(continuation.pause.id))
                is_settled = now.id and continuation.answered.isdisjoint(now.interrupts)
                gives_back = bool(is_settled) and not claim.gate.has_checkpoint
        if run and gives_back:
            give_back = partial(
                right.give_back, run, is_stalled=is_stalled, keeps_answer=keeps_answer
            )
            deadline = time.monotonic() + self._options.resume_timeout
            with suppress(ResumeRefused):
                return (yield from at_holder(self.lease, right, True, give_back, deadline))
        yield Send(self._saver, right.release(run, is_stalled=is_stalled or bool(run)))

    def _is_void(self, error: BaseException) -> bool:
        """Whether the error shows that nothing has taken effect."""
        if self._is_update:  # unless its checkpoint may still appear
            return isinstance(error, Exception) and not isinstance(error, rejoin.ConnectionLost)
        answered = self._continuation.answered if self._continuation else ()
        claim = self._continuation and self._continuation.claim
        if not (answered and claim and claim.seen.amount) or claim.gate.has_checkpoint:
            return False
        # The approval middleware raises an ordinary error if it cannot use the answer.
        is_ordinary = isinstance(error, Exception) and not isinstance(error, rejoin.Error)
        is_rejected = is_ordinary and claim.gate.was_entered and not claim.gate.may_have_acted
        is_invalid_resume = getattr(errors, "is_invalid_resume", lambda _: False)
        return is_rejected or (len(answered) == 1 and is_invalid_resume(error))

    def _prepare(self, checkpoint_id: str | None) -> None:
        head = self._head
        state = run_state.RunState(head.thread, None if head.addressed else checkpoint_id)
        state.needs_merge = False
        self.additions = {run_state.KEY: state}
        self.graph = self._graph
        if self._options.resume_once:
            state.lease = self.lease
            self.graph = with_guarded_tools(self._graph)

    def _begin_turn(self) -> bool:
        """Returns False if the input does not begin a turn."""
        head = self._head
        head.merge()
        if self._is_reentry():
            return False
        # A checkpoint that is replicated from now on may have open calls.
        start = None if head.addressed else close_calls(self._graph, head, self.lease, self.input)
        self._prepare(start)
        return True

    def _is_reentry(self) -> bool:
        """LangGraph ignores the input and resumes if the checkpoint has the run's `run_id`."""
        run_id = self._config.get("metadata", {}).get("run_id")
        found = run_id and self._saver._run(
            self._saver._reader.find(self._head.thread, "", self._head.addressed)
        )
        return bool(found and found.record.metadata.get("run_id") == run_id)
