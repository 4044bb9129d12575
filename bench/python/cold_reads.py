"""Reads conversations that are not in memory from Rejoin, SQLite and Postgres, in turns.

Each store gets the same recorded sessions. The node is restarted, so its cache is empty, and every
session is read only once. The kernel's page cache is warm for all three.
"""

import argparse
import sqlite3
import statistics
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import closing
from pathlib import Path

import postgres
import psycopg
from recorded import FILE_FORMAT, SPACE, Sessions, Turns, read_turns

import rejoin

TABLE = "CREATE TABLE turns(session TEXT, n INT, role TEXT, content TEXT, PRIMARY KEY(session, n))"
SELECT = "SELECT role, content FROM turns WHERE session = {} ORDER BY n"


def rows(sessions: Sessions) -> Iterator[tuple[str, int, str, str]]:
    for number in range(sessions.count):
        for index, (role, content) in enumerate(sessions.turns(number)):
            yield f"s{number}", index, role, content


def compare(readers: dict[str, Callable[[str], Turns]], sessions: Sessions) -> None:
    seconds: dict[str, list[float]] = {name: [] for name in readers}
    for number in sessions.sample():
        for name, read in readers.items():
            begin = time.perf_counter()
            turns = read(f"s{number}")
            seconds[name].append(time.perf_counter() - begin)
            if turns != sessions.turns(number):
                raise SystemExit(f"{name} returned other turns for session {number}")
    own = statistics.median(seconds["Rejoin"])
    for name, times in seconds.items():
        median = statistics.median(times)
        print(
            f"{name:10} median {median * 1e6:6.0f} µs; Rejoin takes {own / median:.1f} times that"
        )


def main() -> None:
    parser = argparse.ArgumentParser(prog="scripts/bench cold", description=__doc__)
    parser.add_argument("recording", type=Path, help=FILE_FORMAT)
    parser.add_argument("--sessions", type=int, default=20_000)
    arguments = parser.parse_args()
    sessions = Sessions(arguments.recording, arguments.sessions)
    with (
        tempfile.TemporaryDirectory() as folder,
        closing(sqlite3.connect(Path(folder) / "turns.db")) as lite,
        postgres.server() as url,
        psycopg.connect(url, autocommit=True) as server,
    ):
        with lite:
            lite.execute(TABLE)
            lite.executemany("INSERT INTO turns VALUES(?, ?, ?, ?)", rows(sessions))
        server.execute(TABLE)
        with server.cursor().copy("COPY turns FROM STDIN") as copy:
            for row in rows(sessions):
                copy.write_row(row)
        server.execute("VACUUM ANALYZE")
        with rejoin.open(Path(folder) / "node", memory_max="256MB") as node:
            node.space(SPACE)
            sessions.write_to(node)

        with rejoin.open(Path(folder) / "node") as node:
            readers: dict[str, Callable[[str], Turns]] = {
                "Rejoin": lambda name: read_turns(node, name),
                "SQLite": lambda name: lite.execute(SELECT.format("?"), (name,)).fetchall(),
                "Postgres": lambda name: server.execute(SELECT.format("%s"), (name,)).fetchall(),
            }
            compare(readers, sessions)


if __name__ == "__main__":
    main()
