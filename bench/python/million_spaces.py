"""Measures two nodes that share very many spaces, nearly all of them dormant."""

import json
import random
import socket
import statistics
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any

from real_nodes import Node, put, wait_until

FEW = 10
SPACES_PER_REQUEST_BATCH = 200
SAMPLES = 1000
QUIET_BYTES_PER_SECOND = 1000


def name_of(number: int) -> str:
    return f"tenant-{number}"


def greeting(number: int) -> str:
    return f"hello from {number}"


def free_endpoint() -> str:
    with socket.create_server(("127.0.0.1", 0)) as listener:
        return f"tcp://127.0.0.1:{listener.getsockname()[1]}"


def cpu_seconds(node: Node) -> float:
    """Of the threads that are running, to the nanosecond."""
    tasks = Path(f"/proc/{node.pid}/task").glob("*/schedstat")
    return sum(int(task.read_text().split()[0]) for task in tasks) / 1e9


def traffic(node: Node) -> int:
    counters = node.ask("traffic")
    return counters["bytes_sent"] + counters["bytes_received"]


def wait_for_quiet(node: Node) -> None:
    before = -QUIET_BYTES_PER_SECOND * 1000
    while (now := traffic(node)) - before > 5 * QUIET_BYTES_PER_SECOND:
        before = now
        time.sleep(5)


def all_spaces(node: Node) -> Iterator[dict[str, Any]]:
    after: str | None = ""
    while after is not None:
        page = node.ask("status", after=after)
        yield from page["spaces"]
        after = page["next"]


class Pair:
    def __init__(self, folder: Path, count: int) -> None:
        folder.mkdir()
        self.count = count
        here, there = free_endpoint(), free_endpoint()
        carry = '[[carry]]\nspaces = "tenant-*"\n'
        quiet = 'log_level = "warn"\n'
        self.a = Node(folder, "a", f'{quiet}listen = "{here}"\n[peers]\nb = "{there}"\n')
        self.b = Node(folder, "b", f'{quiet}listen = "{there}"\n[peers]\na = "{here}"\n{carry}')
        self.nodes = self.a, self.b

    def create(self) -> None:
        with socket.socket(socket.AF_UNIX) as door:
            door.connect(str(self.a.socket))
            answers = door.makefile("rb")
            for first in range(0, self.count, SPACES_PER_REQUEST_BATCH):
                requests = []
                for number in range(first, min(self.count, first + SPACES_PER_REQUEST_BATCH)):
                    turn = {"role": "user", "content": greeting(number)}
                    ops = [{"op": "turn", "session": "s", "turn": turn}]
                    space = {"space": name_of(number)}
                    requests.append({"command": "open", **space})
                    requests.append({"command": "apply", "ops": ops, **space})
                door.sendall("".join(json.dumps(one) + "\n" for one in requests).encode())
                for _ in requests:
                    if not (answer := json.loads(answers.readline()))["ok"]:
                        raise SystemExit(answer["error"]["message"])

    def verify(self) -> None:
        """Compares the hashes of all spaces, which wakes none."""
        written = 0
        for ours, theirs in zip(all_spaces(self.a), all_spaces(self.b), strict=True):
            if (ours["name"], ours["hash"]) != (theirs["name"], theirs["hash"]):
                raise SystemExit(f"the nodes differ in {ours['name']}")
            written += ours["name"].startswith("tenant-") and theirs["cells"] > 0
        if written != self.count:
            raise SystemExit(f"the nodes have only {written:,} written spaces")

    def first_reads(self) -> list[float]:
        millis = []
        for number in random.sample(range(self.count), min(self.count, SAMPLES)):
            began = time.perf_counter()
            answer = self.b.ask("export", space=name_of(number))
            millis.append(1000 * (time.perf_counter() - began))
            if greeting(number) not in json.dumps(answer):
                raise SystemExit(f"the peer has lost the turn of {name_of(number)}")
        return sorted(millis)

    def repair_one(self) -> int:
        """Both nodes restart, so neither knows which space differs. The handshake counts too."""
        space = name_of(self.count // 2)
        self.b.stop()
        self.a.ask("apply", space=space, ops=[put("/repair", 1)], wait={"durable": True})
        token = self.a.ask("token", space=space)["token"]
        self.a.stop()
        for node in self.nodes:
            node.start()
        wait_until(lambda: self.b.ask("token", space=space)["token"] == token, "the repair")
        time.sleep(3)  # the other direction of the comparison may take a further round
        return traffic(self.b)


@contextmanager
def running_pair(folder: Path, count: int) -> Iterator[Pair]:
    pair = Pair(folder, count)
    try:
        yield pair
    finally:
        for node in pair.nodes:
            node.kill()


def fill(pair: Pair, is_peer_late: bool) -> None:
    began = time.monotonic()
    pair.a.start()
    if not is_peer_late:
        pair.b.start()
    pair.create()
    created = time.monotonic()
    if is_peer_late:
        pair.b.start()
    wait_for_quiet(pair.b)
    if pair.count == FEW:
        return
    print(f"  creating them: {created - began:.0f} s", end="; ")
    print(f"until the link is quiet: {time.monotonic() - created:.0f} s more")
    for node in pair.nodes:
        disk = sum(file.stat().st_size for file in node.directory.rglob("*"))
        print(f"  {node.name}: {node.cpu_seconds():.0f} s of CPU time", end=", ")
        print(f"peak memory {node.memory('VmHWM') / 1e6:.0f} MB, disk {disk / 1e6:.0f} MB")


def compare_idle(many: Pair, few: Pair, seconds: float) -> None:
    def counters(pair: Pair) -> tuple[int, float]:
        return traffic(pair.b), sum(cpu_seconds(node) for node in pair.nodes)

    before = [counters(many), counters(few)]
    time.sleep(seconds)
    for pair, (old_bytes, old_cpu) in zip((many, few), before, strict=True):
        new_bytes, new_cpu = counters(pair)
        print(f"  {seconds:.0f} idle seconds with {pair.count:,} spaces:", end=" ")
        print(f"{new_bytes - old_bytes:,} bytes, {1000 * (new_cpu - old_cpu):.0f} ms of CPU time")


def restart(node: Node, how: str) -> None:
    node.start()
    time.sleep(3)  # what the start has deferred counts too
    print(f"  restart after {how}: {node.cpu_seconds():.2f} s of CPU time")


def measure_spaces(folder: Path, count: int, is_peer_late: bool, idle_seconds: float) -> None:
    print(f"{count:,} spaces of one turn each, on two nodes")
    with ExitStack() as stack:
        many = stack.enter_context(running_pair(folder / "many", count))
        fill(many, is_peer_late)
        if idle_seconds > 0:
            few = stack.enter_context(running_pair(folder / "few", FEW))
            fill(few, is_peer_late)
            time.sleep(150)  # until the last spaces are dormant, and both links pause for longest
            compare_idle(many, few, idle_seconds)
        many.verify()
        peaks = ", ".join(f"{node.memory('VmHWM') / 1e6:.0f} MB" for node in many.nodes)
        print(f"  peak memory so far: {peaks}")
        many.b.kill()
        restart(many.b, "SIGKILL")
        many.b.stop()
        restart(many.b, "a clean shutdown")
        print(f"  finding and repairing one space: {many.repair_one():,} bytes")
        millis = many.first_reads()
        print(f"  first read: median {statistics.median(millis):.2f} ms", end=", ")
        print(
            f"99th percentile {millis[len(millis) * 99 // 100]:.2f} ms, longest {millis[-1]:.2f} ms"
        )
