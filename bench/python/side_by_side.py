"""LangGraph's savers beside Rejoin's, and the client beside a bare socket.

The contenders take turns, so that the machine's load meets all alike. Times are medians.
"""

import argparse
import asyncio
import hashlib
import json
import operator
import random
import signal
import socket
import statistics
import tempfile
import time
from base64 import b64encode
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from typing import Annotated, Any, TypedDict

import postgres
from langchain_core.messages import AIMessage, HumanMessage
from langgraph.checkpoint.base.id import uuid6
from langgraph.checkpoint.postgres import PostgresSaver
from langgraph.checkpoint.postgres.aio import AsyncPostgresSaver
from langgraph.checkpoint.sqlite import SqliteSaver
from langgraph.checkpoint.sqlite.aio import AsyncSqliteSaver
from langgraph.graph import START, MessagesState, StateGraph

import rejoin
from rejoin.langgraph import RejoinSaver

NODES = 10
TURNS = 100
THREADS = 10_000

chance = random.Random(1)


class Count(TypedDict):
    count: Annotated[int, operator.add]


def counting(saver: Any) -> Any:
    nodes = [(f"node{number}", lambda _: {"count": 1}) for number in range(NODES)]
    return StateGraph(Count).add_sequence(nodes).add_edge(START, "node0").compile(saver)


def text(characters: int) -> str:
    return b64encode(chance.randbytes(characters)).decode()[:characters]


def chatting(saver: Any, characters: int) -> Any:
    graph = StateGraph(MessagesState)
    graph.add_node("model", lambda _: {"messages": [AIMessage(text(characters))]})
    return graph.add_edge(START, "model").compile(saver)


def thread(name: object) -> Any:
    return {"configurable": {"thread_id": str(name)}}


@contextmanager
def savers() -> Iterator[tuple[list[Any], Path, str]]:
    """Rejoin's, SQLite's and Postgres's, empty; the folder of two, the URL of the third."""
    with (
        tempfile.TemporaryDirectory() as folder,
        rejoin.open(Path(folder, "node")) as node,
        SqliteSaver.from_conn_string(f"{folder}/sqlite.db") as sqlite,
        postgres.server() as url,
        PostgresSaver.from_conn_string(url) as server,
    ):
        server.setup()
        sqlite.setup()
        assert sqlite.conn.execute("PRAGMA synchronous").fetchone() == (2,), "SQLite is not durable"
        yield [RejoinSaver(node.space("threads")), sqlite, server], Path(folder), url


def race(work: Callable[[Any, int], None], contenders: list[Any], rounds: int) -> list[float]:
    """Milliseconds."""
    times: list[list[float]] = [[] for _ in contenders]
    for number in range(rounds):
        for at in chance.sample(range(len(contenders)), len(contenders)):
            began = time.perf_counter()
            work(contenders[at], number)
            times[at].append(time.perf_counter() - began)
    return [statistics.median(each) * 1000 for each in times]


def show(what: str, unit: str, figures: list[float]) -> None:
    ours, sqlite, server = figures
    print(
        f"{what:42} Rejoin {ours:7.2f} {unit}   SQLite {sqlite:7.2f} ({ours / sqlite:.2f})"
        f"   Postgres {server:7.2f} ({ours / server:.2f})",
        flush=True,
    )


def steps() -> None:
    def run(graph: Any, number: int, durability: str) -> None:
        state = graph.invoke({"count": 0}, thread(durability), durability=durability)
        assert state["count"] == NODES * (number + 1)

    with savers() as (three, _, _):
        for durability in "sync", "async":
            times = race(partial(run, durability=durability), list(map(counting, three)), 60)
            show(f"step of a counter, durability={durability}", "ms", [t / NODES for t in times])


def awaited_steps() -> None:
    def run(graph: Any, number: int) -> None:
        state = loop.run(graph.ainvoke({"count": 0}, thread(1), durability="sync"))
        assert state["count"] == NODES * (number + 1)

    with savers() as (three, folder, url), asyncio.Runner() as loop:
        opened = (
            AsyncSqliteSaver.from_conn_string(f"{folder}/sqlite.db"),
            AsyncPostgresSaver.from_conn_string(url),
        )
        three[1:] = (loop.run(each.__aenter__()) for each in opened)
        times = race(run, list(map(counting, three)), 60)
        show("step of a counter, ainvoke, sync", "ms", [t / NODES for t in times])
        for each in opened:
            loop.run(each.__aexit__(None, None, None))


def turns() -> None:
    def turn(graph: Any, number: int) -> None:
        state = graph.invoke({"messages": [HumanMessage(text(1000))]}, thread(1), durability="sync")
        assert len(state["messages"]) == 2 * (number + 1)

    with savers() as (three, folder, _):
        graphs = [chatting(saver, 1000) for saver in three]
        show(f"turn of 2 kB, of {TURNS} in a thread", "ms", race(turn, graphs, TURNS))
        three[1].conn.execute("PRAGMA wal_checkpoint(TRUNCATE)")
        tables = "SELECT sum(pg_total_relation_size(relid)) AS n FROM pg_stat_user_tables"
        sizes = [
            sum(file.stat().st_size for file in (folder / "node").rglob("*")),
            (folder / "sqlite.db").stat().st_size,
            int(three[2].conn.execute(tables).fetchone()["n"]),
        ]
        show("that thread on disk", "MB", [size / 1e6 for size in sizes])


