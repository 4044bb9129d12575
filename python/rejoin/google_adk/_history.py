"""The order of a session's stored events.

Each event is stored with its parents: the latest events that its writer had seen. A session that
was never written concurrently is a chain, and reads as it was appended.
"""

from __future__ import annotations

import heapq
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator
from functools import reduce
from operator import or_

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


def complete_suffixes(tail: Iterable[tuple[str, int]], total: int) -> Iterator[list[str]]:
    """Yield the sets of events that follow all other events of the session, smallest first.

    `tail` has the IDs of some of the `total` events, each with its number of ancestors. An event
    that has more ancestors than there are events outside the set has one inside it. If that holds
    for all but the first, whose ancestors are exactly those outside, then all descend from it.
    """
    counts = dict(tail)
    ids = sorted(counts, key=counts.__getitem__, reverse=True)
    for size, first in enumerate(ids, 1):
        is_only_first = size == 1 or counts[ids[size - 2]] > counts[first]
        if is_only_first and counts[first] == total - size:
            yield ids[:size]


class History:
    """The events in the order in which they are shown, and which of them are concurrent."""

    def __init__(self, entries: Collection[Entry]) -> None:
        ordered = _by_invocation(entries)
        self.events = [entry.event for entry in ordered]
        self._index = {event.id: index for index, event in enumerate(self.events)}
        self._unseen: list[int] = []  # of each event, a bit set of the earlier non-ancestors
        for index, entry in enumerate(ordered):
            unseen = (1 << index) - 1
            for parent in (self._index.get(parent, index) for parent in entry.parents):
                if parent < index:
                    unseen &= self._unseen[parent] | (1 << index) - (2 << parent)
            self._unseen.append(unseen)
        missed = reduce(or_, self._unseen, 0)
        self.contested = [
            e for i, e in enumerate(self.events) if self._unseen[i] or missed >> i & 1
        ]
        """The events that are concurrent with any other."""

    def are_concurrent(self, event: Event, other: Event) -> bool:
        earlier, later = sorted((self._index[event.id], self._index[other.id]))
        return bool(self._unseen[later] >> earlier & 1)

    def has_seen(self, event: Event, other: Event) -> bool:
        is_later = self._index[event.id] >= self._index[other.id]
        return is_later and not self.are_concurrent(event, other)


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
