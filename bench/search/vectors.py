"""Recall and latency on 100,000 embeddings of distinct texts, beside pgvector's HNSW index."""

import struct
import time
from collections.abc import Callable
from functools import partial

import corpus
import numpy as np
import psycopg
from psycopg.adapt import Dumper
from side_by_side import fresh_space, median_ms, postgres

import rejoin

ITEMS = 100_000
QUERIES = 500  # further texts, which are not among the items
BREADTHS = [20, 30, 40, 60, 80, 100, 150, 200, 300, 400]


class VectorDumper(Dumper):
    format = psycopg.pq.Format.BINARY

    def dump(self, obj: np.ndarray) -> bytes:
        return struct.pack(">HH", len(obj), 0) + obj.astype(">f4").tobytes()


def fill_rejoin(space: rejoin.Space, vectors: np.ndarray) -> Callable[[int, np.ndarray], list[int]]:
    index = space.index("texts")
    index.create("/texts/*", vector="/", dimensions=384)
    began = time.perf_counter()
    for first in range(0, ITEMS, 1000):
        with space.transaction() as batch:
            for number in range(first, first + 1000):
                batch["texts"][str(number)] = vectors[number].tobytes()
    index.search(vector=vectors[0].tobytes(), timeout=600)
    print(f"Rejoin: stored and searchable after {time.perf_counter() - began:.0f} s")
    while index.status()["graph_vectors"] < ITEMS:
        time.sleep(3)
    print(f"Rejoin: graph complete after {time.perf_counter() - began:.0f} s", flush=True)

    def nearest(breadth: int, query: np.ndarray) -> list[int]:
        hits = index.search(vector=query.tobytes(), candidates=breadth, select=None)
        return [int(hit.path.rpartition("/")[2]) for hit in hits]

    return nearest


def fill_postgres(server: psycopg.Connection, vectors: np.ndarray) -> None:
    server.execute("CREATE EXTENSION vector; CREATE TABLE texts(id int, embedding vector(384))")
    VectorDumper.oid = psycopg.types.TypeInfo.fetch(server, "vector").oid
    server.adapters.register_dumper(np.ndarray, VectorDumper)
    began = time.perf_counter()
    with server.cursor().copy("COPY texts FROM STDIN (FORMAT BINARY)") as copy:
        copy.set_types(["int4", VectorDumper.oid])
        for row in enumerate(vectors):
            copy.write_row(row)
    server.execute("CREATE INDEX ON texts USING hnsw (embedding vector_ip_ops)")
    server.execute("VACUUM ANALYZE")
    print(f"pgvector: index complete after {time.perf_counter() - began:.0f} s", flush=True)


def main() -> None:
    count = ITEMS + QUERIES
    all_vectors = corpus.embeddings(f"texts-{count}", lambda: corpus.distinct_texts(count))
    vectors, queries = all_vectors[:ITEMS], all_vectors[ITEMS:]
    truth = [set(np.argpartition(-row, 10)[:10]) for row in queries @ vectors.T]

    def recall(nearest: Callable[[np.ndarray], list[int]]) -> float:
        pairs = zip(truth, queries, strict=True)
        return float(np.mean([len(best & set(nearest(query))) / 10 for best, query in pairs]))

    with fresh_space() as space, postgres() as url, psycopg.connect(url, autocommit=True) as server:
        of_rejoin = fill_rejoin(space, vectors)
        fill_postgres(server, vectors)

        def of_postgres(query: np.ndarray) -> list[int]:
            sql = "SELECT id FROM texts ORDER BY embedding <#> %b LIMIT 10"
            return [row[0] for row in server.execute(sql, [query], prepare=True)]

        def tune_postgres(breadth: int) -> Callable[[np.ndarray], list[int]]:
            server.execute(f"SET hnsw.ef_search = {breadth}")
            return of_postgres

        tuned = {}
        systems = {"Rejoin": lambda breadth: partial(of_rejoin, breadth), "pgvector": tune_postgres}
        for name, with_breadth in systems.items():
            breadth = next(one for one in BREADTHS if recall(with_breadth(one)) >= 0.95)
            tuned[f"{name}, breadth {breadth}"] = with_breadth(breadth)
        tuned["Rejoin, by default"] = partial(of_rejoin, 100)
        calls = {name: lambda n, call=call: call(queries[n]) for name, call in tuned.items()}
        for name, ms in median_ms(calls, QUERIES).items():
            print(f"{name:24} recall@10 {recall(tuned[name]):.3f}  {ms:.2f} ms")


if __name__ == "__main__":
    main()
