"""Registers, counters, flags and sets (docs/concepts/data-types.md)."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any

from rejoin._data.history import MISSING
from rejoin._data.ref import Ref, Sized, writes
from rejoin._data.values import Scalar, pack, pack_scalar
from rejoin._link.modes import Batch, M, Sync, calls
from rejoin._link.wire import Json, Steps
from rejoin.errors import InvalidArgument, NotFound, WrongType


class Register(Ref[Any, M]):
    """One scalar. `wins` determines which of several concurrent writes is read."""

    @writes
    def put(self, value: Scalar) -> list[Json]:
        """Set the value."""
        return self._op("set", value=pack_scalar(value, self.path))


class Counter(Ref[int, M]):
    """An integer to which all concurrent additions count."""

    _nothing = 0

    @writes
    def add(self, amount: int = 1) -> list[Json]:
        """Add `amount`, which may be negative."""
        return self._op("add", amount=amount)

    def __iadd__(self: Counter[Sync | Batch], amount: int) -> Any:
        self._refuse_blocking("add(amount)")
        self._write(self._op("add", amount=amount))
        return self

    def __isub__(self: Counter[Sync | Batch], amount: int) -> Any:
        return self.__iadd__(-amount)

    @writes
    def put(self, value: int) -> list[Json]:
        """Set the value. Concurrent additions of other nodes still count."""
        return self._op("put", value=value)


class FloatCounter(Ref[float, M]):
    """A number to which all concurrent additions count. They are exact to 18 decimal places."""

    _nothing = 0.0

    @writes
    def add(self, amount: float) -> list[Json]:
        """Add `amount`, which may be negative."""
        return self._op("add_float", amount=pack(amount, self.path))

    def __iadd__(self: FloatCounter[Sync | Batch], amount: float) -> Any:
        self._refuse_blocking("add(amount)")
        self._write(self._op("add_float", amount=pack(amount, self.path)))
        return self

    def __isub__(self: FloatCounter[Sync | Batch], amount: float) -> Any:
        return self.__iadd__(-amount)

    @writes
    def put(self, value: float) -> list[Json]:
        """Set the value. Concurrent additions of other nodes still count."""
        return self._op("set_float", value=pack(value, self.path))

    def _convert(self, value: Any) -> float:
        if type(value) not in (int, float, type(None)):
            raise WrongType("the name does not hold a number", self.path)
        return float(value or 0)


@dataclass(frozen=True)
class Rights:
    """The escrow rights of a bounded counter: those of this node (`here`) and of each replica."""

    bound: int
    here: int
    holders: dict[str, int]


class BoundedCounter(Ref[int, M]):
    """A counter that never falls below its bound, in any partition."""

    _nothing = 0

    @writes
    def create(self, bound: int) -> list[Json]:
        """Create the counter with a bound other than 0."""
        return self._op("bound", value=bound)

    @writes
    def add(self, amount: int) -> list[Json]:
        """Increase the counter. This node receives the rights to `amount`."""
        return self._op("add", amount=amount)

    @writes
    def take(self, amount: int) -> list[Json]:
        """Decrease the counter, or raise `OutOfRange`: `OutOfReach` if a retry can succeed."""
        if not isinstance(amount, int) or amount < 0:
            raise InvalidArgument(f"expected an int, 0 or more, got {amount!r}", self.path)
        return self._op("add", amount=-amount)

    @writes
    def transfer(self, amount: int, to: str) -> list[Json]:
        """Transfer rights to another node. `to` is that node's `Space.replica()`."""
        return self._op("transfer", amount=amount, to=to)

    @writes
    def ask(self, amount: int) -> list[Json]:
        """Request rights ahead of need. `take` fetches the missing ones by itself."""
        return self._op("ask", amount=amount)

    @calls
    def rights(self) -> Steps[Rights]:
        """Return the current distribution of rights, as known to this node."""
        found = yield from self._read("rights")
        if found is MISSING:
            return Rights(0, 0, {})
        return Rights(found["bound"], found["here"], found["holders"])


class Flag(Ref[bool, M]):
    """A boolean. `wins` determines the result of concurrent writes."""

    _nothing = False

    @writes
    def put(self, on: bool) -> list[Json]:
        """Set the flag."""
        return self._op("flag", on=on)


class Set(Sized[set[Any], M]):
    """A set of scalars. `wins` decides between a concurrent addition and removal."""

    _nothing = ()

    @writes
    def add(self, element: Scalar) -> list[Json]:
        """Add an element."""
        return self._op("include", value=pack_scalar(element, self.path))

    @writes
    def update(self, elements: Iterable[Scalar]) -> list[Json]:
        """Add several elements."""
        return [self._op("include", value=pack_scalar(one, self.path))[0] for one in elements]

    @writes
    def discard(self, element: Scalar) -> list[Json]:
        """Remove an element if it is present."""
        return self._op("exclude", value=pack_scalar(element, self.path))

    @calls
    def remove(self, element: Scalar) -> Steps[None]:
        """Remove an element. Raises `NotFound` if it is absent."""
        if element not in self._value_of((yield from self._read())):
            raise NotFound(f"{element!r} is not in the set", self.path)
        yield from self._commit(self._op("exclude", value=pack_scalar(element, self.path)))

    @writes
    def clear(self) -> list[Json]:
        """Remove all elements. Concurrent additions of other nodes remain."""
        return self._removal()

    def _to_json(self, value: object) -> Any:
        return super()._to_json(list(value) if isinstance(value, (set, frozenset)) else value)

    def _convert(self, value: Any) -> set[Any]:
        return set(value)
