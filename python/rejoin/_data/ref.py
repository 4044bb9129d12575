"""What can be done at any path, whatever type is there."""

from __future__ import annotations

import copy
import functools
from collections.abc import Callable, Coroutine
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Any, Concatenate, Generic, Protocol, cast, overload

from rejoin._data import history
from rejoin._data.commit import Receipt, Reverted, commit
from rejoin._data.history import MISSING, Difference, Event, Reason, Version, version_text
from rejoin._data.paths import names_of, path
from rejoin._data.values import pack, unpack
from rejoin._data.watch import Watch
from rejoin._link.modes import Async, Batch, Handle, M, Mode, P, Sync, T, T_co, calls
from rejoin._link.wire import Json, Steps, given, milliseconds
from rejoin.errors import NotFound, WrongType

_VALUE_TYPES = (str, bytes, int, float, list, dict, set)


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
    """The same for a write with a result: `steps` yields one operation, and is sent its result."""

    @functools.wraps(steps)
    def method(self: Ref[Any, Mode], /, *args: P.args, **kwargs: P.kwargs) -> Any:
        taking = steps(self, *args, **kwargs)
        operations = [next(taking)]
        if isinstance(self._mode, Batch):
            return self._write(operations)

        def commit_and_finish() -> Steps[Any]:
            receipt = yield from commit(self._mode, self._fields, self._from_root(operations))
            try:
                taking.send(receipt._answer["results"][0])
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
    name: str
    operation: Json
    read: Callable[[], Steps[Any]]


