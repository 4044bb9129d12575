"""What the frameworks' adapters share, and what they check before they begin."""

import hashlib
import json
import re
import secrets
from base64 import urlsafe_b64encode
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from datetime import timedelta
from importlib import metadata

from rejoin._data.containers import Place
from rejoin._data.paths import names_of
from rejoin._data.ref import duration_ms
from rejoin._link.modes import Async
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

CANCELLED = "This call was waiting for approval when the conversation continued, and was cancelled."

_ID_BYTES = 9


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


def new_id() -> str:
    return secrets.token_urlsafe(_ID_BYTES)


def digest(*parts: object) -> str:
    """An id that every region derives alike."""
    hashed = hashlib.blake2b(json.dumps(parts, sort_keys=True).encode(), digest_size=_ID_BYTES)
    return urlsafe_b64encode(hashed.digest()).decode()


def unused_digest(taken: set[str], *parts: object) -> str:
    """Reserve an id that another region derives too, and that is not taken."""
    identity = digest(*parts)
    while identity in taken:
        identity = digest(identity)
    taken.add(identity)
    return identity


async def names_ever_used(space: AsyncSpace, parent: Place[Async], prefix: str = "") -> list[str]:
    """Return the names with this prefix in a map's current state and in its history."""
    names, depth = set(await parent.keys(prefix)), len(names_of(parent.path))
    with suppress(InvalidArgument):  # the space keeps no history
        page = await space.call("feed", path=parent.path, limit=1000)
        while page["steps"]:
            paths = {write["path"] for step in page["steps"] for write in step.get("writes", ())}
            names.update(name for each in paths for name in names_of(each)[depth : depth + 1])
            page = await space.call("feed", path=parent.path, limit=1000, cursor=page["cursor"])
    return sorted(name for name in names if name.startswith(prefix))
