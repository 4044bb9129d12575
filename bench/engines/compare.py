"""Stores recorded conversations in each engine, and prints what that costs as a Markdown table.

Sessions have random ids, and 1,000 of them grow at the same time, one turn at a time. Every 8 MB of
turns are written as one durable batch, as the store applies its commit log. A new process then
reads random sessions and checks them. TMPDIR chooses the disk; it must not be a tmpfs.
"""

import argparse
import gzip
import hashlib
import json
import multiprocessing
import random
import statistics
import string
import tempfile
import time
from collections import deque
from collections.abc import Callable, Iterator
from concurrent.futures import ProcessPoolExecutor
from dataclasses import dataclass
from pathlib import Path

import zstandard
from engines import Engine, Lmdb, RocksDb, Sqlite

ACTIVE_SESSIONS = 1000
BATCH_BYTES = 8 << 20
READS = 5000
LETTERS = (string.ascii_lowercase + string.digits).encode()


@dataclass(frozen=True)
class Layout:
    name: str
    engine: Callable[[Path], Engine]
    compresses_sessions: bool  # otherwise each turn is a row


LAYOUTS = [
    Layout("SQLite, a row per turn", Sqlite, False),
    Layout("SQLite, a compressed row per session", Sqlite, True),
    Layout("LMDB, a compressed row per session", Lmdb, True),
    Layout("RocksDB, a row per turn", RocksDb, False),
]


class Sessions:
    """Repeats the recordings, each time with the alphabet permuted so that copies do not match."""

    def __init__(self, recording: Path, count: int) -> None:
        self.count = count
        with gzip.open(recording, "rt") as lines:
            self.recorded = [
                [json.dumps(t).encode() for t in json.loads(line)["turns"] if t["role"] != "system"]
                for line in lines
            ]

    def key(self, number: int) -> bytes:
        return hashlib.sha256(b"%d" % number).hexdigest()[:32].encode()

    def turns(self, number: int) -> list[bytes]:
        table = bytes.maketrans(LETTERS, bytes(random.Random(number).sample(LETTERS, len(LETTERS))))
        return [turn.translate(table) for turn in self.recorded[number % len(self.recorded)]]

    def appends(self) -> Iterator[tuple[bytes, list[bytes]]]:
        """Yields a session's key and its turns so far, once for each new turn."""
        active: deque[tuple[bytes, list[bytes], int]] = deque()
        begun = 0
        while active or begun < self.count:
            if len(active) < ACTIVE_SESSIONS and begun < self.count:
                active.append((self.key(begun), self.turns(begun), 1))
                begun += 1
            key, turns, length = active.popleft()
            yield key, turns[:length]
            if length < len(turns):
                active.append((key, turns, length + 1))


def process_figure(file: str, name: str) -> int:
    return int(Path("/proc/self", file).read_text().split(f"\n{name}:")[1].split()[0])


def load(layout: Layout, folder: Path, sessions: Sessions) -> tuple[int, int, float]:
    """Returns the bytes of content, the bytes written to disk, and the memory added in MB."""
    memory = process_figure("status", "VmRSS")
    written = process_figure("io", "write_bytes")
    engine, compressor = layout.engine(folder), zstandard.ZstdCompressor(3)
    pending: dict[bytes, list[bytes]] = {}

    def write_pending() -> None:
        encode = compressor.compress if layout.compresses_sessions else bytes
        engine.write({key: encode(b"\n".join(turns)) for key, turns in pending.items()})
        pending.clear()

    content = 0
    for key, turns in sessions.appends():
        if layout.compresses_sessions:
            pending[key] = turns
        else:
            pending[key + len(turns).to_bytes(2, "big")] = turns[-1:]
        batches = content // BATCH_BYTES
        content += len(turns[-1])
        if content // BATCH_BYTES > batches:
            write_pending()
    write_pending()
    engine.close()
    written = process_figure("io", "write_bytes") - written
    return content, written, (process_figure("status", "VmHWM") - memory) / 1000


def read(layout: Layout, folder: Path, sessions: Sessions) -> tuple[float, float]:
    """Returns the median time to read a session in µs, and the memory added in MB."""
    memory = process_figure("status", "VmRSS")
    engine, decompressor = layout.engine(folder), zstandard.ZstdDecompressor()
    times = []
    for number in random.Random(1).sample(range(sessions.count), min(READS, sessions.count)):
        key, began = sessions.key(number), time.perf_counter()
        turns = engine.scan(key, key + b"\xff")
        if layout.compresses_sessions:
            turns = decompressor.decompress(turns[0]).split(b"\n")
        times.append(time.perf_counter() - began)
        if turns != sessions.turns(number):
            raise RuntimeError(f"{layout.name}: session {number} differs from what was written")
    memory = process_figure("status", "VmRSS") - memory
    engine.close()
    return statistics.median(times) * 1e6, memory / 1000


def main() -> None:
    parser = argparse.ArgumentParser(prog="scripts/bench engines", description=__doc__)
    parser.add_argument("recording", type=Path, help='gzipped JSON lines, each with "turns"')
    parser.add_argument("--sessions", type=int, default=50_000)
    arguments = parser.parse_args()
    if not arguments.recording.is_file():
        parser.error(f"{arguments.recording} is not a file")
    sessions = Sessions(arguments.recording, arguments.sessions)
    print("| Layout | Disk | Written | Read | Memory: writing, reading |")
    print("| --- | ---: | ---: | ---: | ---: |")
    spawn = multiprocessing.get_context("spawn")
    for layout in LAYOUTS:
        with (
            tempfile.TemporaryDirectory() as name,
            ProcessPoolExecutor(1, spawn, max_tasks_per_child=1) as pool,
        ):
            folder = Path(name)
            content, written, writing = pool.submit(load, layout, folder, sessions).result()
            disk = sum(file.stat().st_blocks * 512 for file in folder.iterdir())
            micros, reading = pool.submit(read, layout, folder, sessions).result()
        print(
            f"| {layout.name} | {disk / content:.2f} | {written / content:.2f} | {micros:.0f} µs "
            f"| {writing:.0f}, {reading:.0f} MB |",
            flush=True,
        )
    print(f"\nDisk and written bytes are relative to {content / 1e6:.0f} MB of content.")


if __name__ == "__main__":
    main()
