"""What the node is known to have of a thread, so that it is neither fetched nor sent again.

It holds as long as the thread's stamp stays the same. Every read compares the stamp, and every
write has it as a condition. A stamp has two parts: `born`, which goes with the thread, and
`trimmed`, which changes when checkpoints or values are removed. A node at its memory limit accepts
only removals, so it removes the stamp instead.

There is no lock, which a fork could copy while it is held: each change is one step of a dict, and
a race costs a read at most.
"""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Mapping
from contextlib import suppress
from secrets import token_urlsafe
from typing import Any, NamedTuple

from rejoin.langgraph._requests import Json
from rejoin.langgraph._threads.layout import Paths, Record
from rejoin.langgraph._threads.values import Cell, Plain, Ref

LABELLED = "~"  # begins `born` if the thread has labels, and sorts after any other beginning

_BYTES_MAX = 64 << 20
_THREADS_MAX = 1024
_PARENTS_MAX = 16  # of a thread
_BYTES_BESIDE_VALUE = 300


class Parent(NamedTuple):
    """What a child or a copy needs of a checkpoint."""

    rank: str
    versions: dict[str, Any]
    values: dict[str, Ref]
    entries: list[list[str]]  # writer and task
    parents: list[str]
    writer: str
    saw: list[list[str]]


class Known:
    """Of one thread, under one stamp."""

    def __init__(self, thread: str, stamp: Json) -> None:
        self.paths = Paths(thread)
        self.is_born = "born" in stamp
        self.stamp = stamp if self.is_born else {**stamp, "born": [LABELLED + token_urlsafe(9)]}
        self.values: dict[str, Plain] = {}
        self.names: dict[Plain, str] = {}
        self.under_way: dict[Plain, Cell] = {}
        self.parents: OrderedDict[str, Parent] = OrderedDict()
        self.last_key = ""
        self.was_warned_of = False
        self.was_written = False
        self.bytes = 0

    def note(self, record: Record, entries: list[list[str]]) -> None:
        key = self.last_key = record.key
        versions = dict(record.checkpoint["channel_versions"])
        self.parents[key] = Parent(
            record.rank, versions, record.values, entries, record.parents, record.writer, record.saw
        )
        if len(self.parents) > _PARENTS_MAX:
            with suppress(KeyError):
                self.parents.popitem(last=False)

    def original_of(self, copy: Record) -> Parent | None:
        """The checkpoint with the same parents and channel versions."""
        wanted = copy.parents, copy.checkpoint["channel_versions"]
        known = self.parents.copy().values()
        return next((each for each in known if (each.parents, each.versions) == wanted), None)


class Cache:
    """Forgets first the threads that were not read for longest."""

    def __init__(self) -> None:
        self._threads: dict[str, Known] = {}
        self._bytes_since_count = 0

    def get(self, thread: str) -> Known | None:
        return self._threads.get(thread)

    def under(self, thread: str, stamp: Json | None) -> Known:
        """What is known, now that this stamp was read."""
        known = self._threads.pop(thread, None)
        if not known or known.stamp != stamp:
            known = Known(thread, stamp or {})
        self._threads[thread] = known
        if len(self._threads) > _THREADS_MAX:
            self._shrink()
        return known

    def add(self, known: Known, values: Mapping[str, Plain]) -> None:
        for name, plain in values.items():
            known.values[name] = plain
            known.names[plain] = name
            size = len(plain[1]) + _BYTES_BESIDE_VALUE
            known.bytes += size
            self._bytes_since_count += size
        if self._bytes_since_count > _BYTES_MAX // 8:
            self._shrink()

    def _shrink(self) -> None:
        self._bytes_since_count = total = 0
        for count, (thread, known) in enumerate(reversed(self._threads.copy().items())):
            total += known.bytes
            if total > _BYTES_MAX or count > _THREADS_MAX * 7 // 8:
                self._threads.pop(thread, None)
