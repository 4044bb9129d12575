"""Measures memory, disk, restarts and replication with very many sessions or spaces.

Each part runs two real nodes in a temporary directory, and verifies the data on the second.
REJOIN_PROGRAM names the program (default: the release build).
"""

import argparse
import tempfile
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path

from million_spaces import measure_spaces
from real_nodes import Node, build_program, put
from recorded import FILE_FORMAT, SPACE, Sessions, read_turns

import rejoin

CATCH_UP_MS = 3_600_000


def peak_memory(node: Node) -> str:
    return f"{node.memory('VmHWM') / 2**20:,.0f} MiB"


def timed_start(node: Node) -> str:
    began = time.monotonic()
    node.start()
    return f"{time.monotonic() - began:.2f} s ({node.cpu_seconds():.2f} s of CPU time)"


@contextmanager
def probing_writes(node: Node) -> Iterator[None]:
    """Makes a durable write every 10 ms during the block, and prints their latency after it."""
    finished = threading.Event()

    def probe() -> list[float]:
        millis: list[float] = []
        with rejoin.connect(node.directory) as client:
            while not millis or not finished.wait(0.01):
                began = time.monotonic()
                ops = [put("/probe", len(millis))]
                client.call("apply", space=SPACE, ops=ops, wait={"durable": True})
                millis.append(1000 * (time.monotonic() - began))
        return millis

    with ThreadPoolExecutor() as pool:
        probing = pool.submit(probe)
        try:
            yield
        finally:
            finished.set()
    latencies = probing.result()
    slow = sum(latency > 100 for latency in latencies)
    print(f"  durable writes: longest {max(latencies):.0f} ms", end="; ")
    print(f"{slow} of {len(latencies):,} over 100 ms")


def load(node: Node, sessions: Sessions) -> None:
    print(f"Loading {sessions.count:,} sessions")
    with rejoin.connect(node.directory) as client, probing_writes(node):
        content = sessions.write_to(client)
    print(f"  content: {content / 1e6:,.0f} MB; peak memory: {peak_memory(node)}")
    print(f"  CPU time per session: {1000 * node.cpu_seconds() / sessions.count:.2f} ms")
    node.kill()
    print(f"  restart after SIGKILL: {timed_start(node)}")
    node.stop()
    disk = sum(file.stat().st_size for file in node.directory.rglob("*"))
    print(f"  disk: {disk / content:.2f} times the content")
    print(f"  restart after a clean shutdown: {timed_start(node)}")


def fill(peer: Node, source: Node, sessions: Sessions) -> None:
    print("Filling a new peer")
    with rejoin.connect(source.directory) as sender, rejoin.connect(peer.directory) as receiver:
        began = time.monotonic()
        with probing_writes(source):
            peer.dial(source)
            token = sender.call("token", space=SPACE)["token"]
            receiver.call("wait_token", token=token, timeout_ms=CATCH_UP_MS)
        print(f"  time: {time.monotonic() - began:.0f} s")
        print(f"  peak memory: sender {peak_memory(source)}, receiver {peak_memory(peer)}")
        for number in sessions.sample():
            if read_turns(receiver, f"s{number}") != sessions.turns(number):
                raise SystemExit(f"the peer returned other turns for session {number}")


def measure_sessions(folder: Path, sessions: Sessions, memory_max: str) -> None:
    config = f'memory_max = "{memory_max}"\n[[spaces]]\nname = "{SPACE}"\n'
    with Node(folder, "a", config) as source:
        load(source, sessions)
        with Node(folder, "b", config) as peer:
            fill(peer, source, sessions)


def main() -> None:
    parser = argparse.ArgumentParser(prog="scripts/bench scale", description=__doc__)
    parts = parser.add_subparsers(dest="part", required=True)
    sessions = parts.add_parser("sessions", help="load recorded sessions, and fill a new peer")
    sessions.add_argument("recording", type=Path, help=FILE_FORMAT)
    sessions.add_argument("--count", type=int, default=100_000, help="(%(default)s)")
    sessions.add_argument("--memory-max", default="256MB", help="of each node (%(default)s)")
    spaces = parts.add_parser("spaces", help="open spaces of one turn each, with a peer")
    spaces.add_argument("--count", type=int, default=1_000_000, help="(%(default)s)")
    spaces.add_argument("--late-peer", action="store_true", help="start it after the last write")
    spaces.add_argument("--idle-seconds", type=float, default=300, help="(%(default)s); 0: skip")
    arguments = parser.parse_args()
    if arguments.count < 1:
        parser.error("--count must be at least 1")
    build_program()
    with tempfile.TemporaryDirectory() as folder:
        if arguments.part == "spaces":
            measure_spaces(
                Path(folder), arguments.count, arguments.late_peer, arguments.idle_seconds
            )
        else:
            recorded = Sessions(arguments.recording, arguments.count)
            measure_sessions(Path(folder), recorded, arguments.memory_max)


if __name__ == "__main__":
    main()
