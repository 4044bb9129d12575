"""Write throughput with and without a text index. The time includes the index catching up."""

import gzip
import json
import os
import socket
import statistics
import threading
import time
from collections.abc import Callable
from pathlib import Path

from corpus import DATA
from side_by_side import fresh_space

import rejoin

RUNS = 3


def requests(copies: int, durable: bool) -> list[bytes]:
    with gzip.open(DATA / "agent-trajectories/tau-airline-gpt4o.jsonl.gz") as file:
        sessions = [json.loads(line)["turns"] for line in file]
    lines = []
    for number, turns in enumerate(sessions * copies):
        for turn in turns:
            if turn["role"] == "system" or not turn.get("content"):
                continue
            record = {"role": turn["role"], "content": turn["content"]}
            ops = [{"op": "turn", "session": f"s{number}", "turn": record}]
            request = {"command": "apply", "space": "bench", "ops": ops}
            lines.append(request | {"wait": {"durable": durable}})
    return [json.dumps(line).encode() + b"\n" for line in lines]


def one_at_a_time(connection: socket.socket, lines: list[bytes]) -> None:
    with connection.makefile("rb") as responses:
        for line in lines:
            connection.sendall(line)
            assert json.loads(responses.readline())["ok"]


def pipelined(connection: socket.socket, lines: list[bytes]) -> None:
    sender = threading.Thread(target=connection.sendall, args=[b"".join(lines)])
    sender.start()
    with connection.makefile("rb") as responses:
        assert all(b'"ok":true' in responses.readline() for _ in lines)
    sender.join()


def cpu_seconds(pid: int) -> float:
    fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def run(send: Callable[..., None], lines: list[bytes], is_indexed: bool) -> tuple[float, ...]:
    """Returns the seconds until all is durable, until all is indexed, and of the node's CPU."""
    space: rejoin.Space
    with fresh_space() as space, socket.socket(socket.AF_UNIX) as connection:
        index = space.index("turns")
        if is_indexed:
            index.create("/sessions/*/turns/*", text="/content")
        directory = space.node.call("status")["directory"]
        pid = space.node.call("hello")["pid"]
        connection.connect(f"{directory}/admin.sock")
        time.sleep(0.5)  # the first writes after a start wait for the node's replica id
        began, used = time.perf_counter(), cpu_seconds(pid)
        send(connection, lines)
        space.call("wait_receipt", token=space.token(), wait={"durable": True})
        written = time.perf_counter() - began
        if is_indexed:
            assert index.search("reservation", limit=1, path="/sessions/s0", timeout=600)
        indexed = time.perf_counter() - began
        assert not is_indexed or index.status()["items"] == len(lines)
        return written, indexed, cpu_seconds(pid) - used


def main() -> None:
    for name, send, lines in [
        ("durable, one at a time", one_at_a_time, requests(1, durable=True)[:1000]),
        ("applied, one at a time", one_at_a_time, requests(5, durable=False)),
        ("pipelined", pipelined, requests(15, durable=False)),
    ]:
        runs = [run(send, lines, indexed) for _ in range(RUNS) for indexed in (False, True)]
        plain, _, plain_cpu = map(statistics.median, zip(*runs[0::2], strict=True))
        written, indexed, cpu = map(statistics.median, zip(*runs[1::2], strict=True))
        print(
            f"{name}: {len(lines)} turns, {len(lines) / plain:.0f}/s without an index. "
            f"With it: {1 - plain / written:.0%} fewer, {1 - plain / indexed:.0%} counting until "
            f"all are indexed. Node CPU per turn: {1e6 * plain_cpu / len(lines):.0f} and "
            f"{1e6 * cpu / len(lines):.0f} us",
            flush=True,
        )


if __name__ == "__main__":
    main()
