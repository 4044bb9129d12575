"""What the frameworks' adapters check before they begin."""

from collections.abc import Iterator
from contextlib import contextmanager
from datetime import timedelta

from rejoin._data.ref import duration_ms
from rejoin._offload import offload_large_values
from rejoin._space import AsyncSpace, Space
from rejoin.errors import InvalidArgument, WrongType


@contextmanager
def needs(package: str) -> Iterator[None]:
    try:
        yield
    except ImportError as error:
        raise ImportError(f"{error}; this adapter needs `pip install -U {package}`") from error


def checked_space(space: object) -> AsyncSpace:
    if not isinstance(space, Space):
        raise WrongType(
            f'expected a space, such as node.space("name"), got a {type(space).__name__}'
        )
    return offload_large_values(space.aio)


def checked_ttl(ttl: float | timedelta | None) -> float | timedelta | None:
    if duration_ms(ttl) == 0:
        raise InvalidArgument("must be greater than 0; None disables expiry", "ttl")
    return ttl
