"""Many checkpoints, the newest first. Their values are fetched as the caller gets to them."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from langchain_core.runnables import RunnableConfig
from langgraph.checkpoint.base import CheckpointTuple

from rejoin import Steps
from rejoin.langgraph._requests import Json
from rejoin.langgraph._threads.layout import Entry, Paths, Record, key_of
from rejoin.langgraph._threads.reading import Reader, refs_in
from rejoin.langgraph._threads.values import Plain

_THREADS_PER_READ = 2000
_CHECKPOINTS_PER_PAGE = 200


class Listing:
    def __init__(
        self,
        reader: Reader,
        config: RunnableConfig | None,
        metadata: dict[str, Any] | None,
        before: RunnableConfig | None,
        limit: int | None,
    ) -> None:
        self._reader = reader
        self._given = (config or {}).get("configurable", {})
        self._metadata = metadata or {}
        self._before = before["configurable"].get("checkpoint_id") if before else None
        self._left = float("inf") if limit is None else limit
        self._rows: list[tuple[str, str, str, Record]] | None = None

    def page(self) -> Steps[Iterator[CheckpointTuple] | None]:
        """None at the end. A page is to be used up before the next is asked for."""
        if self._rows is None:
            self._rows = yield from self._select()
        count = int(min(self._left, _CHECKPOINTS_PER_PAGE, len(self._rows)))
        if count <= 0:
            return None
        reader = self._reader
        rows = [self._rows.pop() for _ in range(count)]
        paths = {thread: Paths(thread) for thread in {row[2] for row in rows}}
        logs = yield from reader.requests.read(*(paths[row[2]].entries(row[1]) for row in rows))
        page = [(r[2], r[3], reader.entries(log)) for r, log in zip(rows, logs, strict=True)]
        refs: dict[str, list[Any]] = {thread: [] for thread in paths}
        for thread, record, entries in page:
            refs[thread] += refs_in([record], entries)
        values: dict[str, dict[str, Plain]] = {thread: {} for thread in paths}
        gone: set[tuple[str, str]] = set()
        while missing := [
            (thread, name)
            for thread in paths
            for name in reader.codec.names(refs[thread], values[thread])
            if name not in values[thread] and (thread, name) not in gone
        ]:
            cells = yield from reader.requests.read(*(paths[t].value(n) for t, n in missing))
            for (thread, name), cell in zip(missing, cells, strict=True):
                if cell:
                    values[thread][name] = reader.codec.unseal(cell)
                else:
                    gone.add((thread, name))
        return self._tuples(page, values)

    def _tuples(
        self, page: list[tuple[str, Record, list[Entry]]], values: dict[str, dict[str, Plain]]
    ) -> Iterator[CheckpointTuple]:
        for thread, record, entries in page:
            try:
                made = self._reader.tuple_of(thread, record, entries, values[thread])
            except KeyError:
                continue
            self._left -= 1
            yield made

    def _select(self) -> Steps[list[tuple[str, str, str, Record]]]:
        rows = []
        bound, only = self._before, self._given.get("checkpoint_id")
        for thread, cells in (yield from self._cells()).items():
            for key, cell in cells.items():
                record = self._reader.record(cell)
                if bound and record.id == self._before:
                    bound = record.rank
                if (not only or record.id == only) and all(
                    record.metadata.get(name) == value for name, value in self._metadata.items()
                ):
                    rows.append((record.rank, key, thread, record))
        return sorted(row for row in rows if not bound or row[0] < bound)

    def _cells(self) -> Steps[Json]:
        thread, namespace = self._given.get("thread_id"), self._given.get("checkpoint_ns")
        within = {} if namespace is None else {"prefix": key_of(namespace)}
        read = self._reader.requests.read
        if thread is not None:
            (cells,) = yield from read({"path": Paths(str(thread)).checkpoints, **within})
            return {str(thread): cells or {}}
        (threads,) = yield from read({"path": "/checkpoints", "each": {"path": "/", **within}})
        return threads or {}
