"""Copying threads, and removing them or parts of them.

Another node may be writing a checkpoint that shares values with one that is removed here. So values
go in a second step, when the peers have seen the removal and the new stamp: from then on they send
every value that no remaining checkpoint has, and such a write outlives a concurrent removal.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence
from contextlib import suppress
from secrets import token_urlsafe

import rejoin
from rejoin import Steps
from rejoin.langgraph._requests import Json, assign, remove, small_batches, still
from rejoin.langgraph._threads.catalog import Catalog
from rejoin.langgraph._threads.layout import (
    Paths,
    Record,
    is_single_call,
    key_of,
    origin_of,
    parts_of,
)
from rejoin.langgraph._threads.reading import Reader, Whole, actual_ends, refs_in
from rejoin.langgraph._threads.writing import Writer

_PEER_TIMEOUT_MS = 5000
_MEMBERS_TIMEOUT_MS = 30_000  # a stability round crosses the cluster three times
_THREADS_PER_READ = 200


def thread_ids(reader: Reader) -> Steps[list[str]]:
    (names,) = yield from reader.requests.read({"path": "/checkpoints", "as": "names"})
    return names or []


def copy_thread(writer: Writer, source: str, target: str) -> Steps[None]:
    whole, to = (yield from writer.reader.whole(source)), Paths(target)
    if source == target or not whole.checkpoints:
        return
    whole = whole._replace(ends=actual_ends(_records(writer.reader, whole.checkpoints), whole.ends))
    while True:
        known = yield from writer.refresh(target)
        there, logs = yield from writer.reader.requests.read(
            {"path": to.checkpoints, "as": "names"}, to.writes
        )
        old = set(there or ())
        cells = [assign(to.value(name), cell) for name, cell in whole.values.items()]
        for key, log in whole.writes.items():
            new = (cell for cell in log if cell not in (logs or {}).get(key, ()))
            cells += ({"op": "push", "path": to.entries(key), "value": cell} for cell in new)
        continued = old & whole.checkpoints.keys() - whole.ends.keys()
        ends = [remove(to.end(key)) for key in sorted(continued)]
        for key, cell in whole.checkpoints.items():
            if key not in whole.ends:
                cells.append(assign(to.checkpoint(key), cell))
            elif key not in old:
                ends += assign(to.checkpoint(key), cell), assign(to.end(key), whole.ends[key])
        with suppress(rejoin.Conflict):
            yield from writer.apply(known, cells, ends)
            return (yield from Catalog(writer.reader, writer.labels).repair([target]))


def delete_thread(reader: Reader, thread: str) -> Steps[None]:
    yield from reader.requests.apply([remove(part) for part in Paths(thread).parts])
    reader.cache.under(thread, None)


def delete_for_runs(reader: Reader, run_ids: Sequence[str]) -> Steps[None]:
    runs = set(_ids(run_ids))
    threads = (yield from thread_ids(reader)) if runs else []

    def of_runs(records: dict[str, Record]) -> set[str]:
        return {key for key, each in records.items() if str(each.metadata.get("run_id")) in runs}

    touched: list[str] = []
    for at in range(0, len(threads), _THREADS_PER_READ):
        some = threads[at : at + _THREADS_PER_READ]
        stored = yield from reader.requests.read_many([Paths(name).checkpoints for name in some])
        touched += (t for t, c in zip(some, stored, strict=True) if of_runs(_records(reader, c)))
    for thread in touched:
        while True:
            whole = yield from reader.whole(thread)
            records = _records(reader, whole.checkpoints)
            with suppress(rejoin.Conflict):
                yield from _drop(reader, thread, whole, records, of_runs(records))
                break
    yield from _sweep(reader, touched)


def prune(reader: Reader, threads: Sequence[str], strategy: str) -> Steps[None]:
    threads = _ids(threads)
    if strategy == "delete":
        for thread in threads:
            yield from delete_thread(reader, thread)
        return
    if strategy != "keep_latest":
        raise rejoin.InvalidArgument(
            f'strategy must be "keep_latest" or "delete", not {strategy!r}'
        )
    if threads and (absent := (yield from catch_up(reader))):
        raise rejoin.Timeout(
            f"nothing was pruned: {', '.join(absent)} does not respond and may have branches that"
            " need the older checkpoints; retry when it is reachable, or remove it from the cluster"
        )
    for thread in threads:
        whole = yield from reader.whole(thread)
        records = _records(reader, whole.checkpoints)
        ends = actual_ends(records, whole.ends)
        finished = finished_calls(records, ends)
        live = [key for key in ends if parts_of(key)[0] not in finished]
        yield from _drop(reader, thread, whole, records, records.keys() - _needed(records, live))
    yield from _sweep(reader, threads)


def catch_up(reader: Reader, outcome: str = "nothing was pruned") -> Steps[list[str]]:
    return reader.requests.catch_up(_PEER_TIMEOUT_MS, _MEMBERS_TIMEOUT_MS, outcome)


def _ids(ids: Sequence[str]) -> list[str]:
    if isinstance(ids, str):
        raise rejoin.InvalidArgument(f"expected a list of ids, such as [{ids!r}]")
    return [str(each) for each in ids]


def _records(reader: Reader, cells: Json | None) -> dict[str, Record]:
    return {key: reader.record(cell) for key, cell in (cells or {}).items()}


def finished_calls(records: dict[str, Record], ends: Collection[str]) -> set[str]:
    """The namespaces of single subgraph calls that the root graph has moved past."""
    roots = [records[key] for key in ends if not records[key].namespace]
    if len(roots) != 1:
        return set()
    finished: set[str] = set()
    live: set[str] = set()
    for record in (records[key] for key in ends if is_single_call(records[key].namespace)):
        caller = record.metadata.get("parents", {}).get("")
        # A running graph can store a subgraph's checkpoint before that of its caller.
        is_past = caller and (key_of("", caller) in records or caller < roots[0].rank)
        is_finished = is_past and origin_of(caller) != origin_of(roots[0].id)
        (finished if is_finished else live).add(record.namespace)
    return finished - live


def _needed(records: dict[str, Record], ends: Collection[str]) -> set[str]:
    """The ends, what their delta channels are made from, and all that a merge may ask for."""
    counters = (each.metadata.get("counters_since_delta_snapshot") for each in records.values())
    counted = {channel for channels in counters for channel in channels or ()}
    needed: set[str] = set()
    seen: set[str] = set()
    for key in ends:
        namespace = parts_of(key)[0]
        if namespace in seen:
            needed.update(k for k, record in records.items() if record.namespace == namespace)
        seen.add(namespace)
        record = records.get(key)
        deltas = set(counted)
        while record:
            needed.add(record.key)
            deltas &= record.checkpoint["channel_versions"].keys() - record.values.keys()
            if not deltas or not record.parents:
                break
            record = records.get(key_of(namespace, record.parents[0]))
    return needed


def _nearest_kept(records: dict[str, Record], keys: Iterable[str], dropped: set[str]) -> set[str]:
    """Of the ancestors of these checkpoints."""
    found: set[str] = set()
    rest = list(keys)
    while rest:
        record = records[rest.pop()]
        for key in (key_of(record.namespace, parent) for parent in record.parents):
            if key in records and key not in found:
                found.add(key)
                if key in dropped:
                    rest.append(key)
    return found - dropped


def _drop(
    reader: Reader, thread: str, whole: Whole, records: dict[str, Record], keys: set[str]
) -> Steps[None]:
    """Where an end goes, the checkpoint before it is one again, unless another end follows it."""
    paths = Paths(thread)
    lost = keys & whole.ends.keys()
    heirs = _nearest_kept(records, lost, keys)
    front = heirs | (whole.ends.keys() & records.keys()) - lost
    heirs -= _nearest_kept(records, front, records.keys() - heirs)
    inherited = {records[key].namespace for key in heirs}
    for prefix in map(key_of, sorted(inherited)):
        ends = {key: rank for key, rank in whole.ends.items() if key.startswith(prefix)}
        new_ends = sorted(key for key in heirs if key.startswith(prefix))
        with suppress(rejoin.LimitExceeded):  # the node is full; readers use `actual_ends`
            yield from reader.requests.apply(
                [remove(paths.end(key)) for key in sorted(lost & ends.keys())]
                + [assign(paths.end(key), records[key].rank) for key in new_ends],
                [{"path": paths.ends, "prefix": prefix, "equals": ends}],
                wait=False,
            )
    places = [paths.end(key) for key in sorted(lost) if records[key].namespace not in inherited]
    for key in sorted(keys):
        places += paths.entries(key), paths.checkpoint(key), paths.label(key)
    kept = records.keys() - keys
    if not kept:
        places.append(paths.summary)
    origins = {origin_of(records[key].id) for key in kept}
    places += (paths.rerun(key) for key in whole.reruns if key not in kept)
    places += (paths.resume(origin) for origin in whole.resumes if origin not in origins)
    yield from _remove(reader, paths, places, [])


def _sweep(reader: Reader, threads: Sequence[str]) -> Steps[None]:
    """Removes the values that nothing needs. What is in doubt stays until the next time."""
    unused: dict[str, set[str]] = {}
    for thread in threads:
        if names := _unused(reader, (yield from reader.whole(thread))):
            unused[thread] = names
    try:
        if not unused or (yield from catch_up(reader)):
            return
    except (rejoin.Forbidden, rejoin.Unavailable):  # over HTTP, the peers' state may be unknown
        return
    for thread, names in unused.items():
        whole, paths = (yield from reader.whole(thread)), Paths(thread)
        lengths = {key: len(log) for key, log in whole.writes.items()}
        unchanged = [
            still({"path": paths.checkpoints, "as": "names"}, sorted(whole.checkpoints) or None),
            still({"path": paths.writes, "each": {"path": "/", "as": "size"}}, lengths or None),
        ]
        places = [paths.value(name) for name in sorted(names & _unused(reader, whole))]
        # The conditions for a long thread can exceed a small node's request size limit.
        with suppress(rejoin.Conflict, rejoin.LimitExceeded, rejoin.ConnectionLost):
            yield from _remove(reader, paths, places, unchanged)


def _unused(reader: Reader, whole: Whole) -> set[str]:
    values = {name: reader.codec.unseal(cell) for name, cell in whole.values.items()}
    entries = reader.entries(cell for log in whole.writes.values() for cell in log)
    refs = refs_in(map(reader.record, whole.checkpoints.values()), entries)
    return values.keys() - reader.codec.names(refs, values)


def _remove(reader: Reader, paths: Paths, places: list[str], conditions: list[Json]) -> Steps[None]:
    """Changes the stamp with each commit. A full node accepts only removals, so it removes it."""
    for removals in small_batches(map(remove, places)):
        stamp = assign(paths.stamp + "/multi_register:trimmed", token_urlsafe(9))
        try:
            yield from reader.requests.apply([*removals, stamp], conditions)
        except rejoin.LimitExceeded:
            yield from reader.requests.apply([*removals, remove(paths.stamp)], conditions)
