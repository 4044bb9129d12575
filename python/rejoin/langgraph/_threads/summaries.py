"""Lists threads, the most recently written first."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, NamedTuple

import rejoin
from rejoin import Steps
from rejoin._data.paths import names_of
from rejoin.langgraph._requests import Json
from rejoin.langgraph._threads.catalog import Catalog, conditions, must_scan
from rejoin.langgraph._threads.layout import Paths, key_of

_LIMIT_MAX = 1000
_CURSOR_BYTES_MAX = 256
_AFTER_ALL = "~"  # a time begins with a digit


class ThreadSummary(NamedTuple):
    thread_id: str
    updated_at: str
    """The time of its last checkpoint, in ISO 8601."""
    metadata: dict[str, Any]
    """The last value that a run gave to each key, if that value is indexed."""


class ThreadPage(NamedTuple):
    threads: list[ThreadSummary]
    next: str | None
    """The `cursor` of the next page, or None after the last."""


def list_threads(
    catalog: Catalog, metadata: Mapping[str, Any] | None, limit: int, cursor: str | None
) -> Steps[ThreadPage]:
    wanted = catalog.labels.of_thread(metadata or {})
    if others := [key for key in metadata or () if key not in wanted]:
        raise rejoin.InvalidArgument(
            f"cannot list threads by {others[0]!r}: the value must be a string of at most 1024"
            " characters, a number or a boolean, and with a custom serializer the key must be in"
            " the saver's indexed_metadata",
            "filter",
        )
    if type(limit) is not int or not 1 <= limit <= _LIMIT_MAX:
        raise rejoin.InvalidArgument(f"expected a number from 1 to {_LIMIT_MAX}", "limit")
    if cursor is not None and not (
        isinstance(cursor, str) and cursor.isascii() and len(cursor) <= _CURSOR_BYTES_MAX
    ):
        raise rejoin.InvalidArgument("expected the `next` of an earlier page", "cursor")
    try:
        found = yield from _search(catalog, wanted, limit + 1, cursor)
    except rejoin.Error as error:
        if not must_scan(error):
            raise
        found = yield from _scan(catalog, wanted, cursor)
    threads = [
        ThreadSummary(thread, each["updated"].partition(" ")[0], each.get("metadata", {}))
        for thread, each in found[:limit]
    ]
    return ThreadPage(threads, found[limit - 1][1]["updated"] if len(found) > limit else None)


def _search(
    catalog: Catalog, wanted: Json, limit: int, cursor: str | None
) -> Steps[list[tuple[str, Json]]]:
    yield from catalog.label_old_threads()
    before = {"updated": {"$lt": cursor or _AFTER_ALL}}
    query = {"filter": conditions(wanted) | before, "order": "-updated", "limit": limit}
    repaired: set[str] = set()
    while True:
        page = yield from catalog.search("summaries", query)
        found = {names_of(hit["path"])[1]: hit["value"] for hit in page["hits"]}
        # A summary that was written concurrently outlives the deletion of its thread.
        queries = [{"path": Paths(thread).stamp, "as": "type"} for thread in found]
        stamps = yield from catalog.reader.requests.read_many(queries)
        gone = {thread for thread, kind in zip(found, stamps, strict=True) if not kind} - repaired
        if not gone:
            return list(found.items())
        yield from catalog.repair(gone)
        repaired |= gone


def _scan(catalog: Catalog, wanted: Json, cursor: str | None) -> Steps[list[tuple[str, Json]]]:
    reader = catalog.reader
    threads, stored = yield from reader.requests.read(
        {"path": "/checkpoints", "as": "names"}, "/summaries"
    )
    found = []
    for thread in threads or ():
        if not (summary := (stored or {}).get(thread)):
            query = {"path": Paths(thread).checkpoints, "prefix": key_of("")}
            (cells,) = yield from reader.requests.read(query)
            summary = catalog.labels.summary(thread, map(reader.record, (cells or {}).values()))
        is_listed = summary.get("updated") and (not cursor or summary["updated"] < cursor)
        if is_listed and wanted.items() <= summary.get("metadata", {}).items():
            found.append((thread, summary))
    return sorted(found, key=lambda each: each[1]["updated"], reverse=True)
