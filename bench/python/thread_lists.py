"""Lists 20 LangGraph threads on two nodes of different sizes, in turns, over the admin socket.

Each thread has one checkpoint with one message, and each user has 50 threads. A round lists the
threads of a random user twice. The larger space exceeds the node's cache, so there the first
listing may read from the store. The benchmark fails if the second takes more than twice as long.
"""

import argparse
import random
import statistics
import tempfile
import time
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path
from typing import Any

from langgraph.checkpoint.base import empty_checkpoint

import rejoin
from rejoin._link.transport import run_steps
from rejoin.langgraph import RejoinSaver
from rejoin.langgraph._threads.catalog import _INDEXES

PAGE = 20
THREADS_PER_USER = 50
THREADS_PER_COMMIT = 200
ROUNDS = 300


class Threads:
    """Thread n belongs to user n modulo the number of users, and is newer than thread n - 1."""

    def __init__(self, space: rejoin.Space, count: int) -> None:
        self.count = count
        self.users = count // THREADS_PER_USER
        self.saver = RejoinSaver(space)
        self._fill(space)

    def _fill(self, space: rejoin.Space) -> None:
        """Collects the saver's own writes for new threads, and sends many in one commit."""
        operations: list[dict[str, Any]] = []

        def collect(request: dict[str, Any]) -> dict[str, Any]:
            operations.extend(request.get("ops", ()))
            return {"results": [None] * len(request.get("paths", ()))}

        writer: Any = RejoinSaver(space)
        writer._run = lambda steps: run_steps(steps, collect)
        for number in range(self.count):
            checkpoint = empty_checkpoint()
            checkpoint["channel_values"] = {"messages": [f"message {number} " * 8]}
            metadata = {"user_id": f"user {number % self.users}", "title": f"Chat {number}"}
            writer.put({"configurable": {"thread_id": str(number)}}, checkpoint, metadata, {})
            if (number + 1) % THREADS_PER_COMMIT == 0 or number + 1 == self.count:
                space.call("apply", ops=operations, wait={"durable": True}, timeout_ms=600_000)
                operations.clear()

    def newest(self, _: int) -> None:
        page = self.saver.list_threads(limit=PAGE)
        expect([each.thread_id for each in page.threads], self.count - 1, 1)

    def of_user(self, user: int) -> None:
        page = self.saver.list_threads({"user_id": f"user {user}"}, limit=PAGE)
        expect([each.thread_id for each in page.threads], self._last_of(user), self.users)

    def two_pages(self, user: int) -> None:
        wanted = {"user_id": f"user {user}"}
        cursor = self.saver.list_threads(wanted, limit=PAGE).next
        page = self.saver.list_threads(wanted, limit=PAGE, cursor=cursor)
        first = self._last_of(user) - PAGE * self.users
        expect([each.thread_id for each in page.threads], first, self.users)

    def checkpoints(self, user: int) -> None:
        found = self.saver.list(None, filter={"user_id": f"user {user}"}, limit=PAGE)
        ids = [each.config["configurable"]["thread_id"] for each in found]
        expect(ids, self._last_of(user), self.users)

    def _last_of(self, user: int) -> int:
        return range(user, self.count, self.users)[-1]


def expect(ids: list[str], first: int, step: int) -> None:
    if ids != [str(first - step * index) for index in range(PAGE)]:
        raise SystemExit(f"wrong listing: {ids}")


def build_indexes(space: rejoin.Space) -> None:
    """Creates the saver's indexes, and waits for them. A listing would scan meanwhile."""
    for part, definition in _INDEXES.items():
        index = f"langgraph_{part}"
        space.call("create_index", index=index, definition=definition)
        space.call("search", index=index, limit=1, timeout_ms=3_600_000)


def measure(listing: Callable[[Threads, int], None], sizes: list[Threads]) -> list[list[float]]:
    """The medians in milliseconds, by attempt and then by size."""
    seconds: list[list[list[float]]] = [[[] for _ in sizes] for _ in range(2)]
    for _ in range(ROUNDS):
        for index, threads in enumerate(sizes):
            user = random.randrange(threads.users)
            for attempt in seconds:
                began = time.perf_counter()
                listing(threads, user)
                attempt[index].append(time.perf_counter() - began)
    return [[statistics.median(times) * 1000 for times in attempt] for attempt in seconds]


def main() -> None:
    parser = argparse.ArgumentParser(prog="scripts/bench threads", description=__doc__)
    parser.add_argument("--threads", type=int, default=100_000, help="on the larger node")
    counts = 1000, parser.parse_args().threads
    random.seed(1)
    listings: dict[str, Callable[[Threads, int], None]] = {
        "list_threads()": Threads.newest,
        "list_threads(user)": Threads.of_user,
        "list_threads(user), two pages": Threads.two_pages,
        "list(None, filter=user)": Threads.checkpoints,
    }
    with tempfile.TemporaryDirectory() as folder, ExitStack() as nodes:
        sizes = []
        for index, count in enumerate(counts):
            space = nodes.enter_context(rejoin.open(Path(folder, str(index)))).space("threads")
            sizes.append(Threads(space, count))
            began = time.perf_counter()
            build_indexes(space)
            print(f"{count} threads: the indexes took {time.perf_counter() - began:.1f} s to build")
        ratios = []
        for name, listing in listings.items():
            first, second = measure(listing, sizes)
            for attempt, (small, large) in ("first", first), ("second", second):
                print(f"{name:30} {attempt:7}{small:6.2f} ms {large:6.2f} ms ({large / small:.2f})")
            ratios.append(second[1] / second[0])
    if max(ratios) > 2:
        raise SystemExit("a listing takes more than twice as long on the larger node")


if __name__ == "__main__":
    main()
