"""Copying the items of a long-term store into Rejoin and out of it."""

from __future__ import annotations

import time
from collections.abc import Iterator, Mapping, Sequence
from datetime import datetime, timedelta, timezone
from typing import Any, NamedTuple

import orjson
from langgraph.store.base import BaseStore, GetOp, Item, PutOp

from rejoin.langgraph._copy.databases import Database, Row, digest, read_ledger, write_ledger
from rejoin.langgraph._requests import Json, assign, small_batches
from rejoin.langgraph._store import items
from rejoin.langgraph._store.store import RejoinStore

_ITEMS_PER_PAGE = 200
_EMBEDDED = "+"  # ends a ledger entry if the target has computed the item's embeddings
_EPOCH = datetime.fromtimestamp(0, timezone.utc)


class Stored(NamedTuple):
    item: Item
    ttl_minutes: float | None
    expires_at: datetime | None


def copy_store(source: BaseStore, target: BaseStore, *, restore_deleted: bool = False) -> int:
    """Copies all items with their times and TTLs, and returns how many were new or changed.

    Each store is a `RejoinStore`, `SqliteStore` or `PostgresStore`. The target computes embeddings
    with its own `index`. A second call copies what has changed in the source, unless the target has
    changed it later. It omits what was deleted in the target, unless `restore_deleted` is set.
    """
    origin, destination = _side(source), _side(target)
    destination.set_up()
    mark = _EMBEDDED if getattr(target, "index_config", None) else ""
    count = 0
    for page in filter(None, origin.pages()):
        places = [(each.item.namespace, each.item.key) for each in page]
        names = [digest("item", *place) for place in places]
        ledger = destination.read_ledger(names)
        found: list[Any] = target.batch([GetOp(*place, refresh_ttl=False) for place in places])
        new, entries = [], {}
        for stored, name, entry, there in zip(page, names, ledger, found, strict=True):
            current = digest(name, stored.item.value) + mark
            if not there:
                is_due = restore_deleted or not entry
            elif entry in (current, current + _EMBEDDED):
                continue
            else:
                is_untouched = digest(name, there.value) == (entry or "").removesuffix(_EMBEDDED)
                is_due = is_untouched or _utc(there.updated_at) < stored.item.updated_at
            new += [stored] if is_due else []
            entries[name] = current
        if new:
            destination.put(new)
        destination.write_ledger(entries)
        count += len(new)
    return count


def has_items(store: BaseStore) -> bool:
    return any(_side(store).pages())


def has_embeddings(store: BaseStore) -> bool:
    return _side(store).has_embeddings()


def _side(store: BaseStore) -> _InRejoin | _InDatabase:
    return _InRejoin(store) if isinstance(store, RejoinStore) else _InDatabase(store)


def _putting(stored: Stored) -> PutOp:
    return PutOp(stored.item.namespace, stored.item.key, stored.item.value, ttl=stored.ttl_minutes)


