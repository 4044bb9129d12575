"""Many checkpoints, the newest first. Their values are fetched as the caller gets to them."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from typing import Any

from langchain_core.runnables import RunnableConfig
from langgraph.checkpoint.base import CheckpointTuple

import rejoin
from rejoin import Steps
from rejoin._data.paths import names_of
from rejoin.langgraph._requests import Json
from rejoin.langgraph._threads.catalog import Catalog, conditions, must_scan
from rejoin.langgraph._threads.layout import Paths, Record, key_of
from rejoin.langgraph._threads.reading import refs_in
from rejoin.langgraph._threads.values import Plain, Ref

_VALUES_PER_READ = 10_000
_CHECKPOINTS_PER_PAGE = 200

_Row = tuple[str, str, str, Plain]  # rank, key, thread, record
_Parts = tuple[Json, dict[str, Plain]]  # of a thread: entries by key, values by name


class Listing:
    def __init__(
        self,
        catalog: Catalog,
        config: RunnableConfig | None,
        metadata: dict[str, Any] | None,
        before: RunnableConfig | None,
        limit: int | None,
    ) -> None:
        self._catalog = catalog
        self._reader = catalog.reader
        self._given = (config or {}).get("configurable", {})
        self._metadata = metadata or {}
        self._before = before["configurable"].get("checkpoint_id") if before else None
        self._left = float("inf") if limit is None else limit
        self._rows: list[_Row] | None = None
        self._sizes: dict[str, int] = {}  # how many checkpoints each thread has
        self.spans_threads = self._given.get("thread_id") is None
        is_narrow = catalog.labels.indexed(self._metadata) or (self.spans_threads and limit)
        self._uses_index = bool(is_narrow) and not self._given.get("checkpoint_id")
        self._query: Json | None = None  # of the next page of labels
        self._has_begun = False

    def page(self) -> Steps[Iterator[CheckpointTuple] | None]:
        """None at the end. A page is to be used up before the next is asked for."""
        count = int(min(self._left, _CHECKPOINTS_PER_PAGE))
        if count <= 0:
            return None
        rows = yield from (self._search(count) if self._uses_index else self._scan(count))
        if rows is None:
            return None
        counts = Counter(thread for _, _, thread, _ in rows)
        whole = {thread for thread in counts if counts[thread] == self._sizes.get(thread)}
        parts = yield from self._all_of(sorted(whole))
        parts |= yield from self._needed_by([row for row in rows if row[2] not in whole])
        return self._tuples(rows, parts)

    def _scan(self, count: int) -> Steps[list[_Row] | None]:
        if self._rows is None:
            self._rows = self._select((yield from self._cells()))
        return [self._rows.pop() for _ in range(min(count, len(self._rows)))] or None

    def _search(self, count: int) -> Steps[list[_Row] | None]:
        if self._has_begun:
            return (yield from self._next_hits(self._query, count)) if self._query else None
        self._has_begun = True
        try:
            return (yield from self._next_hits((yield from self._first_query()), count))
        except rejoin.Error as error:
            if not must_scan(error):
                raise
        self._uses_index = False
        return (yield from self._scan(count))

    def _first_query(self) -> Steps[Json]:
        catalog, thread = self._catalog, self._given.get("thread_id")
        query: Json = {}
        if thread is None:
            yield from catalog.label_old_threads()
        else:
            yield from catalog.label_if_old(str(thread))
            query["path"] = Paths(str(thread)).labels
            if (namespace := self._given.get("checkpoint_ns")) is not None:
                query["prefix"] = key_of(namespace)
        wanted = conditions(catalog.labels.indexed(self._metadata))
        if self._before:
            same_id = {"filter": {"id": self._before}, "select": "/rank", "limit": 1}
            hits = (yield from catalog.search("labels", query | same_id))["hits"]
            wanted["rank"] = {"$lt": hits[0]["value"] if hits else self._before}
        return query | {"filter": wanted, "order": "-rank", "values": False}

    def _next_hits(self, query: Json, count: int) -> Steps[list[_Row]]:
        """The node applies what it can of the filter, and all of it is checked here."""
        namespace = self._given.get("checkpoint_ns")
        prefix = "" if namespace is None else key_of(namespace)
        for may_repair in True, False:
            page = yield from self._catalog.search("labels", query | {"limit": count})
            hits = [names_of(hit["path"])[1:] for hit in page["hits"]]
            hits = [hit for hit in hits if hit[1].startswith(prefix)]
            places = [Paths(thread).checkpoint(key) for thread, key in hits]
            cells = yield from self._reader.requests.read_many(places)
            stale = {hit[0] for hit, cell in zip(hits, cells, strict=True) if not cell}
            if not (stale and may_repair):
                break
            yield from self._catalog.repair(stale)
        self._query = query | {"cursor": page["next"]} if page["next"] else None
        rows = []
        for (thread, key), cell in zip(hits, cells, strict=True):
            plain = cell and self._reader.codec.unseal(cell)
            if plain and self._matches(record := self._record(plain)):
                rows.append((record.rank, key, thread, plain))
        return rows

    def _matches(self, record: Record) -> bool:
        return all(record.metadata.get(name) == value for name, value in self._metadata.items())

    def _all_of(self, threads: list[str]) -> Steps[dict[str, _Parts]]:
        if not threads:
            return {}
        unseal = self._reader.codec.unseal
        found = yield from self._reader.requests.read(
            *(path for paths in map(Paths, threads) for path in (paths.writes, paths.values))
        )
        return {
            thread: (logs or {}, {name: unseal(cell) for name, cell in (cells or {}).items()})
            for thread, logs, cells in zip(threads, found[::2], found[1::2], strict=True)
        }

    def _needed_by(self, rows: list[_Row]) -> Steps[dict[str, _Parts]]:
        if not rows:
            return {}
        reader = self._reader
        paths = {thread: Paths(thread) for _, _, thread, _ in rows}
        logs: dict[str, Json] = {thread: {} for thread in paths}
        refs: dict[str, list[Ref]] = {thread: [] for thread in paths}
        values: dict[str, dict[str, Plain]] = {thread: {} for thread in paths}
        found = yield from reader.requests.read_many([paths[t].entries(k) for _, k, t, _ in rows])
        for (_, key, thread, plain), log in zip(rows, found, strict=True):
            logs[thread][key] = log
            refs[thread] += refs_in([self._record(plain)], reader.entries(log))
        asked: set[tuple[str, str]] = set()
        while (
            missing := {(t, n) for t in paths for n in reader.codec.names(refs[t], values[t])}
            - asked
        ):
            some = sorted(missing)[:_VALUES_PER_READ]
            asked.update(some)
            cells = yield from reader.requests.read_many([paths[t].value(name) for t, name in some])
            for (thread, name), cell in zip(some, cells, strict=True):
                if cell:
                    values[thread][name] = reader.codec.unseal(cell)
        return {thread: (logs[thread], values[thread]) for thread in paths}

    def _tuples(self, rows: list[_Row], parts: dict[str, _Parts]) -> Iterator[CheckpointTuple]:
        for _, key, thread, plain in rows:
            logs, values = parts[thread]
            record, entries = self._record(plain), self._reader.entries(logs.get(key))
            try:
                made = self._reader.tuple_of(thread, record, entries, values)
            except KeyError:
                if self._reader.codec.names(refs_in([record], entries), values) <= values.keys():
                    raise
                continue  # it lacks a value: its thread was deleted
            self._left -= 1
            yield made

    def _record(self, plain: Plain) -> Record:
        return Record._make(self._reader.codec.loads(plain))

    def _select(self, threads: Json) -> list[_Row]:
        """Records are decoded again later: keeping them costs the garbage collector more."""
        rows = []
        bound, only = self._before, self._given.get("checkpoint_id")
        for thread, cells in threads.items():
            if self._given.get("checkpoint_ns") is None:
                self._sizes[thread] = len(cells)
            for key, cell in cells.items():
                plain = self._reader.codec.unseal(cell)
                record = self._record(plain)
                if bound and record.id == self._before:
                    bound = record.rank
                if only and record.id != only:
                    continue
                if self._matches(record):
                    rows.append((record.rank, key, thread, plain))
        return sorted(row for row in rows if not bound or row[0] < bound)

    def _cells(self) -> Steps[Json]:
        thread, namespace = self._given.get("thread_id"), self._given.get("checkpoint_ns")
        within = {} if namespace is None else {"prefix": key_of(namespace)}
        read = self._reader.requests.read
        if thread is not None:
            (cells,) = yield from read({"path": Paths(str(thread)).checkpoints, **within})
            return {str(thread): cells or {}}
        each = {"each": {"path": "/", **within}} if within else {}
        (threads,) = yield from read({"path": "/checkpoints", **each})
        return threads or {}
