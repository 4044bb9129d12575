"""The order in which calls try a client's URLs (docs/reference/failover.md)."""

from __future__ import annotations

import math
import time
from collections.abc import Hashable

from rejoin._http.endpoint import Endpoint

_HOLD_SECONDS_MIN = 10.0
_HOLD_SECONDS_MAX = 300.0


class Route:
    """Calls start at `current`, unless their subject (an upload or a view) has a detour."""

    def __init__(self, endpoints: list[Endpoint]) -> None:
        self.endpoints = endpoints
        self.current = endpoints[0]
        self.moved_at = self.returned_at = -math.inf
        self.hold = _HOLD_SECONDS_MIN  # how long an earlier URL must be healthy before a return
        self._is_back = False  # whether the last move was a return
        self._detours: dict[Hashable, tuple[Endpoint, float]] = {}

    def in_turn(self, subject: Hashable = None) -> list[Endpoint]:
        first = self.endpoints.index(self._detour(subject) or self.current)
        return self.endpoints[first:] + self.endpoints[:first]

    def earlier(self) -> list[Endpoint]:
        return self.endpoints[: self.endpoints.index(self.current)]

    def move_past(self, failed: Endpoint, subject: Hashable = None) -> None:
        """Spare other calls the same failure."""
        if self._detour(subject) is failed:
            self._detours.pop(subject, None)
        if self.current is failed:
            self._move_to(self.endpoints[(self.endpoints.index(failed) + 1) % len(self.endpoints)])

    def follow(self, served: Endpoint, began: float, subject: Hashable) -> None:
        """Continue where a call succeeded, unless it took a detour or began before a return."""
        if began > self.returned_at and not self._detour(subject):
            self._move_to(served)

    def return_to(self, endpoint: Endpoint) -> None:
        self.moved_at = self.returned_at = time.monotonic()
        self.current, self._is_back = endpoint, True

    def divert(self, subject: Hashable, endpoint: Endpoint, seconds: float) -> None:
        now = time.monotonic()
        for other, (_, until) in self._detours.copy().items():
            if until <= now:
                self._detours.pop(other, None)
        self._detours[subject] = endpoint, now + seconds

    def _detour(self, subject: Hashable) -> Endpoint | None:
        detour = self._detours.get(subject)
        return detour[0] if detour and detour[1] > time.monotonic() else None

    def _move_to(self, endpoint: Endpoint) -> None:
        if endpoint is self.current:
            return
        self.current, self.moved_at = endpoint, time.monotonic()
        if self._is_back:
            self._is_back = False
            is_flapping = self.moved_at - self.returned_at < _HOLD_SECONDS_MAX
            self.hold = min(2 * self.hold, _HOLD_SECONDS_MAX) if is_flapping else _HOLD_SECONDS_MIN
