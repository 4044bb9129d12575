"""One thread as it is copied: a tree of checkpoints with one head in each namespace."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any, NamedTuple, cast

from langgraph.checkpoint.base import BaseCheckpointSaver, Checkpoint, CheckpointTuple

import rejoin
from rejoin.langgraph._saver import RejoinSaver
from rejoin.langgraph._threads.layout import (
    UNSET_KEYS,
    Record,
    key_of,
    leading_to,
    origin_of,
    parts_of,
    place_of,
)
from rejoin.langgraph._threads.reading import actual_ends, refs_in

_TIME_DIGITS = 16  # at the beginning of a checkpoint id


class History(NamedTuple):
    """Checkpoints are named by their keys. The ids in a loaded checkpoint do not count."""

    parents: dict[str, str | None]
    """The oldest first, so a parent precedes its children."""
    heads: dict[str, str]
    """By namespace."""
    load: Callable[[str], CheckpointTuple]


def read_history(saver: BaseCheckpointSaver[Any], thread: str) -> History:
    return _of_rejoin(saver, thread) if isinstance(saver, RejoinSaver) else _listed(saver, thread)


def _listed(saver: BaseCheckpointSaver[Any], thread: str) -> History:
    """Such a saver does not know which branches were left on purpose. They all stay history."""
    saved = {
        key_of(place_of(each.config)[1], each.checkpoint["id"]): each
        for each in saver.list({"configurable": {"thread_id": thread}})
    }
    parents: dict[str, str | None] = {}
    waiting: dict[str, list[tuple[str, str | None]]] = {}
    for key, each in sorted(saved.items()):
        _, namespace, parent_id = place_of(each.parent_config or each.config)
        parent = key_of(namespace, str(parent_id))
        if parent != key and parent in saved and parent not in parents:  # a clock was behind
            waiting.setdefault(parent, []).append((key, parent))
            continue
        ready = [(key, None if parent == key else parent)]
        for child, its_parent in ready:
            parents[child] = its_parent
            ready += waiting.pop(child, ())
    return History(parents, {parts_of(key)[0]: key for key in parents}, saved.__getitem__)


def _of_rejoin(saver: RejoinSaver, thread: str) -> History:
    reader = saver._reader
    whole = saver._run(reader.whole(thread))
    values = {name: reader.codec.unseal(cell) for name, cell in whole.values.items()}
    records = {key: reader.record(cell) for key, cell in whole.checkpoints.items()}
    logs = {key: reader.entries(whole.writes.get(key)) for key in records}
    # A checkpoint that lacks a value was written while another node deleted the thread.
    refs = refs_in(records.values(), (entry for log in logs.values() for entry in log))
    if not reader.codec.names(refs, values) <= values.keys():
        records = {
            key: record
            for key, record in records.items()
            if reader.codec.names(refs_in([record], logs[key]), values) <= values.keys()
        }
    ends = actual_ends(records, whole.ends)
    heads = {parts_of(key)[0]: key for key in ends}
    if len(heads) < len(ends):
        raise rejoin.Conflict("it has unmerged branches; call merge(graph, config) first")
    ordered = sorted(records, key=lambda key: (key in ends, records[key].rank, key))
    parents = {key: _parent_of(records[key]) for key in ordered}
    children: dict[str, Record] = {}
    for key in ends:
        while (parent := parents[key]) in records:
            key, children[parent] = parent, records[key]

    def load(key: str) -> CheckpointTuple:
        record = reader.record(whole.checkpoints[key])
        unset = (
            {UNSET_KEYS: record.checkpoint[UNSET_KEYS]} if UNSET_KEYS in record.checkpoint else {}
        )
        saved = reader.tuple_of(thread, record, logs[key], values)
        # Other savers rebuild a DeltaChannel from all writes, also those of another branch.
        if (child := children.get(key)) and len(child.parents) == 1:
            writes = leading_to(child, logs[key])
            joined = [(w.task, w.channel, reader.codec.join(w.value, values)) for w in writes]
            saved = saved._replace(pending_writes=joined)
        return saved._replace(checkpoint=cast(Checkpoint, {**saved.checkpoint, **unset}))

    return History(parents, heads, load)


def _parent_of(record: Record) -> str | None:
    return key_of(record.namespace, record.parents[0]) if record.parents else None


def in_order_of_ids(history: History) -> History:
    """Renames the checkpoints whose ids sort behind those of newer ones.

    Other savers continue at the greatest id. In Rejoin, a wrong clock or the merge of a paused
    branch can give the head a smaller one. The head keeps its id, on which its interrupts depend.
    """
    names: dict[str, str] = {}
    newer: dict[str, str] = {}  # by namespace
    for key in reversed(history.parents):
        namespace, at = parts_of(key)
        bound = newer.get(namespace)
        if bound and not (at < bound and origin_of(at) < origin_of(bound)):
            time = f"{int(origin_of(bound)[:_TIME_DIGITS], 16) - 1:0{_TIME_DIGITS}x}"
            rest = origin_of(at)[_TIME_DIGITS:]
            at = "-".join((time[:8], time[8:12], time[12:], rest[:4], rest[4:]))
        newer[namespace], names[key] = at, key_of(namespace, at)
    return _renamed(history, names)


def _renamed(history: History, names: Mapping[str, str]) -> History:
    former = {name: key for key, name in names.items()}
    parents = {
        names[k]: parent and names.get(parent, parent) for k, parent in history.parents.items()
    }
    return History(parents, history.heads, lambda key: history.load(former[key]))
