"""What the simulated and the real nodes are both given, and what is measured of both."""

from dataclasses import dataclass
from pathlib import Path

MOBILE, HUB = "mobile", "hub"
WAYS = {"up": (MOBILE, HUB), "down": (HUB, MOBILE)}  # from, to
PERCENTILES = (50, 90, 99)
SPACE = "main"
TURNS_A_SESSION = 20
OPENS_S = 6  # the nodes have met when the agents begin


class Failed(Exception):
    """There is nothing to compare."""


@dataclass(frozen=True)
class Experiment:
    program: Path
    recordings: dict[str, Path]  # by way
    seconds: int
    delay_ms: int
    every_ms: int
    turn_bytes: int
    metered: bool
    cut: tuple[int, int] | None  # from which second, to which
    seed: int
    congestion: str | None


@dataclass(frozen=True)
class Commit:
    at: float
    node: str


@dataclass(frozen=True)
class Figures:
    delays: dict[str, list[float]]  # by way, in seconds: the PERCENTILES
    ip_bytes: dict[str, int]  # by way
    overhead: dict[str, int]  # among those: headers, and what TCP repeats
    agreed_after: float | None  # the end of the cut