class _InRejoin:
    def __init__(self, store: RejoinStore) -> None:
        self._store = store
        self._requests = store._requests
        self._run = store._node.sync.run

    def set_up(self) -> None:
        pass

    def pages(self) -> Iterator[list[Stored]]:
        for places in self._places():
            paths = [items.path_of(*place) for place in places]
            found = self._run(self._requests.read_many([path + "/item" for path in paths]))
            expiries = self._run(
                self._requests.read_many([{"path": path, "as": "expiry"} for path in paths])
            )
            yield [
                Stored(
                    Item(namespace=namespace, key=key, **items.fields_of(item)),
                    item["ttl_ms"] / 60_000 or None,
                    expiry and _EPOCH + timedelta(milliseconds=expiry),
                )
                for (namespace, key), item, expiry in zip(places, found, expiries, strict=True)
                if item
            ]

    def has_embeddings(self) -> bool:
        for places in self._places():
            paths = [items.path_of(*place) + "/vectors" for place in places]
            if any(each and each["$bytes"] for each in self._run(self._requests.read_many(paths))):
                return True
        return False

    def put(self, page: Sequence[Stored]) -> None:
        times: list[Json] = []
        for some in small_batches(enumerate(each.item.value for each in page)):
            self._store.batch([_putting(page[at]) for at, _ in some])
        for item, _, expires_at in page:
            path = items.path_of(item.namespace, item.key)
            times.append(assign(path + "/item/min_register:created", _micros(item.created_at)))
            times.append(assign(path + "/item/updated", _micros(item.updated_at)))
            if expires_at:
                times.append({"op": "expire", "path": path, "at_ms": _micros(expires_at) // 1000})
        for batch in small_batches(times):
            self._run(self._requests.apply(batch, wait=False))

    def read_ledger(self, names: Sequence[str]) -> list[str | None]:
        return self._run(read_ledger(self._requests, names))

    def write_ledger(self, entries: Mapping[str, str]) -> None:
        self._run(write_ledger(self._requests, entries))

    def _places(self) -> Iterator[list[tuple[tuple[str, ...], str]]]:
        query = {"path": items.ROOT, "each": {"path": "/", "as": "names"}}
        (keys,) = self._run(self._requests.read(query))
        places = [(items.namespace_of(name), key) for name in keys or () for key in keys[name]]
        for at in range(0, len(places), _ITEMS_PER_PAGE):
            yield places[at : at + _ITEMS_PER_PAGE]


class _InDatabase:
    """The interface of a store has no stable paging, and neither returns TTLs nor sets times."""

    def __init__(self, store: BaseStore) -> None:
        self._store = store
        self._database = Database(store, "Store")
        self.set_up = self._database.set_up
        self.read_ledger = self._database.read_ledger
        self.write_ledger = self._database.write_ledger

    def pages(self) -> Iterator[list[Stored]]:
        if not self._database.has_table("store"):
            return
        page = f"ORDER BY prefix, key LIMIT {_ITEMS_PER_PAGE}"
        rows = self._database.query(f"SELECT * FROM store {page}")
        while rows:
            found, now = map(_stored, rows), time.time()
            yield [
                each for each in found if not each.expires_at or each.expires_at.timestamp() > now
            ]
            rows = self._database.query(
                f"SELECT * FROM store WHERE (prefix, key) > (?, ?) {page}",
                rows[-1]["prefix"],
                rows[-1]["key"],
            )

    def has_embeddings(self) -> bool:
        return self._database.has_table("store_vectors") and bool(
            self._database.query("SELECT 1 FROM store_vectors LIMIT 1")
        )

    def put(self, page: Sequence[Stored]) -> None:
        self._store.batch(map(_putting, page))
        self._database.update(
            "UPDATE store SET created_at = ?, updated_at = ?, expires_at = ?"
            " WHERE prefix = ? AND key = ?",
            [
                (
                    *map(self._column, (item.created_at, item.updated_at, expires_at)),
                    ".".join(item.namespace),
                    item.key,
                )
                for item, _, expires_at in page
            ],
        )

    def _column(self, moment: datetime | None) -> datetime | str | None:
        """SQLite compares times as text, with those of CURRENT_TIMESTAMP."""
        if not moment or not self._database.is_sqlite:
            return moment
        return moment.astimezone(timezone.utc).replace(tzinfo=None).isoformat(" ")


def _stored(row: Row) -> Stored:
    value, expires_at = row["value"], row.get("expires_at")
    item = Item(
        namespace=tuple(row["prefix"].split(".")),
        key=row["key"],
        value=value if isinstance(value, dict) else orjson.loads(value),
        created_at=_utc(row["created_at"]),
        updated_at=_utc(row["updated_at"]),
    )
    return Stored(item, row.get("ttl_minutes") or None, expires_at and _utc(expires_at))


def _utc(moment: datetime | str) -> datetime:
    moment = datetime.fromisoformat(moment) if isinstance(moment, str) else moment
    return moment if moment.tzinfo else moment.replace(tzinfo=timezone.utc)


def _micros(moment: datetime) -> int:
    return (moment - _EPOCH) // timedelta(microseconds=1)
