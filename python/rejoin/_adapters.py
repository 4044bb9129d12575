"""What the frameworks' adapters share, and what they check before they begin."""

import re
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import timedelta
from importlib import metadata

from rejoin._data.ref import duration_ms
from rejoin._offload import offload_large_values
from rejoin._space import AsyncSpace, Space
from rejoin.errors import InvalidArgument, WrongType

# The adapters use private interfaces of these packages. Each range includes its first version and
# excludes its second, as in pyproject.toml.
TESTED_RANGES = {
    "langgraph": ("1.3.1", "1.4"),
    "langgraph-checkpoint": ("4.4", "4.5"),
    "openai-agents": ("0.28", "1"),  # openai_agents/_hooks.py checks each interface
}

UNKNOWN_OUTCOME = (
    "The outcome of this call is unknown: it may have taken effect. "
    "Do not repeat it; tell the user that it needs to be checked."
)
"""The result that a merge gives to a tool call that may have run."""


@contextmanager
def needs(*packages: str) -> Iterator[None]:
    """Encloses an adapter's imports, and explains a missing or unsupported package."""
    advice = f"this adapter needs `pip install -U {' '.join(map(_requirement, packages))}`"
    for package in packages:
        if version := _unsupported_version(package):
            raise ImportError(
                f"{package} {version} is not supported, because Rejoin uses private interfaces "
                f"that differ between its versions; {advice}"
            )
    try:
        yield
    except ImportError as error:
        raise ImportError(f"{error}; {advice}") from error


def _requirement(package: str) -> str:
    if package not in TESTED_RANGES:
        return package
    first, end = TESTED_RANGES[package]
    return f'"{package}>={first},<{end}"'


def _unsupported_version(package: str) -> str | None:
    if package not in TESTED_RANGES:
        return None
    try:
        version = metadata.version(package)
    except metadata.PackageNotFoundError:  # not installed, or bundled without its metadata
        return None
    first, end = map(_numbers, TESTED_RANGES[package])
    return None if first <= _numbers(version) < end else version


def _numbers(version: str) -> list[int]:
    return [int(number) for number in re.findall(r"\d+", version)]


def checked_space(space: object) -> AsyncSpace:
    """The adapters merge concurrent writes, so they never wait for ownership or fetch rights."""
    if not isinstance(space, Space):
        raise WrongType(
            f'expected a space, such as node.space("name"), got a {type(space).__name__}'
        )
    return offload_large_values(Space(space.node.aio, space._fields | {"exclusive": "local"}))


def checked_ttl(ttl: float | timedelta | None) -> float | timedelta | None:
    if duration_ms(ttl) == 0:
        raise InvalidArgument("must be greater than 0; None disables expiry", "ttl")
    return ttl
