"""What the client adds to a call: build/venv/bin/python python/bench_calls.py

Each call takes turns with the same request on a bare socket, encoded beforehand and its answer not
parsed. "plain" is that request without the `once` that makes the client's writes repeatable.
Writes do not wait for the disk. The node's program is REJOIN_PROGRAM, or the release build's.
"""

import asyncio
import itertools
import json
import os
import socket
import tempfile
from collections.abc import Awaitable, Callable
from pathlib import Path
from statistics import median
from time import perf_counter

import rejoin

ROUNDS = 50
CALLS_PER_ROUND = 100
TURN = {"role": "user", "content": "hello"}
ADD = {"op": "add", "path": "/s1/counter:calls", "amount": 1}
PUT = {"op": "put", "path": "/s1/user", "value": "ada"}
PUSH = {"op": "push", "path": "/s1/list:turns", "value": TURN}


def fill(t: rejoin.Transaction) -> None:
    t["s1"]["user"] = "ada"
    t["s1"].counter("calls").add(1)
    t["s1"].list("turns").append(TURN)


def transact(space: rejoin.Space) -> None:
    with space.transaction() as t:
        fill(t)


async def atransact(space: rejoin.AsyncSpace) -> None:
    async with space.transaction() as t:
        fill(t)


def read(space: rejoin.AnySpace) -> object:
    return space["s1"]["user"].value()


def add(space: rejoin.AnySpace) -> object:
    return space["s1"].counter("calls").add(1)


async def compare(
    space: rejoin.Space, name: str, request: dict, call: Callable, acall: Callable[..., Awaitable]
) -> None:
    request = request | {"space": space.name}
    numbers = itertools.count(1)

    def line_of(repeatable: bool) -> bytes:
        once = {"once": {"client": name[:12], "number": next(numbers)}} if repeatable else {}
        return json.dumps(request | once).encode() + b"\n"

    times: tuple[list[float], ...] = [], [], [], []
    aio = space.aio
    with socket.socket(socket.AF_UNIX) as bare:
        bare.connect(str(space.node.directory / "admin.sock"))
        for _ in range(ROUNDS):
            for way, seconds in enumerate(times):
                for line in [
                    line_of(way == 1 and "ops" in request) for _ in range(CALLS_PER_ROUND)
                ]:
                    begin = perf_counter()
                    if way < 2:
                        bare.send(line)
                        answer = bare.recv(4096)
                    elif way == 2:
                        call(space)
                    else:
                        await acall(aio)
                    seconds.append(perf_counter() - begin)
            assert json.loads(answer)["ok"], answer
    plain, own, sync, awaited = (median(seconds) * 1e6 for seconds in times)
    print(f"{name:24}{plain:8.0f}{own:8.0f}{sync - own:+8.0f}{awaited - own:+8.0f}")


async def main(space: rejoin.Space) -> None:
    space["s1"]["user"] = "ada"
    print(f"{'median, µs':24}{'plain':>8}{'bare':>8}{'sync':>8}{'async':>8}")
    await compare(space, "read a value", {"command": "read", "paths": ["/s1/user"]}, read, read)
    await compare(space, "add to a counter", {"command": "apply", "ops": [ADD]}, add, add)
    three = {"command": "apply", "ops": [PUT, ADD, PUSH]}
    await compare(space, "transaction of 3 writes", three, transact, atransact)
    assert space["s1"].get("calls") == 2 * 4 * ROUNDS * CALLS_PER_ROUND


if __name__ == "__main__":
    release = Path(__file__).resolve().parents[1] / "build/release/bin/rejoin"
    os.environ.setdefault("REJOIN_PROGRAM", str(release))
    with tempfile.TemporaryDirectory() as directory, rejoin.open(directory) as node:
        asyncio.run(main(node.space("bench", wait="applied")))