def http() -> None:
    """Rejoin over loopback HTTP and Postgres over loopback TCP."""

    def step(graph: Any, number: int, durability: str) -> None:
        state = graph.invoke({"count": 0}, thread(durability), durability=durability)
        assert state["count"] == NODES * (number + 1)

    def awaited_step(graph: Any, number: int) -> None:
        state = loop.run(graph.ainvoke({"count": 0}, thread("awaited"), durability="sync"))
        assert state["count"] == NODES * (number + 1)

    def turn(graph: Any, number: int) -> None:
        state = graph.invoke({"messages": [HumanMessage(text(1000))]}, thread(1), durability="sync")
        assert len(state["messages"]) == 2 * (number + 1)

    def compare(what: str, times: list[float], steps: int = 1) -> None:
        ours, server = (each / steps for each in times)
        print(f"{what:42} Rejoin {ours:7.2f} ms   Postgres {server:7.2f} ({ours / server:.2f})")

    token = text(40)
    digest = hashlib.sha256(token.encode()).hexdigest()
    rule = {"name": "bench", "token_hash": f"sha256:{digest}", "spaces": ["*"], "may": "operate"}
    with (
        tempfile.TemporaryDirectory() as folder,
        rejoin.open(folder, http={"listen": "127.0.0.1:0"}, access=[rule]) as local,
        rejoin.connect(local.status()["http"], token=token) as node,
        postgres.server(over_tcp=True) as url,
        PostgresSaver.from_conn_string(url) as server,
        asyncio.Runner() as loop,
    ):
        server.setup()
        both: list[Any] = [RejoinSaver(node.space("threads")), server]
        for durability in "sync", "async":
            times = race(partial(step, durability=durability), list(map(counting, both)), 60)
            compare(f"HTTP step, durability={durability}", times, NODES)
        compare("HTTP turn of 2 kB", race(turn, [chatting(saver, 1000) for saver in both], TURNS))
        opened = AsyncPostgresSaver.from_conn_string(url)
        both[1] = loop.run(opened.__aenter__())
        compare(
            "HTTP step, ainvoke, sync", race(awaited_step, list(map(counting, both)), 60), NODES
        )
        loop.run(opened.__aexit__(None, None, None))


def listing() -> None:
    def ids(saver: Any, _: int) -> None:
        if isinstance(saver, RejoinSaver):
            found = saver.threads()
        else:  # they have no call for it
            query = "SELECT DISTINCT thread_id FROM checkpoints ORDER BY thread_id"
            found = saver.conn.execute(query).fetchall()
        assert len(found) == THREADS

    def checkpoints(saver: Any, _: int) -> None:
        states = (saved.checkpoint["channel_values"] for saved in saver.list(None))
        assert sum(len(state["messages"]) for state in states) == 2 * THREADS

    with savers() as (three, _, _):
        for saver in three:  # the checkpoint of one turn is the model of the others
            chatting(saver, 100).invoke({"messages": [text(100)]}, thread(0), durability="exit")
            _, model, metadata, *_ = saver.get_tuple(thread(0))
            for number in range(1, THREADS):
                for message in model["channel_values"]["messages"]:
                    message.content = text(100)
                config = {"configurable": {"thread_id": str(number), "checkpoint_ns": ""}}
                checkpoint = {**model, "id": str(uuid6())}
                saver.put(config, checkpoint, metadata, model["channel_versions"])
        three[2].conn.execute("VACUUM ANALYZE")
        show(f"ids of {THREADS} threads", "ms", race(ids, three, 21))
        show(f"list(None): {THREADS} threads of 2 messages", "ms", race(checkpoints, three, 9))


def client() -> None:
    calls, rounds = 50, 200
    with (
        tempfile.TemporaryDirectory() as folder,
        rejoin.open(folder) as node,
        socket.socket(socket.AF_UNIX) as bare,
        asyncio.Runner() as loop,
    ):
        space = node.space("s", wait="applied")
        awaited = space.aio
        bare.connect(f"{folder}/admin.sock")

        def compare(what: str, request: dict[str, Any], call: Callable[[Any], Any]) -> None:
            line = json.dumps({"space": "s", **request}).encode() + b"\n"
            lines = iter(
                [line.replace(b'"NUMBER"', b"%d" % (n + 1)) for n in range(calls * rounds)]
            )

            def on_socket() -> None:
                for _ in range(calls):
                    bare.send(next(lines))
                    assert b'"ok":true' in bare.recv(4096)

            def in_sync() -> None:
                for _ in range(calls):
                    call(space)

            async def in_async() -> None:
                for _ in range(calls):
                    await call(awaited)

            ways = [on_socket, in_sync, lambda: loop.run(in_async())]
            own, sync, aio = (t * 1000 / calls for t in race(lambda way, _: way(), ways, rounds))
            print(
                f"{what:42} socket {own:7.0f} µs"
                f"   client {sync - own:+.0f}   async {aio - own:+.0f}"
            )

        path = "/s1/counter:calls"
        ops = [{"op": "add", "path": path}]
        adding = {"command": "apply", "ops": ops, "wait": {"durable": False}}
        once = {**adding, "once": {"client": "bare-socket-", "number": "NUMBER"}}
        for what, request in ("a write", once), ("a write, the socket's without `once`", adding):
            compare(what, request, lambda s: s["s1"].counter("calls").add(1))
        assert space["s1"].counter("calls").value() == 6 * calls * rounds
        reading = {"command": "read", "paths": [path]}
        compare("a read", reading, lambda s: s["s1"].counter("calls").value())


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that the servers are stopped
    parts = {part.__name__: part for part in (steps, awaited_steps, turns, http, listing, client)}
    parser = argparse.ArgumentParser(prog="scripts/bench python", description=__doc__)
    parser.add_argument("--only", action="append", choices=parts)
    for name in parser.parse_args().only or parts:
        parts[name]()
