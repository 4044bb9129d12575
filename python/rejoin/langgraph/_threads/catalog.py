"""Searches labels and summaries, and writes those that are missing."""

from __future__ import annotations

import functools
import logging
from collections.abc import Iterable
from contextlib import suppress

import rejoin
from rejoin import Steps
from rejoin._data.paths import names_of
from rejoin.langgraph._requests import Json, assign, remove, small_batches, still
from rejoin.langgraph._threads.cache import LABELLED
from rejoin.langgraph._threads.labels import Labels
from rejoin.langgraph._threads.layout import Paths
from rejoin.langgraph._threads.reading import Reader

# Other versions of this package use these indexes too: a new definition needs a new name.
_INDEXES = {
    "labels": {
        "path": "/labels/*/*",
        "fields": {"rank": "/rank", "id": "/id", "metadata": "/metadata/**"},
    },
    "summaries": {
        "path": "/summaries/*",
        "fields": {"updated": "/updated", "metadata": "/metadata/**"},
    },
    "stamps": {"path": "/stamps/*", "fields": {"born": "/born"}},
    "leases": {"path": "/resumes/*/*", "fields": {"lease": "/lease"}},
}
_THREADS_PER_SEARCH = 200


class Catalog:
    def __init__(self, reader: Reader, labels: Labels) -> None:
        self.reader = reader
        self.labels = labels

    def search(self, part: str, fields: Json) -> Steps[Json]:
        index = {"space": self.reader.requests.space, "index": f"langgraph_{part}"}
        try:
            return (yield {"command": "search", **index, **fields})
        except rejoin.NotFound:
            created = yield {"command": "create_index", **index, "definition": _INDEXES[part]}
            return (yield {"command": "search", **index, **fields, "after": created["token"]})

    def label_old_threads(self) -> Steps[None]:
        """Labels the threads that an earlier release has created."""
        query: Json = {"filter": {"born": {"$lt": LABELLED}}, "order": "born", "values": False}
        while True:
            page = yield from self.search("stamps", query | {"limit": _THREADS_PER_SEARCH})
            yield from self.repair(names_of(hit["path"])[1] for hit in page["hits"])
            if not page["next"]:
                return
            query["cursor"] = page["next"]

    def label_if_old(self, thread: str) -> Steps[None]:
        """Labels one thread, if an earlier release has stored checkpoints in it."""
        paths = Paths(thread)
        sizes = ({"path": part, "as": "size"} for part in (paths.checkpoints, paths.labels))
        checkpoints, labels = yield from self.reader.requests.read(*sizes)
        if checkpoints != labels:
            yield from self.repair([thread])

    def repair_all(self) -> Steps[None]:
        parts = (
            {"path": part, "as": "names"} for part in ("/checkpoints", "/labels", "/summaries")
        )
        found = yield from self.reader.requests.read(*parts)
        yield from self.repair({thread for names in found for thread in names or ()})

    def repair(self, threads: Iterable[str]) -> Steps[None]:
        """Makes the labels and summaries of these threads match their checkpoints."""
        for thread in sorted(threads):
            while True:
                with suppress(rejoin.Conflict):
                    yield from self._repair(Paths(thread))
                    break

    def _repair(self, paths: Paths) -> Steps[None]:
        requests = self.reader.requests
        stamp, cells, labels, former, expiry = yield from requests.read(
            paths.stamp,
            paths.checkpoints,
            paths.labels,
            paths.summary,
            {"path": paths.checkpoints, "as": "expiry"},
        )
        records = {key: self.reader.record(cell) for key, cell in (cells or {}).items()}
        labels = labels or {}
        operations = [remove(paths.label(key)) for key in labels if key not in records]
        for key, record in records.items():
            if labels.get(key) != self.labels.label(record):
                operations.append(self.labels.labelling(paths, record))
        last = [remove(paths.summary)] if former else []
        roots = [record for record in records.values() if not record.namespace]
        # A deletion removes the stamp, and hides the checkpoints that were written concurrently.
        if roots and (stamp or (yield from self.reader.find(paths.thread, "", None))):
            # The summary may be that of a thread with the same id, which release 0.2.0 deleted.
            is_same_thread = not records.keys().isdisjoint(labels)
            summary = self.labels.summary(paths.thread, roots, former if is_same_thread else None)
            changed = {"op": "import", "path": paths.summary, "json": summary}
            last = [changed] if summary != former else []
        if (born := min((stamp or {}).get("born", [LABELLED]))) < LABELLED:
            last.append(assign(paths.stamp + "/multi_register:born", LABELLED + born))
        lifetime = {"op": "expire", "at_ms": expiry} if expiry else {"op": "persist"}
        lifetimes = [{**lifetime, "path": path} for path in (paths.labels, paths.summary)]
        size = {"path": paths.checkpoints, "as": "size"}
        unchanged = [still(paths.stamp, stamp), still(size, None if cells is None else len(cells))]
        for batch in small_batches(operations + last):
            batch += lifetimes if records else []
            yield from requests.apply(batch, unchanged, wait=False)


def conditions(metadata: Json) -> Json:
    return {f"metadata.{key}": {"$eq": value} for key, value in metadata.items()}


def must_scan(error: rejoin.Error) -> bool:
    """The node may be full or still indexing, or the client may not be allowed to write."""
    if not error.answer or error.code == "causal_timeout":
        return False
    _warn_once(error.message)
    return True


@functools.lru_cache
def _warn_once(reason: str) -> None:
    logging.getLogger("rejoin.langgraph").warning("listing without an index: %s", reason)
