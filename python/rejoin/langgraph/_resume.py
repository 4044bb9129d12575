"""The reasons for which a run may not continue a paused thread."""

from __future__ import annotations

from typing import Literal

import rejoin

Reason = Literal["not_arrived", "held_elsewhere", "running", "started", "resumed", "no_right"]

_OVERRIDE = "call saver.take_over(config) and retry"


class ResumeRefused(rejoin.Error):
    """This run may not resume the thread. It has run no graph node."""

    code = "resume_refused"
    reason: Reason = "no_right"
    retryable: bool = False
    """True if the same call can succeed later without `take_over`."""
    holder: str | None = None
    """The name of the node that holds or has used the right to resume, if it is known."""
    resumed: bool = False
    """True if another run has resumed the interrupt, or it was cancelled."""


def not_arrived(thread: str) -> ResumeRefused:
    message = (
        "this node does not have the interrupt: it has not been replicated here yet, or it was"
        " deleted; the answer was not applied, so retry"
    )
    return _refusal(thread, "not_arrived", message)


def held_elsewhere(thread: str, holder: str | None, node: str) -> ResumeRefused:
    if holder == node:
        message = (
            f"node {holder} holds the right to resume but could not use it; if it has restarted, it"
            " must first reach all members; retry then or, if no other node can have resumed,"
            f" {_OVERRIDE}"
        )
    elif holder:
        message = (
            f"node {holder} holds the right to resume and did not hand it over in time; resume"
            f" on {holder}, or retry when it is reachable; if it is lost, {_OVERRIDE}"
        )
    else:
        message = "the right to resume did not reach this node in time; retry"
    return _refusal(thread, "held_elsewhere", message, holder)


def running(thread: str, node: str | None) -> ResumeRefused:
    message = "another run is executing this step, and its lease has not ended; retry later"
    return _refusal(thread, "running", message, node)


def started(thread: str, node: str | None, *, can_decide: bool = True) -> ResumeRefused:
    advice = (
        "find out what happened, and call rejoin.langgraph.decide"
        if can_decide
        else f"if the step is safe to repeat, {_OVERRIDE}"
    )
    message = f"a run has stopped in this step, which may have started; {advice}"
    return _refusal(thread, "started", message, node)


def not_stalled(thread: str) -> ResumeRefused:
    return _refusal(thread, "resumed", "the step is no longer stalled")


def resumed(thread: str, *, has_id: bool = True) -> ResumeRefused:
    message = "the interrupt is not pending: it has been resumed or cancelled"
    if not has_id:
        message = (
            "the last interrupt that this node has is no longer pending; to wait for a newer one,"
            " specify it with Command(resume={interrupt_id: value})"
        )
    return _refusal(thread, "resumed", message)


def no_right(thread: str) -> ResumeRefused:
    message = (
        "this checkpoint has no right to resume: it was copied, or written without resume_once;"
        f" call saver.create_rights() once or, if it is safe to continue, {_OVERRIDE}"
    )
    return _refusal(thread, "no_right", message)


def _refusal(thread: str, reason: Reason, message: str, holder: str | None = None) -> ResumeRefused:
    error = ResumeRefused(message, f"thread {thread}")
    error.reason, error.holder = reason, holder
    error.retryable = reason in ("not_arrived", "held_elsewhere", "running")
    error.resumed = reason in ("running", "started", "resumed")
    return error
