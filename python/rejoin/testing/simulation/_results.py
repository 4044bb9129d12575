"""What a simulation returns or raises."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path


@dataclass(frozen=True)
class Property:
    """How often a property was checked, how often it held, and in how many seeds it held."""

    name: str
    kind: str
    checks: int
    held: int
    seeds: int


@dataclass(frozen=True)
class Report:
    """The result of seeds that passed. Printing it gives a summary of a few lines."""

    seeds: int
    simulated_seconds: float
    properties: dict[str, Property]
    trace_hash: str | None
    """For a single seed. Runs with equal hashes are identical."""
    text: str

    def __str__(self) -> str:
        return self.text


class SimulationFailed(AssertionError):
    """A seed failed, or no seed reached a `sometimes` property."""

    def __init__(
        self,
        message: str,
        *,
        violated: str = "",
        seed: int | None = None,
        file: Path | None = None,
        trace_hash: str | None = None,
    ) -> None:
        super().__init__(message)
        self.violated = violated
        """The name of the property, or the type and location of the exception."""
        self.seed = seed
        self.file = file
        """The shrunk run, for `replay=`. Its page has the same name, with the suffix `.html`."""
        self.trace_hash = trace_hash
        """Of the run that the message shows."""
