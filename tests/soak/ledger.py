"""The writes of one client, and the states that they allow."""

import math
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any

COUNTER = "count"


@dataclass(frozen=True)
class Write:
    key: str
    value: str | None  # None deletes the key
    expires_ms: int | None = None
    increment: int = 1  # added to the counter in the same transaction


@dataclass(frozen=True)
class Reading:
    """A client's keys and counter, read at some point between two Unix times."""

    values: Mapping[str, Any]
    start_ms: float
    end_ms: float


class Ledger:
    """A key is written at most once before `settle`, so no write can hide the loss of another."""

    def __init__(self) -> None:
        self.writable: list[str] = []  # keys without a TTL that have not changed since `settle`
        self._allowed: dict[str, set[str | None]] = {}
        self._expires_ms: dict[str, int] = {}
        self._acknowledged = self._attempted = 0

    def attempt(self, write: Write) -> None:
        if write.key in self._allowed:
            self.writable.remove(write.key)
        self._allowed.setdefault(write.key, {None}).add(write.value)
        if write.expires_ms:
            self._expires_ms[write.key] = write.expires_ms
        self._attempted += write.increment

    def acknowledge(self, write: Write) -> None:
        self._allowed[write.key] = {write.value}
        self._acknowledged += write.increment

    def live_keys(self) -> int:
        return sum(allowed != {None} for allowed in self._allowed.values())

    def problems(self, reading: Reading) -> Iterator[str]:
        yield from self.key_problems(reading)
        count = int(reading.values.get(COUNTER, 0))
        if not self._acknowledged <= count <= self._attempted:
            yield f"the counter is {count}, outside {self._acknowledged}..{self._attempted}"

    def key_problems(self, reading: Reading) -> Iterator[str]:
        for key in sorted({*self._allowed, *reading.values} - {COUNTER}):
            found, allowed = reading.values.get(key), self._allowed_during(key, reading)
            if found in allowed:
                continue
            if found is None:
                yield f"{key} is lost"
            elif allowed == {None}:
                yield f"{key} exists after its deletion or expiry"
            else:
                yield f"{key} has the wrong value {found!r:.40}"

    def settle(self, reading: Reading) -> None:
        """Resolve the unacknowledged writes. Later readings must agree with this verified one."""
        self._allowed = {key: {value} for key, value in reading.values.items() if key != COUNTER}
        self._expires_ms = {key: at for key, at in self._expires_ms.items() if key in self._allowed}
        self.writable = sorted(self._allowed.keys() - self._expires_ms.keys())
        self._acknowledged = self._attempted = int(reading.values.get(COUNTER, 0))

    def _allowed_during(self, key: str, reading: Reading) -> set[str | None]:
        expiry = self._expires_ms.get(key, math.inf)
        if expiry < reading.start_ms:
            return {None}
        return self._allowed.get(key, {None}) | ({None} if expiry <= reading.end_ms else set())
