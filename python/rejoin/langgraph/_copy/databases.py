"""The places that data is copied between, each with a ledger of what it has received.

A later copy uses the ledger to tell what was deleted from what is new. The ledger is in the target,
and contains only digests, so it keeps no name or text of an erased thread.
"""

from __future__ import annotations

import json
import sqlite3
from collections.abc import Mapping, Sequence
from hashlib import sha256
from typing import Any

import rejoin
from rejoin import Steps
from rejoin.langgraph._requests import Requests, assign, small_batches

Row = dict[str, Any]

_LEDGER_TABLE = "rejoin_copied"


def digest(*parts: object) -> str:
    return sha256(json.dumps(parts, sort_keys=True).encode()).hexdigest()[:20]


def read_ledger(requests: Requests, names: Sequence[str]) -> Steps[list[str | None]]:
    return requests.read_many([f"/copied/register:{name}" for name in names])


def write_ledger(requests: Requests, entries: Mapping[str, str]) -> Steps[None]:
    """Also makes the earlier writes as durable as the space's `wait` specifies."""
    operations = (assign(f"/copied/register:{name}", text) for name, text in entries.items())
    for batch in small_batches(operations):
        yield from requests.apply(batch)


class Database:
    """The connection of one of LangGraph's savers or stores. `kind` is "Saver" or "Store"."""

    def __init__(self, owner: Any, kind: str) -> None:
        classes = {each.__name__ for each in type(owner).__mro__}
        if classes.isdisjoint({f"Sqlite{kind}", f"Postgres{kind}"}):
            raise rejoin.WrongType(
                f"expected a Rejoin{kind}, Sqlite{kind} or Postgres{kind},"
                f" got a {type(owner).__name__}"
            )
        self._owner = owner
        self.is_sqlite = isinstance(owner.conn, sqlite3.Connection)

    def query(self, statement: str, *parameters: object) -> list[Row]:
        if self.is_sqlite:
            with self._owner.lock, self._owner.conn as connection:
                cursor = connection.execute(statement, parameters)
                names = [column[0] for column in cursor.description or ()]
                return [dict(zip(names, row, strict=True)) for row in cursor]
        with self._owner._cursor() as cursor:
            cursor.execute(statement.replace("?", "%s"), parameters)
            return list(cursor) if cursor.description else []

    def update(self, statement: str, rows: Sequence[Sequence[object]]) -> None:
        if self.is_sqlite:
            with self._owner.lock, self._owner.conn as connection:
                if not connection.in_transaction:
                    connection.execute("BEGIN")
                connection.executemany(statement, rows)
        else:
            with self._owner._cursor(pipeline=True) as cursor:
                cursor.executemany(statement.replace("?", "%s"), rows)

    def has_table(self, name: str) -> bool:
        if self.is_sqlite:
            return bool(self.query("SELECT 1 FROM sqlite_master WHERE name = ?", name))
        return bool(self.query("SELECT 1 WHERE to_regclass(?) IS NOT NULL", name))

    def set_up(self) -> None:
        self._owner.setup()
        columns = "name TEXT PRIMARY KEY, entry TEXT NOT NULL"
        self.query(f"CREATE TABLE IF NOT EXISTS {_LEDGER_TABLE} ({columns})")

    def read_ledger(self, names: Sequence[str]) -> list[str | None]:
        marks = ", ".join("?" * len(names))
        rows = self.query(f"SELECT * FROM {_LEDGER_TABLE} WHERE name IN ({marks})", *names)
        entries = {row["name"]: row["entry"] for row in rows}
        return [entries.get(name) for name in names]

    def write_ledger(self, entries: Mapping[str, str]) -> None:
        self.update(
            f"INSERT INTO {_LEDGER_TABLE} VALUES (?, ?)"
            " ON CONFLICT (name) DO UPDATE SET entry = excluded.entry",
            list(entries.items()),
        )
