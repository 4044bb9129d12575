"""Filtered searches of RejoinStore beside LangGraph's SQLite and Postgres stores."""

import random
import tempfile
import time
from collections.abc import Callable
from functools import partial
from typing import Any

from langgraph.store.base import BaseStore, PutOp
from langgraph.store.postgres import PostgresStore
from langgraph.store.sqlite import SqliteStore
from side_by_side import fresh_space, median_ms, postgres

from rejoin.langgraph import RejoinStore

Search = Callable[[int], tuple[tuple[str, ...], dict[str, Any]]]
SEARCHES: dict[str, Search] = {
    "one user, one kind": lambda n: (("users", f"u{n:03}"), {"kind": f"k{n % 20}"}),
    "all users, one kind": lambda n: (("users",), {"kind": f"k{n % 20}"}),
    "all users, one item": lambda n: (("users",), {"ticket": f"t{n * 601}"}),
    "all users, a range": lambda n: (("users",), {"score": {"$gte": 990 - n}}),
    "all users, two fields": lambda n: (("users",), {"kind": f"k{n % 20}", "city": f"c{n}"}),
}


def item(number: int) -> PutOp:
    draw = random.Random(number)
    value = {
        "kind": f"k{draw.randrange(20)}",
        "city": f"c{draw.randrange(50)}",
        "score": draw.randrange(100, 1000),
        "ticket": f"t{number}",
        "text": f"Prefers seat {draw.randrange(40)} on flight {draw.randrange(9999)}.",
    }
    return PutOp(("users", f"u{draw.randrange(100):03}"), str(number), value)


def found(store: BaseStore, search: Search, number: int, limit: int = 10) -> set[str]:
    namespace, wanted = search(number)
    return {one.key for one in store.search(namespace, filter=wanted, limit=limit)}


def main() -> None:
    with (
        tempfile.TemporaryDirectory() as folder,
        fresh_space() as space,
        postgres() as url,
        SqliteStore.from_conn_string(f"{folder}/store.db") as sqlite,
        PostgresStore.from_conn_string(url) as server,
    ):
        sqlite.setup()
        server.setup()
        stores = {"Rejoin": RejoinStore(space), "SQLite": sqlite, "Postgres": server}
        stores["Rejoin"].search(())
        stored = 0
        for size in (20_000, 200_000):
            for first in range(stored, size, 1000):
                puts = [item(number) for number in range(first, first + 1000)]
                for store in stores.values():
                    store.batch(puts)
            stored = size
            server.conn.execute("VACUUM ANALYZE")
            began = time.perf_counter()
            space.index("langgraph_store").search(timeout=600)
            print(f"{size} items (the index was {time.perf_counter() - began:.1f} s behind)")
            for name, search in SEARCHES.items():
                results = [found(store, search, 1, limit=size) for store in stores.values()]
                assert results[0] and results[0] == results[1] == results[2], name
                calls = {key: partial(found, store, search) for key, store in stores.items()}
                times = median_ms(calls, 21)
                print(f"  {name:22}", *(f"{key} {ms:7.2f} ms" for key, ms in times.items()))


if __name__ == "__main__":
    main()
