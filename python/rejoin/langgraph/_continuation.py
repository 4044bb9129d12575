"""Decides whether a run may continue a paused thread, and with which answer."""

from __future__ import annotations

import re
import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from typing import Any, NamedTuple

from langgraph import errors
from langgraph.types import Command

import rejoin
from rejoin._http.waits import Waits
from rejoin.langgraph import _resume
from rejoin.langgraph._claim import Claim
from rejoin.langgraph._saver import RejoinSaver
from rejoin.langgraph._threads import interrupts
from rejoin.langgraph._threads.layout import origin_of, parts_of
from rejoin.langgraph._threads.rights import Observed, Recorded, Right
from rejoin.langgraph._waits import InThread, Send, pauses

_INTERRUPT_ID = re.compile(r"[0-9a-f]{32}")
_GIVE_BACK_SECONDS = 1.0  # for a run that was cancelled a moment ago


class Pause(NamedTuple):
    """A root checkpoint, as the run that is about to continue it finds it."""

    id: str
    has_tasks: bool = False
    interrupts: frozenset[str] = frozenset()
    has_failed: bool = False
    elsewhere: frozenset[str] = frozenset()  # the interrupts of the other merged branches


class Continuation:
    """`look` merges the thread, preferring a branch with the given interrupts, and blocks."""

    def __init__(
        self,
        saver: RejoinSaver,
        thread: str,
        given: Any,
        look: Callable[[frozenset[str]], Pause],
        *,
        once: bool,
        timeout: float,
        uses_recorded: bool,
    ) -> None:
        self._saver = saver
        self._thread = thread
        self._given = given
        self._look = look
        self._once = once
        self._timeout = timeout
        self._uses_recorded = uses_recorded
        self._began = time.monotonic()
        self._has_answer = isinstance(given, Command) and given.resume is not None
        self._ids = _interrupt_ids(given.resume) if self._has_answer else None
        self._first: Pause | None = None  # the first that this run could have continued
        self._answered: frozenset[str] = frozenset()
        self.pause = Pause("")
        self.input = given
        self.claim: Claim | None = None

    def prepare(self) -> Waits[None]:
        """Sets `pause`, `input` and `claim`. It can be repeated if the thread changes."""
        self.claim = None
        yield from self._refresh()
        while not self._is_ready() or (self._once and self.pause.has_tasks):
            # What is read here is older than the pause below, so no change goes unnoticed.
            before, was_ready = self.pause, self._is_ready()
            right = Right(self._saver._requests, self._thread, before.id)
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
            elif not seen.amount:
                yield from self._await_right(right, seen)
            else:
                with suppress(rejoin.Conflict):
                    return (yield from self._record(right, seen))

    def finish(self, error: BaseException | None, read: Callable[[], Pause]) -> Waits[None]:
        """Gives the right back, unless that could apply an answer twice."""
        claim = self.claim
        if not claim or not claim.gate.was_opened:
            return
        if not claim.gate.was_entered:
            yield from claim.give_back(keep_answer=True)
        elif error is None or self._is_harmless(error):
            yield from claim.give_back(keep_answer=False)
        elif self._answered and not claim.gate.has_checkpoint:
            # The answered tasks may have finished or paused again before the run stopped.
            now: Pause = yield InThread(read)
            is_settled = now.id and self._answered.isdisjoint(now.interrupts)
            if is_settled and not claim.gate.has_checkpoint:
                yield from claim.give_back(keep_answer=False)

    def _is_harmless(self, error: BaseException) -> bool:
        if not self._answered:  # a failed step may be retried again
            return self.pause.has_failed
        is_invalid_resume = getattr(errors, "is_invalid_resume", lambda _: False)
        return len(self._answered) == 1 and is_invalid_resume(error)

    def _refresh(self) -> Waits[None]:
        first = self._first
        preferred = self._ids or (first.interrupts if first else frozenset())
        pause = self.pause = yield InThread(lambda: self._look(preferred))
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
        if not first and self._is_ready():
            self._first = pause

    def _is_ready(self) -> bool:
        """Whether the interrupts that this run answers are pending."""
        if not self._has_answer:
            return True
        if self._ids is not None:
            return self._ids <= self.pause.interrupts and bool(self._ids or not self._once)
        return not self._once and bool(self.pause.has_tasks or self._given.goto)

    def _was_raised(self) -> Waits[bool]:
        """Whether this node has had the interrupts. Without ids, any of the last turn counts."""
        if self._first:
            return True
        reader, thread = self._saver._reader, self._thread
        if self._ids is None:
            return bool(
                (yield Send(self._saver, interrupts.of_turn(reader, thread, self.pause.id)))
            )
        raised: set[str] = yield Send(self._saver, interrupts.of_thread(reader, thread))
        return self._ids <= raised

    def _await_right(self, right: Right, seen: Observed) -> Waits[None]:
        if not seen.used_by:
            is_end = origin_of(self.pause.id) in (origin_of(parts_of(k)[1]) for k in seen.ends)
            raise (_resume.no_right if is_end else _resume.resumed)(self._thread)
        # Parallel interrupts share one right, which returns when the other run pauses again.
        seconds = None if len(self.pause.interrupts) > 1 else _GIVE_BACK_SECONDS
        refusal = _resume.started(self._thread, seen.used_by)
        yield from self._await_change(right, seen, refusal, seconds)

    def _await_change(
        self, right: Right, seen: Observed, refusal: Exception, seconds: float | None = None
    ) -> Waits[None]:
        deadline = self._began + min(self._timeout, seconds or self._timeout)
        if time.monotonic() >= deadline:
            raise refusal
        for pause in pauses():
            yield pause
            if time.monotonic() >= deadline or (yield Send(self._saver, right.observe())) != seen:
                return

    def _record(self, right: Right, seen: Observed) -> Waits[None]:
        command = self._command(seen.recorded)
        answer, codec = Recorded(), self._saver._reader.codec
        if command:
            rest = [command._update_as_tuples(), command.goto]
            answer = Recorded(
                codec.seal(codec.dumps(command.resume)), codec.encode(rest) if any(rest) else None
            )
        claim = Claim(self._saver, self._thread, right, seen, answer, self._timeout)
        yield from claim.record(self._began + self._timeout)
        self.claim, self.input = claim, command or self._given
        self._answered = (command and _interrupt_ids(command.resume)) or self._ids or frozenset()

    def _command(self, recorded: Recorded) -> Command[Any] | None:
        """The answer by id. LangGraph would store any other, and give it to the next interrupt."""
        given, codec = self._given, self._saver._reader.codec
        if self._has_answer and self._ids:
            is_by_id = _interrupt_ids(given.resume) is not None
            resume = given.resume if is_by_id else dict.fromkeys(sorted(self._ids), given.resume)
            return replace(given, resume=resume) if _interrupt_ids(resume) else None
        if not (self._uses_recorded and recorded.answer):
            return None
        resume = codec.decode(recorded.answer)
        if not resume.keys() <= self.pause.interrupts:
            return None
        update, goto = codec.decode(recorded.command) if recorded.command else ((), ())
        return Command(resume=resume, update=[tuple(each) for each in update] or None, goto=goto)


def _interrupt_ids(resume: Any) -> frozenset[str] | None:
    """The keys of a resume value that maps interrupt ids to answers; otherwise None."""
    if isinstance(resume, dict) and all(
        isinstance(k, str) and _INTERRUPT_ID.fullmatch(k) for k in resume
    ):
        return frozenset(resume)
    return None
