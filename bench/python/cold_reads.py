"""Reads conversations that are not in memory from Rejoin, SQLite and Postgres, in turns.

Each store gets the same recorded sessions. The node is restarted, so its cache is empty, and every
session is read only once. The kernel's page cache is warm for all three.
"""

import argparse
import gzip
import json
import random
import sqlite3
import statistics
import string
import tempfile
import time
from collections.abc import Callable, Iterator
from contextlib import closing
from pathlib import Path

import postgres
import psycopg

import rejoin

READS = 2000
TABLE = "CREATE TABLE turns(session TEXT, n INT, role TEXT, content TEXT, PRIMARY KEY(session, n))"
SELECT = "SELECT role, content FROM turns WHERE session = {} ORDER BY n"
LETTERS = string.ascii_lowercase + string.digits

Turns = list[tuple[str, str]]  # role and content


class Sessions:
    """Repeats the recordings, each time with the alphabet permuted so that copies do not match."""

    def __init__(self, recording: Path, count: int) -> None:
        self.count = count
        with gzip.open(recording, "rt") as lines:
            self.recorded = [
                [
                    ("user" if turn["role"] == "user" else "assistant", turn["content"])
                    for turn in json.loads(line)["turns"]
                    if turn["role"] != "system" and turn.get("content")
                ]
                for line in lines
            ]

    def turns(self, number: int) -> Turns:
        table = str.maketrans(LETTERS, "".join(random.Random(number).sample(LETTERS, len(LETTERS))))
        recorded = self.recorded[number % len(self.recorded)]
        return [(role, content.translate(table)) for role, content in recorded]

    def rows(self) -> Iterator[tuple[str, int, str, str]]:
        for number in range(self.count):
            for index, (role, content) in enumerate(self.turns(number)):
                yield f"s{number}", index, role, content


def fill_node(directory: Path, sessions: Sessions) -> None:
    with rejoin.open(directory, memory_max="256MB") as node:
        node.space("s")
        for number in range(sessions.count):
            ops = [
                {"op": "turn", "session": f"s{number}", "turn": {"role": role, "content": content}}
                for role, content in sessions.turns(number)
            ]
            wait = {"durable": True} if number % 100 == 99 else None
            node.call("apply", space="s", ops=ops, wait=wait)


def compare(readers: dict[str, Callable[[str], Turns]], sessions: Sessions) -> None:
    seconds: dict[str, list[float]] = {name: [] for name in readers}
    for number in random.Random(1).sample(range(sessions.count), min(READS, sessions.count)):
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
    parser.add_argument("recording", type=Path, help="gzipped JSON lines, each with `turns`")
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
            lite.executemany("INSERT INTO turns VALUES(?, ?, ?, ?)", sessions.rows())
        server.execute(TABLE)
        with server.cursor().copy("COPY turns FROM STDIN") as copy:
            for row in sessions.rows():
                copy.write_row(row)
        server.execute("VACUUM ANALYZE")
        fill_node(Path(folder) / "node", sessions)

        with rejoin.open(Path(folder) / "node") as node:

            def read_node(session: str) -> Turns:
                query = {"path": f"/sessions/{session}", "as": "turns"}
                (found,) = node.call("read", space="s", paths=[query])["results"]
                return [(turn["role"], turn["content"]) for turn in found["value"]]

            readers: dict[str, Callable[[str], Turns]] = {
                "Rejoin": read_node,
                "SQLite": lambda name: lite.execute(SELECT.format("?"), (name,)).fetchall(),
                "Postgres": lambda name: server.execute(SELECT.format("%s"), (name,)).fetchall(),
            }
            compare(readers, sessions)


if __name__ == "__main__":
    main()