class Ref(Handle[M], Generic[T_co, M]):
    """Names a place in a space. It holds no data: each call asks the node."""

    _nothing: Any = MISSING  # what the type reads as before its first write

    def __init__(self, mode: M, fields: Json, path: str, inside: Inside | None = None) -> None:
        self._mode = mode
        self._fields = fields  # the space, and what else each commit says
        self._path = path
        self._inside = inside

    @property
    def path(self) -> str:
        if self._inside:
            return f"{self._inside.container.path}/{self._inside.name}{self._path}"
        return self._path or "/"

    @calls
    def value(self, default: Any = MISSING) -> Steps[T_co]:
        """A copy of what is there. Otherwise `default`, the type's empty value, or `NotFound`."""
        return self._value_of((yield from self._read()), default)

    @calls
    def exists(self) -> Steps[bool]:
        return (yield from self._read("type")) is not MISSING

    def expect(self: Ref[Any, Batch], value: object) -> None:
        """The transaction raises `Conflict` unless this node shows `value` here, or `MISSING`."""
        if not isinstance(self._mode, Batch):
            raise WrongType("only a transaction has conditions: t[name].expect(value)", self.path)
        self._mode.check_open()
        condition: Json = {"path": self._whole_path()}
        if value is MISSING:
            condition["exists"] = False
        else:
            condition["equals"] = self._to_json(value)
        self._mode.conditions.append(condition)

    @writes
    def delete(self) -> list[Json]:
        """Removes it, with all below. What others write there meanwhile stays."""
        return self._removal()

    @writes
    def expire(self, when: float | timedelta | datetime) -> list[Json]:
        """It is gone at all nodes after so many seconds, or at that time. Write it first."""
        if isinstance(when, datetime):
            return self._op("expire", at_ms=round(when.timestamp() * 1000))
        return self._op("expire", in_ms=duration_ms(when))

    @writes
    def persist(self) -> list[Json]:
        """Takes its expiry away."""
        return self._op("persist")

    @calls
    def expiry(self) -> Steps[datetime | None]:
        """When it, or a map above it, expires."""
        found = yield from self._read("expiry")
        return None if found in (None, MISSING) else history.time_of(found)

    def watch(self, *names: str, values: bool = True, timeout: float | None = None) -> Watch[M]:
        """Changes here, or below `names`, by whomever. `Timeout` after so long without one."""
        if isinstance(self._mode, Batch):
            raise WrongType("a transaction only writes; watch through its space", self.path)
        request = self._request("watch", values=values)
        request["path"] = self._path + path(*names) or "/"
        return Watch(self._mode, request, timeout)

    @calls
    def history(self, limit: int = 100, until: Version = "now") -> Steps[list[Event]]:
        """The events that wrote here, the newest first."""
        answer = yield self._request("history", limit=limit, until=version_text(until))
        return [history.event_of(told) for told in answer["events"]]

    @calls
    def why(self) -> Steps[list[Reason]]:
        """For each part of what is here: who wrote it, and over what."""
        answer = yield self._request("why")
        return [history.reason_of(told, told["path"]) for told in answer["reasons"]]

    @calls
    def at(self, version: Version) -> Steps[T_co]:
        """What was here then."""
        answer = yield self._request("at", version=version_text(version))
        return self._value_of(answer["json"])

    @calls
    def diff(self, since: Version, until: Version = "now") -> Steps[list[Difference]]:
        versions = {"from": version_text(since), "to": version_text(until)}
        answer = yield self._request("diff", **versions)
        return [history.difference_of(told) for told in answer["differences"]]

    @calls
    def undo(self, author: str | None = None) -> Steps[Reverted[M]]:
        """Undoes the last thing that `author`, or the space's, wrote here."""
        answer = yield self._fields | self._request("undo", author=author)
        return Reverted(self._mode, self._fields["space"], answer)

    @calls
    def redo(self, author: str | None = None) -> Steps[Reverted[M]]:
        answer = yield self._fields | self._request("redo", author=author)
        return Reverted(self._mode, self._fields["space"], answer)

    @calls
    def erase(self, note: str | None = None) -> Steps[Receipt[M]]:
        """Has all members destroy what stands and ever stood here, in their histories too."""
        answer = yield self._fields | self._request("erase", note=note)
        return Receipt(self._mode, self._fields["space"], answer)

    def __bool__(self) -> bool:
        if self._path or self._inside:
            raise WrongType("this only names a place; ask its value() or exists()", self.path)
        return True

    def __eq__(self, other: object) -> bool:
        if (self._path or self._inside) and isinstance(other, _VALUE_TYPES):
            raise WrongType("this only names a place; compare its value()", self.path)
        return self is other

    __hash__ = object.__hash__

    def __repr__(self) -> str:
        return f"<{type(self).__name__} {self.path} of {self._fields['space']!r}>"

    def _op(self, op: str, /, **fields: object) -> list[Json]:
        return [{"op": op, "path": self._path or "/", **fields}]

    def _removal(self) -> list[Json]:
        return self._op("remove")

    def _write(self, operations: list[Json]) -> Any:
        if self._inside:
            operations = self._from_root(operations)
        if isinstance(self._mode, Batch):
            self._mode.check_open()
            self._mode.operations += operations
            return None
        return self._mode.run(commit(self._mode, self._fields, operations))

    def _from_root(self, operations: list[Json]) -> list[Json]:
        if not self._inside:
            return operations
        return self._inside.container._from_root([{**self._inside.operation, "ops": operations}])

    def _whole_path(self) -> str:
        if self._inside:
            raise WrongType("this cannot be asked inside a list or tree; ask the whole", self.path)
        return self.path

    def _request(self, command: str, **fields: object) -> Json:
        return given(
            command=command, space=self._fields["space"], path=self._whole_path(), **fields
        )

    def _read(self, what: str = "value", /, **fields: object) -> Steps[Any]:
        """As the admin command `read` has it, or `MISSING`."""
        if self._inside and what in ("value", "type") and not fields:
            found = yield from self._inside.read()
            for name in names_of(self._path):
                found = found.get(name, MISSING) if isinstance(found, dict) else MISSING
            return found
        query = {"path": self._whole_path(), "as": what, **fields}
        answer = yield {"command": "read", "space": self._fields["space"], "paths": [query]}
        result = answer["results"][0]
        return result.get("value") if result else MISSING

    def _value_of(self, found: Any, default: Any = MISSING) -> T_co:
        if found is not MISSING:
            return self._convert(unpack(found))
        if default is not MISSING:
            return cast("T_co", default)
        if self._nothing is MISSING:
            raise NotFound(f"nothing is there in space {self._fields['space']}", self.path)
        return self._convert(copy.copy(self._nothing))

    def _to_json(self, value: object) -> Any:
        return pack(value, self.path)

    def _convert(self, value: Any) -> T_co:
        return cast("T_co", value)


class Sized(Ref[T_co, M]):
    @calls
    def size(self) -> Steps[int]:
        """How many children, elements or code points it has. They are not fetched."""
        found = yield from self._read("value" if self._inside else "size")
        return 0 if found is MISSING else len(found) if self._inside else int(found)

    def __len__(self: Sized[Any, Sync]) -> int:
        self._refuse_async("await x.size()")
        return self.size()
