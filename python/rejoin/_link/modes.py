"""Each method is written once, as `Steps`. The mode of its object says how they are run.

Type checkers follow: a method that gives `T` in mode `Sync` gives a coroutine in mode `Async`.
"""

from __future__ import annotations

import functools
from collections.abc import Callable, Coroutine
from typing import (
    TYPE_CHECKING,
    Any,
    Concatenate,
    Generic,
    NoReturn,
    ParamSpec,
    Protocol,
    TypeVar,
    cast,
    overload,
)

from rejoin._link.transport import Transport
from rejoin._link.wire import Json, Steps
from rejoin.errors import Closed, WrongType

P = ParamSpec("P")
T = TypeVar("T")
T_co = TypeVar("T_co", covariant=True)


class Mode:
    pool: Transport
    run: Callable[[Steps[Any]], Any]


class Sync(Mode):
    """The mode in which calls block until they finish."""

    def __init__(self, pool: Transport) -> None:
        self.pool = pool
        self.run = pool.run


class Async(Mode):
    """The mode in which calls are awaited."""

    def __init__(self, pool: Transport) -> None:
        self.pool = pool
        self.run = pool.arun


class Batch(Mode):
    """The mode in which writes are collected for a transaction."""

    def __init__(self, pool: Transport) -> None:
        self.pool = pool
        self.run = self._refuse
        self.is_open = False
        self.operations: list[Json] = []
        self.conditions: list[Json] = []

    def check_open(self) -> None:
        if not self.is_open:
            raise Closed("a transaction accepts writes only inside its `with` block")

    @staticmethod
    def _refuse(_: Steps[Any]) -> NoReturn:
        raise WrongType(
            "a transaction only writes; read with `space[name].value()`, and make the commit "
            "depend on the result with `t[name].expect(value)`"
        )


if TYPE_CHECKING:  # a bare `Space` is `Space[Sync]`
    import typing_extensions

    M = typing_extensions.TypeVar("M", bound=Mode, covariant=True, default=Sync)
else:
    M = TypeVar("M", bound=Mode, covariant=True)


class Handle(Generic[M]):
    _mode: M

    def _refuse_async(self, instead: str) -> None:
        if isinstance(self._mode, Async):
            raise WrongType(f"this would block the event loop; write `{instead}`")

    def __reduce__(self) -> NoReturn:
        raise WrongType(
            "a handle cannot be sent to another process; call rejoin.open in that process"
        )

    def __copy__(self: T) -> T:
        return self

    def __deepcopy__(self: T, _: object) -> T:
        return self


class Call(Protocol[P, T_co]):
    @overload
    def __get__(self, handle: Handle[Sync], owner: Any, /) -> Callable[P, T_co]: ...
    @overload
    def __get__(
        self, handle: Handle[Async], owner: Any, /
    ) -> Callable[P, Coroutine[Any, Any, T_co]]: ...


def calls(steps: Callable[Concatenate[Any, P], Steps[T]]) -> Call[P, T]:
    """Makes a method of steps."""

    @functools.wraps(steps)
    def method(self: Handle[Mode], /, *args: P.args, **kwargs: P.kwargs) -> Any:
        return self._mode.run(steps(self, *args, **kwargs))

    return cast("Call[P, T]", method)
