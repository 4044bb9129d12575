"""The operations that every reference has, whatever its data type."""

from __future__ import annotations

import copy
import functools
from collections.abc import AsyncIterator, Callable, Coroutine, Generator, Iterable, Iterator
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Any, Concatenate, Generic, Protocol, cast, overload

from rejoin._data import hints, history
from rejoin._data.commit import Receipt, Reverted, command_fields, commit
from rejoin._data.history import (
    MISSING,
    Difference,
    Event,
    Reason,
    Superseded,
    Version,
    version_text,
)
from rejoin._data.paths import escape, names_of, path, split_type
from rejoin._data.values import pack, unpack
from rejoin._data.watch import Watch
from rejoin._link.modes import Async, Batch, Handle, M, Mode, P, Sync, T, T_co, calls
from rejoin._link.wire import Json, Steps, given, milliseconds
from rejoin.errors import Conflict, NotFound, WrongType

_VALUE_TYPES = (str, bytes, int, float, list, tuple, dict, set, frozenset)
_ATTEMPTS_MAX = 1000


class Write(Protocol[P]):
    @overload
    def __get__(self, ref: Handle[Sync], owner: Any, /) -> Callable[P, Receipt[Sync]]: ...
    @overload
    def __get__(
        self, ref: Handle[Async], owner: Any, /
    ) -> Callable[P, Coroutine[Any, Any, Receipt[Async]]]: ...
    @overload
    def __get__(self, ref: Handle[Batch], owner: Any, /) -> Callable[P, None]: ...


class Take(Protocol[P, T_co]):
    @overload
    def __get__(self, ref: Handle[Sync], owner: Any, /) -> Callable[P, T_co]: ...
    @overload
    def __get__(
        self, ref: Handle[Async], owner: Any, /
    ) -> Callable[P, Coroutine[Any, Any, T_co]]: ...
    @overload
    def __get__(self, ref: Handle[Batch], owner: Any, /) -> Callable[P, None]: ...


def writes(operations: Callable[Concatenate[Any, P], list[Json]]) -> Write[P]:
    """Makes a method that commits the operations, or adds them to its transaction."""

    @functools.wraps(operations)
    def method(self: Ref[Any, Mode], /, *args: P.args, **kwargs: P.kwargs) -> Any:
        return self._write(operations(self, *args, **kwargs))

    return cast("Write[P]", method)


def takes(steps: Callable[Concatenate[Any, P], Steps[T]]) -> Take[P, T]:
    """The same for a write with a result: `steps` yields one operation, and is sent its result.

    The result also has the receipt's `exclusive`.
    """

    @functools.wraps(steps)
    def method(self: Ref[Any, Mode], /, *args: P.args, **kwargs: P.kwargs) -> Any:
        taking = steps(self, *args, **kwargs)
        operations = [next(taking)]
        if isinstance(self._mode, Batch):
            return self._write(operations)

        def commit_and_finish() -> Steps[Any]:
            receipt = yield from self._commit(operations)
            result = receipt._answer["results"][0]
            try:
                taking.send(result and result | {"exclusive": receipt.exclusive})
            except StopIteration as end:
                return end.value

        return self._mode.run(commit_and_finish())

    return cast("Take[P, T]", method)


def duration_ms(duration: float | timedelta | None) -> int | None:
    return milliseconds(duration.total_seconds() if isinstance(duration, timedelta) else duration)


@dataclass(frozen=True)
class Inside:
    """A list's element or a tree's node. No path leads there, so paths begin anew."""

    container: Ref[Any, Mode]
    key: int | str
    operation: Json
    read: Callable[[], Steps[Any]]


