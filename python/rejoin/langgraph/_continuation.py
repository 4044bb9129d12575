"""Decides whether a run may continue a paused or stalled thread, and with which answer."""

from __future__ import annotations

import re
import time
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import Any

from langgraph.types import Command

import rejoin
from rejoin._http.waits import Waits
from rejoin.langgraph import _resume
from rejoin.langgraph._claim import Claim
from rejoin.langgraph._head import Head, Pause
from rejoin.langgraph._lease import Lease
from rejoin.langgraph._outcomes import check_outcomes
from rejoin.langgraph._step import Doubts
from rejoin.langgraph._threads import interrupts
from rejoin.langgraph._threads.layout import origin_of
from rejoin.langgraph._threads.rights import Observed, Recorded, Right
from rejoin.langgraph._waits import InThread, Send, pauses

_INTERRUPT_ID = re.compile(r"[0-9a-f]{32}")
_GIVE_BACK_SECONDS = 1.0  # for a run that was cancelled a moment ago


@dataclass(frozen=True)
class Recovery:
    """The input of a run that continues a stalled step: by default, only an idempotent one."""

    at: str | None = None
    repeat: bool = False
    outcomes: Mapping[str, Any] | None = None


class Continuation:
    def __init__(self, head: Head, lease: Lease, given: Any, *, is_update: bool) -> None:
        self._head = head
        self._lease = lease
        self._saver, self._thread = head.saver, head.thread
        self._once, self._timeout = head.options.resume_once, head.options.resume_timeout
        self._is_update = is_update
        self.recovery = given if isinstance(given, Recovery) else None
        self._given: Any = None if self.recovery else given
        self._began = time.monotonic()
        self._has_answer = isinstance(given, Command) and given.resume is not None
        self._ids = _interrupt_ids(given.resume) if self._has_answer else None
        self._first: Pause | None = None  # the first that this run could have continued
        self._first_lease: int | None = None
        self.answered: frozenset[str] = frozenset()
        self.pause = Pause("")
        self.doubts = Doubts()
        self.input = self._given
        self.claim: Claim | None = None

    def prepare(self) -> Waits[None]:
        """Sets `pause`, `input` and `claim`. It can be repeated if the thread changes."""
        self.claim = None
        yield from self._refresh()
        while not self._is_ready() or (self._once and self.pause.has_tasks):
            # What is read here is older than the pause below, so no change goes unnoticed.
            before, was_ready = self.pause, self._is_ready()
            right = self._head.right(before.id)
            seen: Observed = yield Send(self._saver, right.observe())
            was_raised = not was_ready and (yield from self._was_raised())
            yield from self._refresh()
            if origin_of(self.pause.id) != origin_of(before.id) or self._is_ready() != was_ready:
                continue
            if was_raised and self._once:
                raise _resume.resumed(self._thread, has_id=self._ids is not None)
            if was_raised:  # LangGraph decides what a repeated answer means
                return
            if not was_ready:
                yield from self._await_change(right, seen, _resume.not_arrived(self._thread))
            elif seen.is_running and not (seen.amount and self._may_overtake(seen)):
                yield from self._await_run(right, seen)
            elif not (seen.amount or seen.started):
                return (yield from self._check_without_right(seen))
            else:
                with suppress(rejoin.Conflict):
                    return (yield from self._record(right, seen))

    def _refresh(self) -> Waits[None]:
        first = self._first
        preferred = self._ids or (first.interrupts if first else frozenset())
        pause = self.pause = yield InThread(lambda: self._head.look(preferred))
        if self._has_answer and self._ids is None and (ids := pause.interrupts | pause.elsewhere):
            if ids != pause.interrupts or (len(ids) > 1 and self._once):
                raise rejoin.InvalidArgument(
                    f"several interrupts are pending ({', '.join(sorted(ids))}); specify one with"
                    " Command(resume={interrupt_id: value})",
                    f"thread {self._thread}",
                )
            self._ids = ids
        if first and not self._has_answer and origin_of(first.id) != origin_of(pause.id):
            raise _resume.resumed(self._thread)  # the next step belongs to the run that was faster
        if self.recovery:
            is_same = origin_of(self.recovery.at or pause.id) == origin_of(pause.id)
            if not (pause.has_tasks and is_same):
                raise _resume.not_stalled(self._thread)
        if not first and self._is_ready():
            self._first = pause

    def _is_ready(self) -> bool:
        """Whether the interrupts that this run answers are pending."""
        if not self._has_answer:
            return True
        if self._ids is not None:
            return self._ids <= self.pause.interrupts and bool(self._ids or not self._once)
        return not self._once and bool(self.pause.has_tasks or self._given.goto)

    def _may_overtake(self, seen: Observed) -> bool:
        """Whether this run does something other than repeat the step of a live one."""
        return bool(self._has_answer or self._is_update or seen.recorded.answer)

    def _was_raised(self) -> Waits[bool]:
        """Whether this node has had the interrupts. Without ids, any of the last turn counts."""
        if self._first:
            return True
        if self._ids is None:
            return (yield from self._turn_has_interrupt())
        reader, thread = self._saver._reader, self._thread
        raised: set[str] = yield Send(self._saver, interrupts.of_thread(reader, thread))
        return self._ids <= raised

    def _turn_has_interrupt(self) -> Waits[bool]:
        steps = interrupts.of_turn(self._saver._reader, self._thread, self.pause.id)
        return bool((yield Send(self._saver, steps)))

    def _check_without_right(self, seen: Observed) -> Waits[None]:
        """Time travel, and a retry of a step that has no right, need none unless they approve."""
        pause = self.pause
        if seen.used_by:
            raise _resume.started(self._thread, seen.used_by, can_decide=False)
        is_end = seen.has_end(pause.id)
        if (
            not (is_end or self._head.addressed)
            or (self.recovery or pause.is_breakpoint or pause.was_interrupted)
            or (pause.calls and (yield from self._turn_has_interrupt()))
        ):
            raise (_resume.no_right if is_end else _resume.resumed)(self._thread)

    def _await_run(self, right: Right, seen: Observed) -> Waits[None]:
        refusal = _resume.running(self._thread, seen.used_by)
        if self._has_answer or self._is_update:
            # Parallel interrupts share one right, which returns when the other run pauses again.
            is_repeat = seen.recorded.answer and len(self.pause.interrupts) < 2
            seconds = min(_GIVE_BACK_SECONDS, self._timeout) if is_repeat else self._timeout
            return (yield from self._await_change(right, seen, refusal, seconds))
        # A retry waits until the lease ends, or its renewal shows that the run is alive.
        assert seen.lease
        self._first_lease = self._first_lease or seen.lease
        if self.recovery or seen.lease != self._first_lease:
            raise refusal
        yield from self._await_change(right, seen, refusal, self._lease.seconds + self._timeout)

    def _await_change(
        self, right: Right, seen: Observed, refusal: Exception, seconds: float | None = None
    ) -> Waits[None]:
        deadline = self._began + (self._timeout if seconds is None else seconds)
        if time.monotonic() >= deadline:
            raise refusal
        was_running = seen.is_running
        for pause in pauses():
            yield pause
            if time.monotonic() >= deadline or was_running != seen.is_running:
                return
            if (yield Send(self._saver, right.observe())) != seen:
                return

    def _record(self, right: Right, seen: Observed) -> Waits[None]:
        command = self._command(seen)
        answer, codec = Recorded(), self._saver._reader.codec
        if self.recovery or not seen.amount:
            self.doubts = yield InThread(lambda: self._head.doubts(self.pause, seen))
            self._check_takeover(seen, command)
        if command:
            rest = [command._update_as_tuples(), command.goto]
            answer = Recorded(
                codec.seal(codec.dumps(command.resume)), codec.encode(rest) if any(rest) else None
            )
        claim = Claim(self._lease, right, seen, answer, self._timeout)
        yield from claim.record(self._began + self._timeout)
        self.claim, self.input = claim, command or self._given
        self.answered = (command and _interrupt_ids(command.resume)) or self._ids or frozenset()

    def _check_takeover(self, seen: Observed, command: Command[Any] | None) -> None:
        doubts, recovery, recorded = self.doubts, self.recovery, self._recorded_answer(seen)
        if recovery and recovery.outcomes is not None:
            return check_outcomes(recovery.outcomes, doubts)
        if recovery:
            if not recovery.repeat and seen.lease is None:
                raise _resume.not_stalled(self._thread)
            is_allowed = recovery.repeat or not doubts.needs_decision
        elif self._ids and (doubts.nodes or doubts.calls or not self._ids.isdisjoint(recorded)):
            # Another answer cannot replace one that may have taken effect.
            is_same = command and recorded == command.resume
            is_allowed = bool(is_same) and doubts.is_repeatable
        else:
            is_allowed = doubts.is_repeatable or not seen.is_approved
        if not is_allowed:
            raise _resume.started(self._thread, seen.used_by)

    def _command(self, seen: Observed) -> Command[Any] | None:
        """The answer by id. LangGraph would store any other, and give it to the next interrupt."""
        given, codec = self._given, self._saver._reader.codec
        has_update = not seen.amount and self.pause.has_update  # the stalled run has stored it
        if self._has_answer and self._ids:
            is_by_id = _interrupt_ids(given.resume) is not None
            resume = given.resume if is_by_id else dict.fromkeys(sorted(self._ids), given.resume)
            if has_update and resume == self._recorded_answer(seen):
                return Command(resume=resume)
            return replace(given, resume=resume) if _interrupt_ids(resume) else None
        if given is not None or self._is_update or self._head.addressed:
            return None
        resume = self._recorded_answer(seen)
        pending = {key: each for key, each in resume.items() if key in self.pause.interrupts}
        if not pending or (seen.amount and pending != resume):
            return None
        rest = seen.recorded.command
        update, goto = codec.decode(rest) if rest and not has_update else ((), ())
        return Command(resume=pending, update=[tuple(each) for each in update] or None, goto=goto)

    def _recorded_answer(self, seen: Observed) -> dict[str, Any]:
        answer = seen.recorded.answer
        return dict(self._saver._reader.codec.decode(answer)) if answer else {}


def _interrupt_ids(resume: Any) -> frozenset[str] | None:
    """The keys of a resume value that maps interrupt ids to answers; otherwise None."""
    if isinstance(resume, dict) and all(
        isinstance(k, str) and _INTERRUPT_ID.fullmatch(k) for k in resume
    ):
        return frozenset(resume)
    return None
