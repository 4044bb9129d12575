"""Copy the threads of a SQLite or Postgres saver into a node. The source is not modified."""

from __future__ import annotations

import argparse
import os
import sqlite3
import sys
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Any

import ormsgpack
from langgraph.checkpoint.base import BaseCheckpointSaver
from langgraph.checkpoint.serde.base import SerializerProtocol
from langgraph.checkpoint.serde.encrypted import EncryptedSerializer
from langgraph.checkpoint.serde.jsonplus import JsonPlusSerializer

import rejoin
from rejoin._link.address import is_url
from rejoin.langgraph import RejoinSaver, copy_threads

_THREADS = "SELECT DISTINCT thread_id FROM checkpoints"

_Source = Iterator[tuple[BaseCheckpointSaver[Any], list[str]]]


@contextmanager
def _sqlite(file: str, serde: SerializerProtocol) -> _Source:
    try:
        from langgraph.checkpoint.sqlite import SqliteSaver
    except ImportError:
        sys.exit("to read SQLite, run `pip install langgraph-checkpoint-sqlite`")
    try:
        uri = Path(file).absolute().as_uri() + "?mode=ro"
        with closing(sqlite3.connect(uri, uri=True)) as connection:
            threads = [row[0] for row in connection.execute(_THREADS)]
            yield SqliteSaver(connection, serde=serde), threads
    except sqlite3.Error as error:
        sys.exit(f"{file}: cannot be read as a SqliteSaver database: {error}")


@contextmanager
def _postgres(url: str, serde: SerializerProtocol) -> _Source:
    try:
        import psycopg
        from langgraph.checkpoint.postgres import PostgresSaver
    except ImportError:
        sys.exit("to read Postgres, run `pip install langgraph-checkpoint-postgres psycopg`")
    try:
        with psycopg.connect(url, autocommit=True, row_factory=psycopg.rows.dict_row) as connection:
            threads = [row["thread_id"] for row in connection.execute(_THREADS)]
            yield PostgresSaver(connection, serde=serde), threads
    except psycopg.Error as error:
        sys.exit(f"the database of the Postgres saver cannot be read: {error}")


def _serializer() -> SerializerProtocol:
    """Leaves objects as their bytes: the application's classes are neither needed nor run."""
    serde = JsonPlusSerializer(__unpack_ext_hook__=ormsgpack.Ext)
    if "LANGGRAPH_AES_KEY" in os.environ:
        return EncryptedSerializer.from_pycryptodome_aes(serde)
    return serde


def main(arguments: list[str] | None = None) -> None:
    parser = argparse.ArgumentParser(
        prog="python -m rejoin.langgraph",
        description=__doc__,
        epilog="If LANGGRAPH_AES_KEY is set, threads are decrypted and encrypted with that key.",
    )
    parser.add_argument("source", help="a SQLite file, or postgresql://...")
    parser.add_argument(
        "directory",
        help="the node's directory, where it is started if necessary, or its URL",
    )
    parser.add_argument("--space", default="threads", help="the target space (default: threads)")
    parser.add_argument(
        "--thread", action="append", help="copy only this thread; can be given several times"
    )
    given = parser.parse_args(arguments)
    read = _postgres if given.source.startswith(("postgres://", "postgresql://")) else _sqlite
    try:
        serde = _serializer()
        with read(given.source, serde) as (source, threads):
            if unknown := set(given.thread or ()) - set(threads):
                sys.exit(f"the source has no thread {min(unknown)!r}")
            threads = given.thread or threads
            reach = rejoin.connect if is_url(given.directory) else rejoin.open
            with reach(given.directory) as node:
                target = RejoinSaver(node.space(given.space), serde=serde)
                copied = copy_threads(source, target, threads)
    except rejoin.Error as error:
        sys.exit(str(error))
    except (NotImplementedError, ValueError) as error:
        sys.exit(
            f"cannot decode the checkpoints ({error}): check LANGGRAPH_AES_KEY, or call"
            " rejoin.langgraph.copy_threads with savers that use your serializer"
        )
    print(f"threads: {len(threads)}, new checkpoints: {copied}")


if __name__ == "__main__":
    main()
