"""Reading single checkpoints, and their ancestors.

A checkpoint that lacks a value is not shown: its thread was deleted while it was being written
elsewhere.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from contextlib import suppress
from typing import Any, NamedTuple

from langgraph.checkpoint.base import CheckpointTuple, DeltaChannelHistory

import rejoin
from rejoin import Steps
from rejoin.langgraph._requests import Requests, assign, remove
from rejoin.langgraph._threads.cache import Cache, Known
from rejoin.langgraph._threads.layout import (
    LEFT_ENDS,
    UNSET_KEYS,
    Entry,
    Paths,
    Record,
    Write,
    config_of,
    key_of,
    leading_to,
    newest_first,
    parts_of,
    pending,
)
from rejoin.langgraph._threads.values import Cell, Codec, Plain, Ref

_VALUES_PER_READ = 1000
_ANCESTORS_PER_READ = 128


class Found(NamedTuple):
    """A checkpoint, all of whose values are `known`."""

    record: Record
    entries: list[Entry]
    ends: list[str]  # the keys of those of its namespace
    known: Known


class Whole(NamedTuple):
    """A thread at one moment, as it is stored."""

    checkpoints: dict[str, Cell]
    writes: dict[str, list[Cell]]
    ends: dict[str, str]
    values: dict[str, Cell]
    reruns: Collection[str]
    resumes: Collection[str]


class Reader:
    def __init__(self, requests: Requests, codec: Codec, cache: Cache) -> None:
        self.requests = requests
        self.codec = codec
        self.cache = cache

    def record(self, cell: Cell) -> Record:
        return Record._make(self.codec.decode(cell))

    def entries(self, cells: Iterable[Cell] | None) -> list[Entry]:
        return [Entry._make(self.codec.decode(cell)) for cell in cells] if cells else []

    def find(self, thread: str, namespace: str, checkpoint_id: str | None) -> Steps[Found | None]:
        """Without an id, the newest end. One request, where this saver has written it."""
        if checkpoint_id:
            return (yield from self._at(thread, namespace, key_of(namespace, checkpoint_id)))[0]
        known = self.cache.get(thread)
        guess = known.last_key if known else key_of(namespace)
        found, ends = yield from self._at(thread, namespace, guess, only_newest=True)
        tried: set[str] = set()
        while not found and (key := next((end for end in ends if end not in tried), None)):
            tried.add(key)
            found, _ = yield from self._at(thread, namespace, key)
            if not found:
                ends = yield from self.repaired_ends(thread, namespace)
        return found

    def load(
        self, thread: str, namespace: str, checkpoint_id: str | None
    ) -> Steps[CheckpointTuple | None]:
        found = yield from self.find(thread, namespace, checkpoint_id)
        return found and self.tuple_of(thread, found.record, found.entries, found.known.values)

    def repaired_ends(self, thread: str, namespace: str) -> Steps[list[str]]:
        """Returns the ends, newest first, after replacing those whose checkpoints are gone."""
        paths, within = Paths(thread), {"prefix": key_of(namespace)}
        query = {"path": paths.ends, **within}
        stored, cells = yield from self.requests.read(query, {"path": paths.checkpoints, **within})
        stored = stored or {}
        ends = actual_ends({key: self.record(cell) for key, cell in (cells or {}).items()}, stored)
        if ends != stored:
            repairs = [remove(paths.end(key)) for key in stored if key not in ends]
            repairs += (assign(paths.end(key), ends[key]) for key in ends if key not in stored)
            with suppress(rejoin.LimitExceeded, rejoin.Conflict):
                yield from self.requests.apply(repairs, [{**query, "equals": stored}], wait=False)
        return newest_first(ends)

    def _at(
        self, thread: str, namespace: str, key: str, *, only_newest: bool = False
    ) -> Steps[tuple[Found | None, list[str]]]:
        paths = Paths(thread)
        stamp, ranks, cell, written = yield from self.requests.read(
            paths.stamp,
            {"path": paths.ends, "prefix": key_of(namespace)},
            paths.checkpoint(key),
            paths.entries(key),
        )
        known, ends = self.cache.under(thread, stamp), newest_first(ranks)
        if not cell or (only_newest and ends[:1] != [key]):
            return None, ends
        record, entries = self.record(cell), self.entries(written)
        if not (yield from self.fetch(known, refs_in([record], entries))):
            return None, ends
        known.note(record, [[entry.writer, entry.task] for entry in entries])
        return Found(record, entries, ends, known), ends

    def fetch(self, known: Known, refs: Sequence[Ref]) -> Steps[bool]:
        """Makes known what the refs need. False where some of it is gone."""
        while missing := sorted(self.codec.names(refs, known.values).difference(known.values)):
            for at in range(0, len(missing), _VALUES_PER_READ):
                names = missing[at : at + _VALUES_PER_READ]
                cells = yield from self.requests.read_many([*map(known.paths.value, names)])
                if None in cells:
                    return False
                self.cache.add(known, dict(zip(names, map(self.codec.unseal, cells), strict=True)))
        return True

    def whole(self, thread: str) -> Steps[Whole]:
        at = Paths(thread)
        names = ({"path": path, "as": "names"} for path in (at.reruns, at.resumes))
        parts = yield from self.requests.read(at.checkpoints, at.writes, at.ends, at.values, *names)
        return Whole._make(part or {} for part in parts)

    def tuple_of(
        self, thread: object, record: Record, entries: list[Entry], values: Mapping[str, Plain]
    ) -> CheckpointTuple:
        """Takes the record's dicts as its own."""
        join = self.codec.join
        checkpoint: Any = record.checkpoint
        checkpoint.pop(LEFT_ENDS, None)
        checkpoint.pop(UNSET_KEYS, None)
        metadata: Any = record.metadata
        checkpoint["channel_values"] = {k: join(ref, values) for k, ref in record.values.items()}
        return CheckpointTuple(
            config_of(thread, record.namespace, checkpoint["id"]),
            checkpoint,
            metadata,
            config_of(thread, record.namespace, record.parents[0]) if record.parents else None,
            [(w.task, w.channel, join(w.value, values)) for w in pending(entries)]
            if entries
            else [],
        )

    def delta_history(
        self, thread: str, namespace: str, checkpoint_id: str | None, channels: Sequence[str]
    ) -> Steps[dict[str, DeltaChannelHistory]]:
        """Of each channel the last value among the ancestors, and this branch's writes since."""
        histories: dict[str, DeltaChannelHistory] = {name: {"writes": []} for name in channels}
        found = yield from self.find(thread, namespace, checkpoint_id)
        if not found:
            return histories
        seeds, writes = yield from self._back_to_values(found, set(channels))
        if (yield from self.fetch(found.known, [*seeds.values(), *(w.value for w in writes)])):
            for name, seed in seeds.items():
                histories[name]["seed"] = self.codec.join(seed, found.known.values)
            for write in writes:
                value = self.codec.join(write.value, found.known.values)
                histories[write.channel]["writes"].append((write.task, write.channel, value))
        return histories

    def _back_to_values(
        self, found: Found, channels: set[str]
    ) -> Steps[tuple[dict[str, Ref], list[Write]]]:
        child, paths = found.record, found.known.paths
        seeds: dict[str, Ref] = {}
        writes: list[Write] = []
        cells: dict[str, Cell] = {}
        logs: dict[str, list[Cell]] = {}
        while channels and child.parents:
            key = key_of(child.namespace, child.parents[0])
            if key not in cells:  # its own ancestors are mostly those with the ids before
                page = {"prefix": key_of(child.namespace), "before": key + " "}
                (cells,) = yield from self.requests.read(
                    {"path": paths.checkpoints, "from": -_ANCESTORS_PER_READ, **page}
                )
                if not cells or key not in cells:
                    break
                written = yield from self.requests.read_many([*map(paths.entries, cells)])
                logs = dict(zip(cells, written, strict=True))
            step = leading_to(child, self.entries(logs[key]))
            writes += (write for write in reversed(step) if write.channel in channels)
            child = self.record(cells[key])
            seeds.update((name, child.values[name]) for name in channels & child.values.keys())
            channels = channels - seeds.keys()
        return seeds, writes[::-1]


def actual_ends(records: Mapping[str, Record], ends: Mapping[str, str]) -> dict[str, str]:
    """Replaces each end that has no checkpoint with the newest childless checkpoint before it.

    A node at its memory limit can delete the checkpoint of an end, but cannot write the new end.
    """
    actual = {key: rank for key, rank in ends.items() if key in records}
    for lost in newest_first({key: rank for key, rank in ends.items() if key not in records}):
        namespace = parts_of(lost)[0]
        nearby = {key: each for key, each in records.items() if each.namespace == namespace}
        parents = {parent for each in nearby.values() for parent in each.parents}
        leaves = {
            key: each.rank
            for key, each in nearby.items()
            if each.id not in parents and key not in actual and each.rank < ends[lost]
        }
        actual.update((key, leaves[key]) for key in newest_first(leaves)[:1])
    return actual


def refs_in(records: Iterable[Record], entries: Iterable[Entry]) -> list[Ref]:
    refs = [ref for record in records for ref in record.values.values()]
    return refs + [write[2] for entry in entries for write in entry.writes]
