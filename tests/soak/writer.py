"""The workload of one interface: creations, overwrites, deletions and TTLs of a bounded key set."""

import math
import time
from collections.abc import Callable
from random import Random
from threading import Event
from typing import Any

from soak.checks import require
from soak.interfaces import Interface, Send
from soak.ledger import Ledger, Reading, Write
from soak.member import Member

COMMON_WORD = "soak"  # occurs in every value


def timed(read: Callable[[], dict[str, Any]]) -> Reading:
    start_ms = math.floor(time.time() * 1000)
    values = read()
    return Reading(values, start_ms, math.ceil(time.time() * 1000))


class Writer:
    def __init__(self, interface: Interface, seed: int, rate: float, round_seconds: float) -> None:
        self.interface = interface
        self.ledger = Ledger()
        self.attempted = self.acknowledged = 0
        self._random = Random(f"{seed} {interface.name}")
        self._rate = rate
        self._keys_max = 2 + 2 * rate * round_seconds
        self._ttl_seconds = 3 * round_seconds

    def run(self, send: Send, stop: Event) -> None:
        while not stop.wait(self._random.expovariate(self._rate)):
            self.write(send)

    def write(self, send: Send) -> list[str]:
        """Make one write, and return its error if it was not acknowledged."""
        write = self._next_write()
        self.attempted += 1
        self.ledger.attempt(write)
        try:
            send(write)
        except self.interface.fault_errors as error:
            return [repr(error)]
        self.ledger.acknowledge(write)
        self.acknowledged += 1
        return []

    def verify(self, member: Member) -> None:
        reading = timed(lambda: self.interface.read(member))
        require(f"/{self.interface.name} in {member.directory}", self.ledger.problems(reading))
        self.ledger.settle(reading)

    def _next_write(self) -> Write:
        random, ledger = self._random, self.ledger
        key, expires_ms = f"k{self.attempted}", None
        value = f"{COMMON_WORD} {random.randbytes(self.interface.value_bytes // 2).hex(' ', 10)}"
        increment = int(self.interface.has_transactions)
        if ledger.writable and ledger.live_keys() >= self._keys_max:
            return Write(random.choice(ledger.writable), None, None, increment)
        if ledger.writable and random.random() < 0.4:
            key = random.choice(ledger.writable)
        elif self.interface.has_transactions and random.random() < 0.25:
            expires_ms = round((time.time() + self._ttl_seconds) * 1000)
        return Write(key, value, expires_ms, increment)
