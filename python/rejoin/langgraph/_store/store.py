"""LangGraph's interface for long-term memory."""

from __future__ import annotations

import asyncio
from collections.abc import Iterable, Sequence

import orjson
from langgraph.store.base import (
    BaseStore,
    GetOp,
    IndexConfig,
    Item,
    ListNamespacesOp,
    Op,
    PutOp,
    Result,
    SearchItem,
    SearchOp,
    TTLConfig,
    ensure_embeddings,
    get_text_at_path,
    validate_op_namespace,
)

import rejoin
from rejoin import Steps
from rejoin._adapters import checked_space
from rejoin.langgraph._requests import Json, Requests, small_batches
from rejoin.langgraph._store import erasing, items, matching, searching, vectors


class RejoinStore(BaseStore):
    """Keeps items in a space. One store serves all threads and event loops.

    A batch first reads and then writes in one commit. Of concurrent puts the later is read, and a
    put outlives a concurrent delete. The nodes let items expire: there is no sweeper. The first
    search defines an index in the space.
    """

    supports_ttl = True

    def __init__(
        self,
        space: rejoin.AnySpace,
        *,
        index: IndexConfig | None = None,
        ttl: TTLConfig | None = None,
    ) -> None:
        self.index_config = index
        self.ttl_config = ttl
        self.embeddings = ensure_embeddings(index.get("embed")) if index else None
        self._requests = Requests(space)
        self._node = checked_space(space).node

    def batch(self, ops: Iterable[Op]) -> list[Result]:
        batch = _Batch(ops, self.index_config)
        if model := self.embeddings:
            batch.embedded(
                model.embed_documents(batch.texts) if batch.texts else [],
                [model.embed_query(query) for query in batch.queries],
            )
        return self._node.sync.run(batch.steps(self._requests))

    async def abatch(self, ops: Iterable[Op]) -> list[Result]:
        batch = _Batch(ops, self.index_config)
        if model := self.embeddings:
            batch.embedded(
                await model.aembed_documents(batch.texts) if batch.texts else [],
                await asyncio.gather(*map(model.aembed_query, batch.queries)),
            )
        return await self._node.aio.run(batch.steps(self._requests))

    def erase(self, prefix: tuple[str, ...]) -> None:
        """Destroys the items whose namespace and key begin with these labels, and their history."""
        self._node.sync.run(erasing.erase(self._requests, erasing.checked_prefix(prefix)))

    async def aerase(self, prefix: tuple[str, ...]) -> None:
        await self._node.aio.run(erasing.erase(self._requests, erasing.checked_prefix(prefix)))


class _Batch:
    def __init__(self, ops: Iterable[Op], index: IndexConfig | None) -> None:
        self._ops = list(ops)
        self._index = index or {}
        for op in self._ops:
            if not isinstance(op, Op):
                raise rejoin.InvalidArgument(f"{op!r} is not a store operation")
            validate_op_namespace(op)
        last = {(tuple(op.namespace), op.key): op for op in self._ops if isinstance(op, PutOp)}
        self._puts = [(put, self._texts_of(put)) for put in last.values()]
        self.texts = list({text: None for _, texts in self._puts for text in texts})
        self.queries = sorted(
            {op.query for op in self._ops if isinstance(op, SearchOp) and op.query}
        )
        self._of_text: dict[str, list[float]] = {}
        self._of_query: dict[str | None, list[float]] = {}
        self._refreshes: list[Json] = []

    def _texts_of(self, put: PutOp) -> list[str]:
        if not self._index or put.value is None or put.index is False:
            return []
        fields = self._index.get("fields") or ["$"] if put.index is None else put.index
        value = orjson.loads(items.text_of(put.value, put.key))
        return [text for field in fields for text in get_text_at_path(value, field)]

    def embedded(self, texts: Sequence[list[float]], queries: Sequence[list[float]]) -> None:
        dims = self._index.get("dims")
        for text, vector in zip(self.texts, texts, strict=True):
            self._of_text[text] = vectors.unit(vector, dims)
        for query, vector in zip(self.queries, queries, strict=True):
            self._of_query[query] = vectors.unit(vector, dims)

    def steps(self, requests: Requests) -> Steps[list[Result]]:
        writes: list[Json] = []
        for put, texts in self._puts:
            writes += items.writing(put, vectors.packed([self._of_text[text] for text in texts]))
        queries = [self._query(op) for op in self._ops if isinstance(op, GetOp | ListNamespacesOp)]
        found = iter((yield from requests.read(*queries)) if queries else ())
        results: list[Result] = []
        for op in self._ops:
            if isinstance(op, GetOp):
                results.append(self._get(op, next(found)))
            elif isinstance(op, SearchOp):
                results.append((yield from self._search(requests, op)))
            elif isinstance(op, ListNamespacesOp):
                results.append(_namespaces(op, next(found) or []))
            else:
                results.append(None)
        for renewals in small_batches(self._refreshes):  # a full node accepts expiries
            yield from requests.apply(renewals, wait=False)
        if writes:
            yield from requests.apply(writes)
        return results

    def _query(self, op: GetOp | ListNamespacesOp) -> Json:
        if isinstance(op, GetOp):
            return {"path": items.path_of(op.namespace, op.key) + "/item"}
        return {"path": items.ROOT, "as": "names"}

    def _get(self, op: GetOp, item: Json | None) -> Item | None:
        if not item:
            return None
        if op.refresh_ttl:
            self._refreshes += items.refreshing(op.namespace, op.key, item)
        return Item(namespace=op.namespace, key=op.key, **items.fields_of(item))

    def _search(self, requests: Requests, op: SearchOp) -> Steps[list[SearchItem]]:
        query, dims = self._of_query.get(op.query), self._index.get("dims", 0)
        found = []
        for name, key, item, score in (yield from searching.search(requests, op, query, dims)):
            namespace = items.namespace_of(name)
            found.append(SearchItem(namespace, key, score=score, **items.fields_of(item)))
            if op.refresh_ttl:
                self._refreshes += items.refreshing(namespace, key, item)
        return found


def _namespaces(op: ListNamespacesOp, names: list[str]) -> list[tuple[str, ...]]:
    fitting = {
        namespace[: op.max_depth]
        for namespace in map(items.namespace_of, names)
        if all(matching.fits(namespace, condition) for condition in op.match_conditions or ())
    }
    return sorted(fitting)[op.offset : op.offset + op.limit]
