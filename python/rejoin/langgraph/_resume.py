"""At-most-once resumption: a run that continues a paused checkpoint first takes its right."""

from __future__ import annotations

from typing import NamedTuple

import rejoin
from rejoin.langgraph._saver import RejoinSaver
from rejoin.langgraph._threads.layout import origin_of
from rejoin.langgraph._threads.rights import Right

_OVERRIDE = "call saver.take_over(config) and retry"


class ResumeRefused(rejoin.Error):
    """With `resume_once`, this node may not resume the thread. No graph node has run."""

    code = "resume_refused"
    holder: str | None = None
    """The name of the node that holds or has used the right to resume, if it is known."""
    resumed: bool = False
    """True if the interrupt is no longer pending. If False, a later attempt may succeed."""


class Pause(NamedTuple):
    """A root checkpoint, as the run that is about to continue it finds it."""

    id: str
    has_tasks: bool
    interrupts: frozenset[str]
    has_failed: bool = False

    def is_waiting_at(self, other: Pause, interrupts: frozenset[str]) -> bool:
        return origin_of(self.id) == origin_of(other.id) and interrupts <= self.interrupts


class Claim:
    """One run's use of the right to continue `pause`, answering `interrupts`."""

    def __init__(
        self, saver: RejoinSaver, thread: str, pause: Pause, interrupts: frozenset[str]
    ) -> None:
        self._saver = saver
        self._thread = thread
        self._node = saver._run(saver._requests.node_name())
        self._right = Right(saver._requests, self._node, thread, pause.id)
        self.pause = pause
        self.interrupts = interrupts

    def take(self, timeout: float) -> bool:
        # Parallel interrupts share one right, which returns when the run pauses again.
        may_return = len(self.pause.interrupts) > 1
        return self._saver._run(self._right.take(timeout, may_return=may_return))

    def give_back(self) -> None:
        self._saver._run(self._right.give_back())

    def refusal(self) -> ResumeRefused:
        right = self._saver._run(self._right.find())
        holder = self._saver._run(self._right.node_of(right.holder)) if right.holder else None
        if holder == self._node:
            message = (
                f"this node ({holder}) holds the right to resume, but has restarted and cannot use"
                " it until all members are reachable; retry then or, if no other node can have"
                f" resumed, {_OVERRIDE}"
            )
        elif holder:
            message = (
                f"node {holder} holds the right to resume and did not hand it over in time; resume"
                f" on {holder}, or retry when it is reachable; if it is lost, {_OVERRIDE}"
            )
        elif right.used_by:
            message = (
                f"node {right.used_by} has already resumed this checkpoint; if that run failed and"
                f" is safe to repeat, {_OVERRIDE}"
            )
        else:
            message = (
                "this checkpoint has no right to resume: it was continued before, copied, or"
                f" written without resume_once; if it is safe to continue, {_OVERRIDE}"
            )
        error = ResumeRefused(message, f"thread {self._thread}")
        error.holder, error.resumed = holder or right.used_by, bool(right.used_by and not holder)
        return error


def not_pending(thread: str) -> ResumeRefused:
    error = ResumeRefused(
        "the interrupt is not pending: it has been resumed or cancelled, or has not been replicated"
        " to this node yet",
        f"thread {thread}",
    )
    error.resumed = True
    return error
