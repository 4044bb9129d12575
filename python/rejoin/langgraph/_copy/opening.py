"""Opens the nodes and databases that the command line names. Failures end the program."""

from __future__ import annotations

import os
import sqlite3
import sys
from collections.abc import Iterator
from contextlib import AbstractContextManager, closing, contextmanager
from pathlib import Path
from typing import Any

import ormsgpack
from langgraph.checkpoint.base import BaseCheckpointSaver
from langgraph.checkpoint.serde.base import SerializerProtocol
from langgraph.checkpoint.serde.encrypted import EncryptedSerializer
from langgraph.checkpoint.serde.jsonplus import EXT_DELTA_SNAPSHOT, JsonPlusSerializer
from langgraph.checkpoint.serde.types import _DeltaSnapshot
from langgraph.store.base import BaseStore

import rejoin
from rejoin._link.address import is_url

Opened = tuple[BaseCheckpointSaver[Any], BaseStore]


def is_postgres(place: str) -> bool:
    return place.startswith(("postgres://", "postgresql://"))


def is_node(place: str) -> bool:
    return not is_postgres(place) and (is_url(place) or Path(place).is_dir())


def open_node(place: str, *, must_exist: bool) -> rejoin.Node[rejoin.Sync]:
    if is_postgres(place) or Path(place).is_file():
        sys.exit("expected a node's directory or URL, but got a database")
    if is_url(place):
        return rejoin.connect(place)
    if must_exist and not Path(place, "badge.json").exists():
        sys.exit(f"{place}: not the directory of a node")
    return rejoin.open(place)


def open_database(
    place: str, serde: SerializerProtocol, *, read_only: bool
) -> AbstractContextManager[Opened]:
    return _postgres(place, serde) if is_postgres(place) else _sqlite(place, serde, read_only)


@contextmanager
def _sqlite(file: str, serde: SerializerProtocol, read_only: bool) -> Iterator[Opened]:
    try:
        from langgraph.checkpoint.sqlite import SqliteSaver
        from langgraph.store.sqlite import SqliteStore
    except ImportError:
        sys.exit("to use SQLite, run `pip install langgraph-checkpoint-sqlite`")
    uri = Path(file).absolute().as_uri() + ("?mode=ro" if read_only else "")
    try:
        with (
            closing(sqlite3.connect(uri, uri=True)) as of_saver,
            closing(sqlite3.connect(uri, uri=True, isolation_level=None)) as of_store,
        ):
            yield SqliteSaver(of_saver, serde=serde), SqliteStore(of_store)
    except sqlite3.Error as error:
        verb = "read" if read_only else "written"
        sys.exit(f"{file}: cannot be {verb} as a SqliteSaver database: {error}")


@contextmanager
def _postgres(url: str, serde: SerializerProtocol) -> Iterator[Opened]:
    try:
        import psycopg
        from langgraph.checkpoint.postgres import PostgresSaver
        from langgraph.store.postgres import PostgresStore
    except ImportError:
        sys.exit("to use Postgres, run `pip install langgraph-checkpoint-postgres psycopg`")
    try:
        with psycopg.connect(url, autocommit=True, row_factory=psycopg.rows.dict_row) as connection:
            yield PostgresSaver(connection, serde=serde), PostgresStore(connection)
    except psycopg.Error as error:
        sys.exit(f"the database of the Postgres saver cannot be read or written: {error}")


def opaque_serializer() -> SerializerProtocol:
    """Leaves objects as their bytes: the application's classes are neither needed nor run."""
    return _with_key(JsonPlusSerializer(__unpack_ext_hook__=_opaque))


def strict_serializer() -> SerializerProtocol:
    """Decodes messages and standard types, and the application's objects as their fields."""
    return _with_key(JsonPlusSerializer(allowed_msgpack_modules=None))


def _opaque(code: int, data: bytes) -> object:
    if code != EXT_DELTA_SNAPSHOT:  # which savers have to recognize
        return ormsgpack.Ext(code, data)
    return _DeltaSnapshot(
        ormsgpack.unpackb(data, ext_hook=_opaque, option=ormsgpack.OPT_NON_STR_KEYS)
    )


def _with_key(serde: JsonPlusSerializer) -> SerializerProtocol:
    if "LANGGRAPH_AES_KEY" in os.environ:
        return EncryptedSerializer.from_pycryptodome_aes(serde)
    return serde
