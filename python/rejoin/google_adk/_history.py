"""The conversation that a session's stored events represent.

Each event is stored with its parents: the latest events that its writer had seen. A session that
was never written concurrently is a chain, and reads as it was appended.
"""

from __future__ import annotations

import heapq
from collections import defaultdict
from collections.abc import Collection

from google.adk.events import Event
from pydantic import BaseModel, ConfigDict


class Entry(BaseModel):
    model_config = ConfigDict(ser_json_bytes="base64", val_json_bytes="base64")  # as an Event has

    parents: list[str]
    event: Event


def heads(entries: Collection[Entry]) -> list[str]:
    """Return the IDs of the events that no other event follows."""
    parents = {parent for entry in entries for parent in entry.parents}
    return sorted(entry.event.id for entry in entries if entry.event.id not in parents)


def conversation(entries: Collection[Entry]) -> list[Event]:
    """Return the events to show, in order."""
    ordered = _by_invocation(entries)
    events = [entry.event for entry in ordered]
    if not any(_hides_events(event) for event in events):
        return events
    past = _Past(ordered)
    events = [event for event in events if not _hides_concurrent_event(event, events, past)]
    for rewind in [event for event in events if event.actions.rewind_before_invocation_id]:
        events = _outside_rewind(events, rewind, past)
    return events


class _Past:
    """The ancestors of each event, as a bit set."""

    def __init__(self, ordered: list[Entry]) -> None:
        self._index = {entry.event.id: index for index, entry in enumerate(ordered)}
        self._ancestors: dict[str, int] = {}
        for index, entry in enumerate(ordered):
            bits = 1 << index
            for parent in entry.parents:
                bits |= self._ancestors.get(parent, 0)
            self._ancestors[entry.event.id] = bits

    def has_seen(self, event: Event, other: Event) -> bool:
        return bool(self._ancestors[event.id] >> self._index[other.id] & 1)

    def are_concurrent(self, event: Event, other: Event) -> bool:
        return not self.has_seen(event, other) and not self.has_seen(other, event)


def _by_invocation(entries: Collection[Entry]) -> list[Entry]:
    """Parents come first. Concurrent invocations stay whole, in the order of their start times.

    The ADK selects events for compaction by position but hides them by time, so the two must agree.
    """
    by_id = {entry.event.id: entry for entry in entries}
    waiting = {key: by_id.keys() & entry.parents for key, entry in by_id.items()}
    children: dict[str, list[str]] = defaultdict(list)
    for key, parents in waiting.items():
        for parent in parents:
            children[parent].append(key)

    ordered: dict[str, Entry] = {}
    # The first element is 0 for an event that continues its parent's invocation.
    ready = [(1, by_id[key].event.timestamp, key) for key in by_id if not waiting[key]]
    heapq.heapify(ready)
    while ready:
        key = heapq.heappop(ready)[-1]
        entry = ordered[key] = by_id[key]
        for child in children[key]:
            waiting[child].remove(key)
            if not waiting[child]:
                event = by_id[child].event
                is_new = event.invocation_id != entry.event.invocation_id
                heapq.heappush(ready, (int(is_new), event.timestamp, child))
    # Events are left only if two regions appended the same events in opposite orders.
    left = [entry for key, entry in by_id.items() if key not in ordered]
    return [*ordered.values(), *sorted(left, key=lambda entry: entry.event.timestamp)]


def _hides_events(event: Event) -> bool:
    return bool(event.actions.compaction or event.actions.rewind_before_invocation_id)


def _hides_concurrent_event(event: Event, events: list[Event], past: _Past) -> bool:
    """A summary replaces every event in its time range, even those that it does not summarize."""
    if not (span := event.actions.compaction):
        return False
    return any(
        span.start_timestamp <= other.timestamp <= span.end_timestamp
        and not other.actions.compaction
        and past.are_concurrent(event, other)
        for other in events
    )


def _outside_rewind(events: list[Event], rewind: Event, past: _Past) -> list[Event]:
    """A rewind annuls a range of positions, so move the events that it has not seen behind it."""
    end = next(index for index, event in enumerate(events) if event is rewind)
    target = rewind.actions.rewind_before_invocation_id
    begin = next((i for i, event in enumerate(events[:end]) if event.invocation_id == target), end)
    annulled = sorted(events[begin : end + 1], key=lambda event: not past.has_seen(rewind, event))
    return events[:begin] + annulled + events[end + 1 :]
