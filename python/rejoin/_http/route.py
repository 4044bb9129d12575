"""The order in which calls try a client's URLs."""

from __future__ import annotations

from rejoin._http.endpoint import Endpoint


class Route:
    def __init__(self, endpoints: list[Endpoint]) -> None:
        self.endpoints = endpoints
        self.current = endpoints[0]

    def in_turn(self) -> list[Endpoint]:
        first = self.endpoints.index(self.current)
        return self.endpoints[first:] + self.endpoints[:first]

    def move_past(self, failed: Endpoint) -> None:
        """Spare other calls the same failure."""
        if self.current is failed:
            self.current = self.endpoints[(self.endpoints.index(failed) + 1) % len(self.endpoints)]