class Ref(Handle[M], Generic[T_co, M], hints.Refusals):
    """A reference to a path in a space. It holds no data: each call is a request to the node."""

    _nothing: Any = MISSING  # what the type reads as before its first write

    def __init__(self, mode: M, fields: Json, path: str, inside: Inside | None = None) -> None:
        self._mode = mode
        self._fields = fields  # the space, and what else each commit says
        self._path = path
        self._inside = inside

    @property
    def path(self) -> str:
        if self._inside:
            return f"{self._inside.container.path}/{escape(str(self._inside.key))}{self._path}"
        return self._path or "/"

    @calls
    def value(self, default: Any = MISSING) -> Steps[T_co]:
        """Return a copy of the value.

        If there is none, return `default` or the type's empty value, or raise `NotFound`.
        """
        return self._value_of((yield from self._read(strict=default is MISSING)), default)

    @calls
    def exists(self) -> Steps[bool]:
        """Return whether the path has a value."""
        return (yield from self._read("type", strict=False)) is not MISSING

    def expect(self: Ref[Any, Batch], value: object) -> None:
        """Fail the commit with `Conflict` unless the path has `value` (or is `MISSING`)."""
        if not isinstance(self._mode, Batch):
            raise WrongType("expect needs a transaction: `t[name].expect(value)`", self.path)
        self._mode.check_open()
        condition: Json = {"path": self._whole_path()}
        if value is MISSING:
            condition["exists"] = False
        else:
            condition["equals"] = self._to_json(value)
        self._mode.conditions.append(condition)

    @writes
    def delete(self) -> list[Json]:
        """Remove the value and its subtree. Concurrent writes of other nodes remain."""
        return self._removal()

    @writes
    def expire(self, when: float | timedelta | datetime) -> list[Json]:
        """Expire an existing value on all nodes, after `when` seconds or at that time."""
        if isinstance(when, datetime):
            return self._op("expire", at_ms=round(when.timestamp() * 1000))
        return self._op("expire", in_ms=duration_ms(when))

    @writes
    def persist(self) -> list[Json]:
        """Remove the expiry."""
        return self._op("persist")

    @calls
    def expiry(self) -> Steps[datetime | None]:
        """Return when the value, or a map above it, expires."""
        found = yield from self._read("expiry", strict=False)
        return None if found in (None, MISSING) else history.time_of(found)

    def watch(self, *names: str, values: bool = True, timeout: float | None = None) -> Watch[M]:
        """Iterate over changes at or below `names`. Raises `Timeout` if idle for `timeout`."""
        request = self._request("watch", values=values)
        request["path"] = self._path + path(*names) or "/"
        return Watch(self._mode, request, timeout)

    @calls
    def history(self, limit: int = 100, until: Version = "now") -> Steps[list[Event]]:
        """Return the events that wrote to this path, newest first."""
        answer = yield self._request("history", limit=limit, until=version_text(until))
        return [history.event_of(told) for told in answer["events"]]

    @calls
    def why(self) -> Steps[list[Reason]]:
        """Return the event that wrote each part of the value, and what it overwrote."""
        answer = yield self._request("why")
        return [history.reason_of(told, told["path"]) for told in answer["reasons"]]

    @calls
    def superseded(self) -> Steps[list[Superseded]]:
        """Return the concurrent values at or below this path that lost. It needs no history."""
        answer = yield self._request("why")
        return [history.superseded_of(told) for told in answer["superseded"]]

    @calls
    def at(self, version: Version) -> Steps[T_co]:
        """Return the value at an earlier version."""
        answer = yield self._request("at", version=version_text(version))
        return self._value_of(answer["json"])

    @calls
    def diff(self, since: Version, until: Version = "now") -> Steps[list[Difference]]:
        """Return the differences between two versions."""
        versions = {"from": version_text(since), "to": version_text(until)}
        answer = yield self._request("diff", **versions)
        return [history.difference_of(told) for told in answer["differences"]]

    @calls
    def undo(self, author: str | None = None) -> Steps[Reverted[M]]:
        """Undo the last write of `author` (default: the space's author) at this path."""
        answer = yield command_fields(self._fields) | self._request("undo", author=author)
        return Reverted(self._mode, self._fields["space"], answer)

    @calls
    def redo(self, author: str | None = None) -> Steps[Reverted[M]]:
        """Redo the write that `author` last undid at this path."""
        answer = yield command_fields(self._fields) | self._request("redo", author=author)
        return Reverted(self._mode, self._fields["space"], answer)

    @calls
    def erase(self, note: str | None = None) -> Steps[Receipt[M]]:
        """Make all members destroy the current and past values, including their histories."""
        answer = yield command_fields(self._fields) | self._request("erase", note=note)
        return Receipt(self._mode, self._fields["space"], answer)

    def __bool__(self) -> bool:
        if self._path or self._inside:
            raise hints.not_a_value(self, f" or `{hints.call(self, 'exists()')}`")
        return True

    def __eq__(self, other: object) -> bool:
        is_root = not (self._path or self._inside)
        if isinstance(other, dict if is_root else _VALUE_TYPES):
            raise hints.not_a_value(self)
        return self is other

    __hash__ = object.__hash__

    def __repr__(self) -> str:
        hint = ": read it with .value()" if self._path or self._inside else ""
        return f"<{type(self).__name__} {self.path} of {self._fields['space']!r}{hint}>"

    def __format__(self, spec: str) -> str:
        if spec:
            raise hints.not_a_value(self)
        return str(self)

    def __await__(self: Ref[T, Async]) -> Generator[Any, None, T]:
        """`await ref` is `await ref.value()`."""
        if not isinstance(self._mode, Async):
            raise hints.not_a_value(self, ", or use `space.aio` for calls that are awaited")
        return self.value().__await__()

    def _is_same(self, other: object) -> bool:
        return isinstance(other, Ref) and other._fields is self._fields and other.path == self.path

    def _refuse_blocking(self, method: str, path: str | None = None) -> None:
        if isinstance(self._mode, Async):
            self._refuse_async(hints.call(self, method, path))

    def _op(self, op: str, /, **fields: object) -> list[Json]:
        return [{"op": op, "path": self._path or "/", **fields}]

    def _removal(self) -> list[Json]:
        return self._op("remove")

    def _write(self, operations: list[Json]) -> Any:
        batch = self._mode
        if not isinstance(batch, Batch):
            return self._mode.run(self._commit(operations))
        batch.check_open()
        batch.operations += self._from_root(operations)
        return None

    def _commit(self, operations: list[Json], *conditions: Json) -> Steps[Receipt[Any]]:
        fields = self._fields | {"if": conditions} if conditions else self._fields
        return commit(self._mode, fields, self._from_root(operations))

    def _local(self) -> Ref[Any, M]:
        """This reference, for a condition that only resolves a type or an index."""
        return Ref(self._mode, {"exclusive": "local"} | self._fields, self._path, self._inside)

    def _modify(self, edit: Callable[[Any], tuple[list[Json], T]], what: str = "value") -> Steps[T]:
        """Read, and commit the operations that `edit` returns unless the value has changed."""
        attempts = 0
        while True:
            found = yield from self._read(what)
            condition: Json = {"path": self._path or "/", "as": what}
            condition |= {"exists": False} if found is MISSING else {"equals": copy.deepcopy(found)}
            operations, result = edit(found)
            try:
                if operations:
                    yield from self._commit(operations, *(() if self._inside else (condition,)))
                return result
            except Conflict:
                if (attempts := attempts + 1) == _ATTEMPTS_MAX:
                    raise

    def _from_root(self, operations: list[Json]) -> list[Json]:
        if not self._inside:
            return operations
        return self._inside.container._from_root([{**self._inside.operation, "ops": operations}])

    def _whole_path(self) -> str:
        if self._inside:
            raise WrongType(
                "this call is not available inside a list or tree; use it on "
                f"`{hints.expression(self._inside.container)}`",
                self.path,
            )
        return self.path

    def _request(self, command: str, **fields: object) -> Json:
        return given(
            command=command, space=self._fields["space"], path=self._whole_path(), **fields
        )

    def _read(self, what: str = "value", /, *, strict: bool = True, **fields: object) -> Steps[Any]:
        """The result of the admin command `read`, or `MISSING`.

        With `strict`, a typed reference raises an error if its name holds another type.
        """
        if self._inside and what in ("value", "type") and not fields:
            return (yield from self._read_inside())
        queries = [{"path": self._whole_path(), "as": what, **fields}]
        parent, kind, name = split_type(self._path)
        if strict and kind:
            queries.append({"path": f"{parent}/{name}", "as": "type"})
        answer = yield {"command": "read", "space": self._fields["space"], "paths": queries}
        result, *occupied = answer["results"]
        if result:
            return result.get("value")
        if any(occupied):
            yield from self._require_placeholder(occupied[0]["type"])
        return MISSING

    def _require_placeholder(self, kind: str) -> Steps[None]:
        """Raise an error unless the name's value of another type is empty, such as None or []."""
        if kind in ("register", "list", "map"):
            parent, _, name = split_type(self._path)
            query = given(path=f"{parent}/{kind}:{name}", to=None if kind == "register" else 1)
            answer = yield {"command": "read", "space": self._fields["space"], "paths": [query]}
            if not any(result and result["value"] for result in answer["results"]):
                return
        raise hints.other_type(self, kind)

    def _read_inside(self) -> Steps[Any]:
        assert self._inside
        found = yield from self._inside.read()
        if self._path != "/list:":  # the element itself, if it is a list
            for name in names_of(self._path):
                found = found.get(name, MISSING) if isinstance(found, dict) else MISSING
        return found

    def _value_of(self, found: Any, default: Any = MISSING) -> T_co:
        if found is not MISSING:
            return self._convert(unpack(found))
        if default is not MISSING:
            return cast("T_co", default)
        if self._nothing is MISSING:
            raise NotFound(f"no such value in space {self._fields['space']}", self.path)
        return self._convert(copy.copy(self._nothing))

    def _to_json(self, value: object) -> Any:
        return pack(value, self.path)

    def _convert(self, value: Any) -> T_co:
        return cast("T_co", value)


