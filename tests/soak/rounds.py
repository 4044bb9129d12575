"""A round of the soak test: load, one fault, convergence and verification."""

import time
from collections import Counter
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from functools import partial
from pathlib import Path
from threading import Event

from soak import checks, probes
from soak.checks import eventually, require
from soak.faults import FAULTS, NAMES, PARTITIONS, Cluster, schedule
from soak.interfaces import RECENT, Admin, Attachments, Cli, Http, Redis
from soak.member import SPACE, Member, cli
from soak.mirror import Mirror
from soak.typescript import TypeScript
from soak.writer import Writer

ROUNDS_PER_BACKUP = 4


class Soak:
    """A failed check raises `AssertionError`. `stack` owns the processes and connections."""

    def __init__(
        self,
        stack: ExitStack,
        folder: Path,
        seed: int,
        rate: float,
        round_seconds: float,
        *,
        with_typescript: bool,
        faults: Sequence[str] = FAULTS,
    ) -> None:
        self._cluster = Cluster(stack, folder)
        self._schedule = schedule(seed, faults)
        self._round_seconds = round_seconds
        self.members = self._cluster.members
        self.faults: Counter[str] = Counter()
        self.work: Counter[str] = Counter()
        self.errors: Counter[str] = Counter()
        measured = NAMES[:1] if set(faults) <= set(PARTITIONS) else NAMES
        self.usage: dict[str, list[checks.Usage]] = {name: [] for name in measured}

        interfaces = [Admin(), Http(), Redis(), Cli(), Attachments()]
        interfaces += [TypeScript(stack)] if with_typescript else []
        unit = rate / sum(each.weight for each in interfaces)
        self._writers = [Writer(i, seed, unit * i.weight, round_seconds) for i in interfaces]
        self.observed = self._writers[0]  # by the index and the watches
        self.members[0].space.index(probes.INDEX).create(f"/{Admin.name}/*", text="/")
        self.lasting_mirror = Mirror(stack, self.members[:1], self.observed)
        self._converge()

    def run_round(self) -> None:
        number = self.faults.total()
        fault, victim = next(self._schedule)
        print(f"{victim}: {fault:16}", end="  ")
        self.faults[fault] += 1
        # Clients with failover begin at the victim.
        members = sorted(self.members, key=lambda member: member.name != victim)
        with ExitStack() as stack:
            mirror = Mirror(stack, members, self.observed)
            self._write_during(fault, members)
            version = members[0].space["round"].put(number).token
            members[0].space["round"].put("overwritten")
            self.verify()
            eventually("the watch with failover", mirror.problems)
            eventually("the lasting watch", self.lasting_mirror.problems)
            self.work["watch"] += mirror.changes
        for member in self.members:
            require(f"search on {member.name}", probes.search(member, self.observed))
            require(f"history on {member.name}", probes.history(member, version, number))
            require(f"metrics of {member.name}", checks.failure_metrics(member.metrics()))
            self.work.update(["search", "history", "metrics"])
        # Caches fill after a start, so a node that restarts is always measured at the same age.
        for member in [self.members[0], *([] if fault in PARTITIONS else members[:1])]:
            self.usage[member.name].append(usage := member.usage())
            print(f"| {member.name} {usage}", end=" ")
        print()
        if number % ROUNDS_PER_BACKUP == 0:
            probes.verify_backup(self.members[number % len(NAMES)], self._writers)
            self.work["backup"] += 1
        self._trim_list(members[0])

    def verify(self) -> None:
        for member in self.members:
            member.check_running()
        self._converge()
        for member in self.members:
            for writer in self._writers:
                writer.verify(member)
            require(str(member.log_file), checks.logged_errors(member.log()))

    def finish(self) -> None:
        """Stop the nodes, verify their stores, and count the writes."""
        self.verify()
        for member in self.members:
            member.stop()
            require(str(member.log_file), checks.logged_errors(member.log()))
            cli("inspect", member.directory)
        for writer in self._writers:
            self.work[writer.interface.name] = writer.acknowledged
            self.errors[writer.interface.name] = writer.attempted - writer.acknowledged

    def _write_during(self, fault: str, members: list[Member]) -> None:
        load = partial(time.sleep, self._round_seconds / 4)
        stop = Event()
        with ExitStack() as stack:
            sends = {w: stack.enter_context(w.interface.connect(members)) for w in self._writers}
            threads = stack.enter_context(ThreadPoolExecutor(len(sends)))
            stack.callback(stop.set)
            running = [threads.submit(writer.run, send, stop) for writer, send in sends.items()]
            load()
            self._cluster.inject(fault, members[0], load)
            load()
            stop.set()
            for future in running:
                future.result()
            for writer, send in sends.items():
                eventually(f"{writer.interface.name} after the fault", partial(writer.write, send))

    def _trim_list(self, member: Member) -> None:
        """Remove the older half of the queue."""
        count = member.space.list(RECENT).size() // 2
        trim = {"op": "erase", "path": f"/{RECENT}", "index": 0, "count": count}
        member.ask("apply", space=SPACE, ops=[trim], wait={"durable": True})

    def _converge(self) -> None:
        eventually(
            "convergence",
            lambda: checks.differences({each.name: each.space_status() for each in self.members}),
        )
