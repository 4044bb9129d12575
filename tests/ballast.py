"""Data that puts a node far beyond a small `memory_max`, so that no removal makes room."""

from collections.abc import Iterator
from typing import Any

PARTS = 40


def ballast() -> Iterator[list[dict[str, Any]]]:
    """Yield the operations of each part: 40 MB of expiry times, which are never evicted."""
    for part in range(PARTS):
        paths = (f"/ballast/{part}/{number}{'x' * 4000}" for number in range(250))
        yield [
            op
            for path in paths
            for op in (
                {"op": "set", "path": path, "value": 1},
                {"op": "expire", "path": path, "in_ms": 86_400_000},
            )
        ]