class Sized(Ref[T_co, M]):
    @calls
    def size(self) -> Steps[int]:
        """Return the number of children, elements or code points, without fetching them."""
        if self._inside:
            found = yield from self._read()
            return len(cast("Any", self._value_of(found, ())))
        try:
            found = yield from self._read("size")
        except WrongType:  # a register: it may hold a string
            if not isinstance(value := unpack((yield from self._read())), (str, bytes)):
                raise WrongType(f"{value!r} has no length", self.path) from None
            return len(value)
        return 0 if found is MISSING else int(found)

    def __len__(self: Sized[Any, Sync]) -> int:
        self._refuse_blocking("size()")
        return self.size()

    async def __aiter__(self) -> AsyncIterator[Any]:
        for element in await self._mode.pool.arun(self._elements()):
            yield element

    def __iter__(self: Sized[Any, Sync]) -> Iterator[Any]:
        self._refuse_blocking("value()")
        elements: Iterable[Any] = self._mode.run(self._elements())
        return iter(elements)

    def __reversed__(self: Sized[Any, Sync]) -> Iterator[Any]:
        return iter([*self.__iter__()][::-1])

    def __contains__(self: Sized[Any, Sync], element: object) -> bool:
        self._refuse_blocking("value()")
        return element in self.value()

    def _part(self, key: Any) -> Steps[Any]:
        """`value()[key]`."""
        return cast("Any", self._value_of((yield from self._read())))[key]

    def _elements(self) -> Steps[Iterable[Any]]:
        return cast("Iterable[Any]", self._value_of((yield from self._read())))
