"""Lists and append-only logs."""

from __future__ import annotations

import builtins
from collections.abc import Iterable
from typing import TYPE_CHECKING, Any, overload

from rejoin._data import hints
from rejoin._data.history import MISSING
from rejoin._data.ref import Inside, Ref, Sized, takes, writes
from rejoin._data.values import Scalar, pack, pack_scalar
from rejoin._data.watch import Follower
from rejoin._link.modes import Batch, M, Sync, calls
from rejoin._link.wire import Json, Steps, given
from rejoin.errors import InvalidArgument, OutOfRange, WrongType

if TYPE_CHECKING:
    from rejoin._data.containers import Place


def place_inside(container: Ref[Any, M], inside: Inside) -> Place[M]:
    from rejoin._data.containers import Place  # maps and lists contain each other

    return Place(container._mode, container._fields, "", inside)


class _Sequence(Sized[list[Any], M]):
    _nothing = ()

    @calls
    def slice(self, start: int = 0, stop: int | None = None) -> Steps[list[Any]]:
        """Return `value()[start:stop]` without fetching the other elements."""
        return (yield from self._slice(start, stop))

    @writes
    def clear(self) -> list[Json]:
        """Remove all elements. Concurrent insertions of other nodes remain."""
        return (
            self._op("create") + self._removal() + self._op("create")
        )  # the first checks the type

    def __iadd__(self: _Sequence[Sync | Batch], elements: Iterable[Any]) -> Any:
        self._refuse_blocking("extend(elements)")
        self._write(self._extension(elements))
        return self

    def _extension(self, elements: Iterable[Any]) -> list[Json]:
        return self._op("push", values=pack(list(elements), self.path))

    def _slice(self, start: int, stop: int | None) -> Steps[list[Any]]:
        if self._inside:
            return self._value_of((yield from self._read()))[start:stop]
        return self._value_of((yield from self._read(**given(**{"from": start, "to": stop}))))

    def _part(self, key: Any) -> Steps[Any]:
        if isinstance(key, builtins.slice) and key.step in (None, 1):
            return (yield from self._slice(key.start or 0, key.stop))
        if isinstance(key, builtins.slice):
            return (yield from super()._part(key))
        if not (found := (yield from self._slice(self._index(key), key + 1 or None))):
            raise OutOfRange(f"index {key} is out of range", self.path)
        return found[0]

    def _index(self, index: object) -> int:
        if not isinstance(index, int):
            raise WrongType(f"an index must be an int, not {index!r}", self.path)
        return index

    def _convert(self, value: Any) -> list[Any]:
        if not isinstance(value, (list, tuple)):  # inside an element, reads have no types
            raise hints.other_type(self, "map" if isinstance(value, dict) else "register")
        return list(value)


class Log(_Sequence[M]):
    """An append-only sequence of scalars. Each entry follows all that its writer had seen."""

    def __getitem__(self, key: int | builtins.slice) -> Any:
        """Return an entry, or a list of entries."""
        return self._mode.run(self._part(key))

    @writes
    def append(self, entry: Scalar) -> list[Json]:
        """Add an entry at the end."""
        return self._op("push", value=pack_scalar(entry, self.path))

    @writes
    def extend(self, entries: Iterable[Scalar]) -> list[Json]:
        """Add several entries at the end."""
        return self._extension(entries)

    def follow(
        self, position: str | None = None, *, timeout: float | None = None
    ) -> Follower[list[Any], M]:
        """Iterate over the entries after `position`, or from the start, as they are appended."""
        return Follower(self._mode, self._request("watch", position=position or "0"), timeout)

    def _extension(self, elements: Iterable[Any]) -> list[Json]:
        return self._op("push", values=[pack_scalar(entry, self.path) for entry in elements])


class List(_Sequence[M]):
    """A list that keeps all concurrent insertions, without interleaving them."""

    @overload
    def __getitem__(self, index: int) -> Place[M]: ...
    @overload
    def __getitem__(self, index: builtins.slice) -> Any: ...
    def __getitem__(self, index: int | builtins.slice) -> Any:
        """Return a reference to an element, which is resolved on each use, or a copy of a slice."""
        if isinstance(index, builtins.slice):
            return self._mode.run(self._part(index))
        self._index(index)

        def read() -> Steps[Any]:
            found = yield from self._slice(index, index + 1 or None)
            return found[0] if found else MISSING

        within = self._op("within", from_end=True, index=index)[0]
        return place_inside(self, Inside(self, index, within, read))

    def __delitem__(self: List[Sync | Batch], index: int | builtins.slice) -> None:
        self._refuse_blocking("pop(index)")
        if not isinstance(index, builtins.slice):
            self._write(self._op("erase", from_end=True, index=index))
            return

        def erase(found: Any) -> tuple[list[Json], None]:
            size = 0 if found is MISSING else len(found) if self._inside else found
            chosen = sorted(range(size)[index], reverse=True)
            if chosen and index.step in (None, 1):
                return self._op("erase", index=chosen[-1], count=len(chosen)), None
            return [self._op("erase", index=one)[0] for one in chosen], None

        self._mode.run(self._local()._modify(erase, "value" if self._inside else "size"))

    def __setitem__(self: List[Sync | Batch], index: int, element: object) -> None:
        self._refuse_async("async with space.transaction() as t")
        if isinstance(index, builtins.slice):
            raise WrongType(
                f"cannot assign to a slice; write `{hints.call(self, 'put(elements)')}`", self.path
            )
        if self[index]._is_same(element):  # `x[index] += [...]` has written already
            return
        self._write(self._op("replace", from_end=True, index=index, value=pack(element, self.path)))

    @writes
    def put(self, elements: Iterable[object]) -> list[Json]:
        """Assign the elements. Concurrent appends of other nodes remain."""
        return self._op("put", value=pack(list(elements), self.path))

    @writes
    def append(self, element: object) -> list[Json]:
        """Add an element at the end."""
        return self._op("push", value=pack(element, self.path))

    @writes
    def extend(self, elements: Iterable[object]) -> list[Json]:
        """Add several elements at the end."""
        return self._extension(elements)

    @writes
    def insert(self, index: int, element: object) -> list[Json]:
        """Insert an element before `index`."""
        return self._op("insert", from_end=True, index=index, value=pack(element, self.path))

    @writes
    def move(self, index: int, to: int) -> list[Json]:
        """Move an element. It keeps what other nodes write in it concurrently."""
        return self._op("move", from_end=True, **{"from": index, "to": to})

    @takes
    def pop(self, index: int = -1) -> Steps[Any]:
        """Remove and return an element. Connected nodes never pop the same one."""
        result = yield self._op("pop", index=index)[0]
        if not result:
            raise OutOfRange("pop from an empty list", self.path)
        return self._value_of([result["value"]])[0]

    @calls
    def remove(self, element: object) -> Steps[None]:
        """Remove the first element that equals `element`."""

        def erase(found: Any) -> tuple[list[Json], None]:
            if element not in (elements := self._value_of(found)):
                raise InvalidArgument(f"{element!r} is not in the list", self.path)
            return self._op("erase", index=elements.index(element)), None

        return self._local()._modify(erase)
