"""Creates the rights of paused checkpoints that were stored without one.

The adapter's conditions are local, so two callers could each create a right. A caller therefore
announces itself, exchanges all writes with all members, and continues only if it then sees no other
announcement. Of two callers, at least one sees the other, or all that the other has written.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import suppress
from secrets import token_urlsafe
from typing import NamedTuple

from langgraph.checkpoint.serde.types import ERROR, INTERRUPT, RESUME, TASKS
from langgraph.constants import START

import rejoin
from rejoin import Steps
from rejoin.langgraph._requests import Json, assign, remove, small_batches, still, unless_there
from rejoin.langgraph._threads import rights, upkeep
from rejoin.langgraph._threads.layout import (
    COMMAND_TASK,
    Entry,
    Paths,
    Record,
    key_of,
    origin_of,
    parts_of,
    pending,
)
from rejoin.langgraph._threads.reading import Reader

_CALLERS = "/creating_rights"
_ANNOUNCEMENT_MS = 120_000
_THREADS_PER_READ = 200
_TRIGGERS = (START, "branch:", "join:", "start:")  # the channels that schedule a graph's nodes
_NO_RIGHT = "no right to resume was created"


class Paused(NamedTuple):
    thread: str
    creation: Json


def create_rights(reader: Reader, threads: Sequence[str] | None = None) -> Steps[list[str]]:
    """Returns the threads that got a right. It needs no other node if none lacks one."""
    if threads is None:
        threads = yield from upkeep.thread_ids(reader)
    lacking: dict[str, None] = {}
    for some in _groups(threads):
        lacking |= {each.thread: None for each in (yield from without_right(reader, some))}
    return (yield from create_exclusively(reader, list(lacking))) if lacking else []


def create_exclusively(reader: Reader, threads: Sequence[str]) -> Steps[list[str]]:
    requests, name = reader.requests, token_urlsafe(9)
    own = f"{_CALLERS}/register:{name}"
    renewal = {"op": "expire", "path": own, "in_ms": _ANNOUNCEMENT_MS}
    yield from requests.apply_durably([assign(own, True), renewal])
    created: set[str] = set()
    try:
        if absent := (yield from upkeep.catch_up(reader, _NO_RIGHT)):
            raise rejoin.Timeout(
                f"{_NO_RIGHT}: {', '.join(absent)} does not respond and may already have one;"
                " retry when it is reachable, or remove it from the cluster"
            )
        if (yield from requests.read({"path": _CALLERS, "as": "names"})) != [[name]]:
            raise rejoin.Busy(
                f"{_NO_RIGHT}: another call is creating rights, or was interrupted in the last"
                f" {_ANNOUNCEMENT_MS // 1000} s; retry"
            )
        for some in _groups(threads):
            found = yield from without_right(reader, some)
            for batch in small_batches([renewal, *(each.creation for each in found)]):
                yield from requests.apply_durably(batch, [still(own, True)])
            created.update(each.thread for each in found)
    except rejoin.Error:
        with suppress(rejoin.Error):  # it expires
            yield from requests.apply([remove(own)])
        raise
    yield from requests.apply([remove(own)])
    return sorted(created)


def without_right(reader: Reader, threads: Sequence[str]) -> Steps[list[Paused]]:
    read, root = reader.requests.read_many, {"prefix": key_of("")}
    places = [Paths(thread) for thread in threads]
    keys = yield from read([{"path": paths.ends, "as": "names", **root} for paths in places])
    origins = yield from read([{"path": paths.resumes, "as": "names"} for paths in places])
    ends = [
        (paths, key)
        for paths, of_ends, with_right in zip(places, keys, origins, strict=True)
        for key in of_ends or ()
        if origin_of(parts_of(key)[1]) not in (with_right or ())
    ]
    cells = yield from read([paths.checkpoint(key) for paths, key in ends])
    logs = yield from read([paths.entries(key) for paths, key in ends])
    found = []
    for (paths, key), cell, log in zip(ends, cells, logs, strict=True):
        if not cell or not _waits(record := reader.record(cell), reader.entries(log)):
            continue
        history, expiry = yield from reader.requests.read(
            {"path": paths.checkpoints, **root}, {"path": paths.checkpoints, "as": "expiry"}
        )
        if any(_continues(reader.record(each), record) for each in (history or {}).values()):
            continue
        creation = [rights.creation(paths, record.id)]
        creation += [{"op": "expire", "path": paths.resumes, "at_ms": expiry}] if expiry else []
        unchanged = [
            {"path": paths.end(key), "exists": True},
            still({"path": paths.entries(key), "as": "size"}, len(log) if log else None),
        ]
        operations = [unless_there(paths.resume(record.id), *creation)]
        found.append(Paused(paths.thread, {"op": "when", "if": unchanged, "ops": operations}))
    return found


def _waits(end: Record, entries: list[Entry]) -> bool:
    """False if the run has finished, or has received an answer and stopped before it paused."""
    writes = pending(entries)
    asked, failed, answered = (
        {write.task for write in writes if write.channel == channel}
        for channel in (INTERRUPT, ERROR, RESUME)
    )
    if asked:
        finished = {write.task for write in writes if write.position >= 0}
        return bool(asked - finished) and not asked & failed and answered != {COMMAND_TASK}
    return any(
        ref != ["l"] if name == TASKS else name.startswith(_TRIGGERS)
        for name, ref in end.values.items()
    )


def _continues(record: Record, end: Record) -> bool:
    """A merge leaves an alias as an end, although another node has resumed the original."""
    parents = [origin_of(parent) for parent in record.parents]
    return parents == [origin_of(end.id)] != [origin_of(record.id)]


def _groups(threads: Sequence[str]) -> Iterator[Sequence[str]]:
    for at in range(0, len(threads), _THREADS_PER_READ):
        yield threads[at : at + _THREADS_PER_READ]
