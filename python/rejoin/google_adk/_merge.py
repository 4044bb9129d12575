"""The conversation that a session's events represent.

The ADK assumes a single writer: the last response to a call counts, a rewind annuls a range of
positions, and a summary hides a range of time. Concurrent events are adjusted to these rules.
"""

from __future__ import annotations

import json
from collections import defaultdict
from contextlib import suppress
from itertools import chain, combinations
from operator import itemgetter

from google.adk.events import Event
from google.genai.types import FunctionResponse

from rejoin.google_adk._history import History

_CONFIRMATION = "adk_request_confirmation"
_NOT_RUN = (  # the errors with which the ADK answers instead of running a tool
    "This tool call is rejected.",
    "This tool call requires confirmation, please approve or reject.",
)


def conversation(history: History) -> list[Event]:
    """Return the events to show, in order."""
    events = history.events
    if not history.contested:
        return events
    rewinds = list(filter(_target, history.contested))
    for rewind in rewinds:
        events = _outside_rewind(events, rewind, history)
    outranked, winners = _outranked_responses(_active(events), history)
    return [
        _without_responses(event, outranked[event.id]) if event.id in outranked else event
        for event in events
        if not _is_outdated_summary(event, rewinds + winners, history)
    ]


def needs_earlier_events(suffix: History) -> bool:
    """Whether the conversation in a complete suffix of a session depends on what precedes it."""
    return bool(suffix.contested) and any(map(_target, suffix.events))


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


def _outranked_responses(
    events: list[Event], history: History
) -> tuple[dict[str, set[str | None]], list[Event]]:
    """Return the calls of each event that have a better concurrent response, and those events."""
    calls: dict[str | None, list[Event]] = defaultdict(list)  # some models reuse call IDs
    responses: dict[tuple[str, str], list[tuple[int, Event]]] = defaultdict(list)
    for event in events:
        for call in event.get_function_calls():
            calls[call.id].append(event)
        for response in event.get_function_responses():
            if response.id:
                seen = (c.id for c in reversed(calls[response.id]) if history.has_seen(event, c))
                responses[response.id, next(seen, "")].append((_rank(response), event))
    outranked: dict[str, set[str | None]] = defaultdict(set)
    winners = []
    for (call_id, _), rivals in responses.items():
        for (rank, event), (other_rank, other) in combinations(
            sorted(rivals, key=itemgetter(0)), 2
        ):
            if rank < other_rank and history.are_concurrent(event, other):
                outranked[event.id].add(call_id)
                winners.append(other)
    return outranked, winners


def _rank(response: FunctionResponse) -> int:
    """A success outranks the error of a tool, and both outrank a rejection."""
    result = response.response or {}
    if response.name == _CONFIRMATION:
        with suppress(KeyError, TypeError, ValueError):  # the ADK's web client sends JSON text
            result = dict(json.loads(result["response"]))
        return 2 if result.get("confirmed") else 0
    return 0 if result.get("error") in _NOT_RUN else 1 if result.get("error") else 2


def _without_responses(event: Event, calls: set[str | None]) -> Event:
    """The event stays even without content, because it may have changed the state."""
    assert event.content and event.content.parts
    parts = [
        part
        for part in event.content.parts
        if not (part.function_response and part.function_response.id in calls)
    ]
    content = event.content.model_copy(update={"parts": parts}) if parts else None
    return event.model_copy(update={"content": content})
