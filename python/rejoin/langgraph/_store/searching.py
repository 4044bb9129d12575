"""Finds the items of a search: through an index if the node has or can make one, else by a scan."""

from __future__ import annotations

import functools
import logging
import math
from binascii import a2b_base64
from collections.abc import Sequence
from contextlib import suppress
from typing import NamedTuple
from weakref import WeakSet

from langgraph.store.base import SearchOp

import rejoin
from rejoin import Steps
from rejoin._data.paths import names_of
from rejoin._data.search import embedding
from rejoin._data.values import pack
from rejoin._offload import _PREFIX
from rejoin.langgraph._requests import Json, Requests
from rejoin.langgraph._store import items, matching, vectors

_PAGE_MAX = 1000
_OFFSET_MAX = 100_000
_OFFLOADED_BYTES = pack({"$gte": _PREFIX.encode(), "$lt": _PREFIX.encode() + b"\xff"}, "")

# Of the stores whose token may not read all items. A node logs and counts each refusal.
_limited: WeakSet[Requests] = WeakSet()


@functools.lru_cache
def _warn_once(reason: str) -> None:
    logging.getLogger("rejoin.langgraph").warning("searching without an index: %s", reason)


class Found(NamedTuple):
    namespace: str
    key: str
    item: Json
    score: float | None


def _page(found: list[Found], op: SearchOp) -> list[Found]:
    found.sort(key=lambda f: (math.inf if f.score is None else -f.score, -f.item["updated"]))
    return found[op.offset : op.offset + op.limit]


def search(
    requests: Requests, op: SearchOp, query: Sequence[float] | None, dims: int
) -> Steps[list[Found]]:
    """The best first, then the newest. `dims` is 0 for a store without embeddings.

    With a token that is limited to some namespaces, it searches those that have the prefix.
    """

    def within(only: str | None, wanted: SearchOp = op) -> Steps[list[Found]]:
        return StoreSearch(requests, wanted, query, dims, only).steps()

    if requests not in _limited:
        with suppress(rejoin.Forbidden):
            return (yield from within(None))
        _limited.add(requests)
    names = yield from _permitted_namespaces(items.name_of(op.namespace_prefix))
    if len(names) <= 1:  # without any, the node decides: the rule may have been widened
        return (yield from within(names[0] if names else None))
    found = []
    for name in names:
        found += yield from within(name, op._replace(offset=0, limit=op.offset + op.limit))
    return _page(found, op)


def _permitted_namespaces(prefix: str) -> Steps[list[str]]:
    """Those with the prefix that the token's rule lists. Empty if it covers all items."""
    root = names_of(items.ROOT)
    paths = {names_of(path) for path in (yield {"command": "whoami"})["paths"]}
    if paths & {(), root}:
        return []
    return sorted(p[-1] for p in paths if p[:-1] == root and p[-1].startswith(prefix))


class StoreSearch:
    """Searches the namespace with the stored name `only`, or else all that have the prefix."""

    def __init__(
        self,
        requests: Requests,
        op: SearchOp,
        query: Sequence[float] | None,
        dims: int,
        only: str | None,
    ) -> None:
        self._requests = requests
        self._only = only
        self._op = op
        self._query = query
        self._dims = len(query) if query else dims
        self._index = f"langgraph_store_{self._dims}" if self._dims else "langgraph_store"
        self._below = {"path": items.ROOT, "prefix": items.name_of(op.namespace_prefix)}
        if only is not None:
            self._below = {"path": items.ROOT + rejoin.path(only)}
        self._matches = matching.predicate(op.filter) if op.filter else None

    def steps(self) -> Steps[list[Found]]:
        if self._op.limit <= 0 or self._op.offset < 0:
            return (yield from self._scan())
        try:
            return (yield from self._use_index())
        except rejoin.Error as error:
            # The node may be full or still indexing, or we may not be allowed to write.
            if not error.answer or error.code == "causal_timeout":
                raise
            reason = error.message
        found = yield from self._scan()
        _warn_once(reason)
        return found

    def _passes(self, item: Json) -> bool:
        return not self._matches or self._matches(items.value_of(item))

    def _use_index(self) -> Steps[list[Found]]:
        """The node applies what it can of the filter, and all of it is checked here."""
        op = self._op
        request: Json = {**self._below, "order": "-updated", "select": "/item"}
        if self._query and (yield from self._has_offloaded("vectors", _OFFLOADED_BYTES)):
            return (yield from self._scan())
        if op.filter and not (yield from self._has_offloaded("value", {"$exists": True})):
            request["filter"] = matching.index_filter("value", op.filter)
        skipped = 0 if op.filter or self._query else min(op.offset, _OFFSET_MAX)
        wanted = op.offset - skipped + op.limit
        found: dict[str, Found] = {}
        if self._query:
            vector = pack(embedding(self._query), "query")
            yield from self._collect(request | {"vector": vector}, wanted, found)
        yield from self._collect(request | {"offset": skipped}, wanted, found)
        return list(found.values())[op.offset - skipped : wanted]

    def _has_offloaded(self, field: str, condition: Json) -> Steps[bool]:
        """The index cannot see into attachments. For such a value it has only a reference."""
        request = {**self._below, "filter": {field: condition}, "limit": 1, "values": False}
        return bool((yield from self._search(request))["hits"])

    def _collect(self, request: Json, wanted: int, found: dict[str, Found]) -> Steps[None]:
        limit = wanted
        while len(found) < wanted:
            page = yield from self._search(request | {"limit": min(limit, _PAGE_MAX)})
            for hit in page["hits"]:
                item = hit.get("value")
                if item and hit["path"] not in found and self._passes(item):
                    _, namespace, key = names_of(hit["path"])
                    found[hit["path"]] = Found(namespace, key, item, hit.get("score"))
            if not page["next"]:
                return
            request = request | {"cursor": page["next"], "offset": 0}
            limit *= 4

    def _search(self, fields: Json) -> Steps[Json]:
        index = {"space": self._requests.space, "index": self._index}
        try:
            return (yield {"command": "search", **index, **fields})
        except rejoin.NotFound as missing:
            if self._only is not None:
                missing.message += "; a search with a token for all paths creates it"
                raise
            yield {"command": "create_index", **index, "definition": self._definition()}
            return (yield {"command": "search", **index, **fields})

    def _definition(self) -> Json:
        """Other versions of this package use the index too: a new definition needs a new name."""
        definition: Json = {
            "path": items.ROOT + "/*/*",
            "fields": {"value": "/item/json/**", "updated": "/item/updated"},
        }
        if self._dims:
            definition["fields"]["vectors"] = "/vectors"
            definition["vector"] = {"path": "/vectors", "dimensions": self._dims}
        return definition

    def _scan(self) -> Steps[list[Found]]:
        parts = {} if self._query else {"each": "/item"}
        if self._only is None:
            each = {"each": {"path": "/", **parts}}
            (namespaces,) = yield from self._requests.read(self._below | each)
        else:
            (by_key,) = yield from self._requests.read(self._below | parts)
            namespaces = {self._only: by_key or {}}
        found = []
        for namespace, by_key in (namespaces or {}).items():
            for key, stored in by_key.items():
                item = stored["item"] if self._query else stored
                if not self._passes(item):
                    continue
                score = None
                if self._query:
                    packed = a2b_base64(stored["vectors"]["$bytes"])
                    score = vectors.best_cosine(self._query, packed)
                found.append(Found(namespace, key, item, score))
        return _page(found, self._op)
