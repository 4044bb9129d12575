"""The conversation that a session's events represent.

The ADK assumes a single writer: the last response to a call counts, a rewind annuls a range of
positions, and a summary hides a range of time. Concurrent events are adjusted to these rules.
"""

from __future__ import annotations

from itertools import chain

from google.adk.events import Event

from rejoin.google_adk._history import History
from rejoin.google_adk._responses import Responses, has_approval_without_request


def conversation(history: History) -> list[Event]:
    """Return the events to show, in order."""
    events = history.events
    if not history.contested:
        return events
    rewinds = list(filter(_target, history.contested))
    for rewind in rewinds:
        events = _outside_rewind(events, rewind, history)
    responses = Responses(_active(events), history)
    return [
        shown
        for event in events
        if not _is_outdated_summary(event, rewinds + responses.winners, history)
        for shown in responses.shown_for(event)
    ]


def needs_earlier_events(suffix: History) -> bool:
    """Whether the conversation in a complete suffix of a session depends on what precedes it."""
    return bool(suffix.contested) and (
        any(map(_target, suffix.events)) or has_approval_without_request(suffix)
    )


def _target(event: Event) -> str | None:
    return event.actions.rewind_before_invocation_id


def _active(events: list[Event]) -> list[Event]:
    """The events that remain after the rewinds whose targets are among them."""
    starts = {event.invocation_id: index for index, event in reversed(list(enumerate(events)))}
    active, end = [], len(events)
    for index, event in reversed(list(enumerate(events))):
        if index >= end:
            continue
        if (target := _target(event)) and target in starts:
            end = starts[target]
        else:
            active.append(event)
    return active[::-1]


def _outside_rewind(events: list[Event], rewind: Event, history: History) -> list[Event]:
    """Move concurrent invocations behind a rewind, and the rest of an annulled one before it."""
    end = next(index for index, event in enumerate(events) if event is rewind)
    target = _target(rewind)
    begin = next((i for i, event in enumerate(events[:end]) if event.invocation_id == target), end)
    span = events[begin:end]
    invocations = {event.invocation_id for event in span if history.has_seen(rewind, event)}
    annulled = {event.id for event in span} - {event.id for event in _active(span)}

    def place(event: Event) -> int:
        if not history.are_concurrent(rewind, event):
            return 1 if event is rewind else 0 if history.has_seen(rewind, event) else 2
        is_rest = bool(event.invocation_id) and event.invocation_id in invocations
        return 0 if is_rest or event.id in annulled else 2

    return events[:begin] + sorted(events[begin:], key=place)


def _is_outdated_summary(event: Event, corrections: list[Event], history: History) -> bool:
    """Whether a summary lacks an event before its end, or a correction of what it may contain.

    It would hide such an event within its range. Before its range, the event would never be
    summarized, because the ADK continues after the last summary.
    """
    if not (span := event.actions.compaction):
        return False
    earlier = (
        other
        for other in history.contested
        if other.timestamp <= span.end_timestamp and not other.actions.compaction
    )
    return any(history.are_concurrent(event, other) for other in chain(corrections, earlier))
