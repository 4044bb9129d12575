"""Maps, lists, logs and trees: the types that hold others."""

from __future__ import annotations

import builtins
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from typing import Any, Literal

from rejoin._data.cells import BoundedCounter, Counter, Flag, Register, Set
from rejoin._data.history import MISSING
from rejoin._data.paths import escape
from rejoin._data.ref import Inside, Sized, takes, writes
from rejoin._data.text import Text
from rejoin._data.values import Scalar, pack, pack_scalar
from rejoin._link.modes import Batch, M, Sync, calls
from rejoin._link.wire import Json, Steps, given
from rejoin.errors import InvalidArgument, OutOfRange, WrongType

_REGISTERS = {
    "latest": "register",
    "all": "multi_register",
    "max": "max_register",
    "min": "min_register",
}
_FLAGS = {"on": "enable_flag", "off": "disable_flag"}
_SETS = {"add": "set", "remove": "remove_wins_set"}


class Place(Sized[Any, M]):
    """Whatever is under a name. It becomes a map when something is written below it."""

    def __getitem__(self, name: str) -> Place[M]:
        if type(name) is str and name.isalnum():
            return Place(self._mode, self._fields, f"{self._path}/{name}", self._inside)
        if isinstance(name, (int, slice)):
            raise WrongType(
                f"a name must be a str, not {name!r}; for a list say .list(name)[index]", self.path
            )
        if name == "":
            raise InvalidArgument("a name must not be empty", self.path)
        return Place(self._mode, self._fields, f"{self._path}/{escape(name)}", self._inside)

    def __setitem__(self: Place[Sync | Batch], name: str, value: object) -> None:
        self._refuse_async("await x[name].put(value)")
        self._write(self[name]._put(value))

    def __delitem__(self: Place[Sync | Batch], name: str) -> None:
        self._refuse_async("await x[name].delete()")
        self._write(self[name]._removal())

    def __contains__(self: Place[Sync], name: object) -> bool:
        self._refuse_async("await x[name].exists()")
        if not self._is_map():
            return name in self.value()
        return isinstance(name, str) and name != "" and self[name].exists()

    def __iter__(self: Place[Sync]) -> Iterator[Any]:
        self._refuse_async("await x.keys()")
        return iter(self.keys() if self._is_map() else self.value())

    @calls
    def get(self, name: str, default: Any = None) -> Steps[Any]:
        """The value of a child."""
        found = yield from self[name]._read()
        return default if found is MISSING else self._value_of(found)

    @calls
    def keys(self, prefix: str = "") -> Steps[builtins.list[str]]:
        """The names of the children, sorted."""
        found = yield from self._read() if self._inside else self._read("names", prefix=prefix)
        return [] if found is MISSING else [name for name in found if name.startswith(prefix)]

    @writes
    def put(self, value: object) -> builtins.list[Json]:
        """Dicts become maps, and lists lists. Only what differs is written."""
        return self._put(value)

    @writes
    def update(self, children: Mapping[str, object]) -> builtins.list[Json]:
        """Puts these children, and leaves the others."""
        if not isinstance(children, Mapping):
            raise WrongType(f"expected a dict, and got a {type(children).__name__}", self.path)
        return [self[name]._put(value)[0] for name, value in children.items()]

    def register(
        self, name: str, *, wins: Literal["latest", "all", "max", "min"] = "latest"
    ) -> Register[M]:
        """With "all" its value is a list of those that were written concurrently."""
        return Register(*self._child(_kind(_REGISTERS, wins), name))

    def counter(self, name: str) -> Counter[M]:
        return Counter(*self._child("counter", name))

    def bounded_counter(self, name: str) -> BoundedCounter[M]:
        return BoundedCounter(*self._child("bounded_counter", name))

    def flag(self, name: str, *, wins: Literal["on", "off"] = "on") -> Flag[M]:
        return Flag(*self._child(_kind(_FLAGS, wins), name))

    def set(self, name: str, *, wins: Literal["add", "remove"] = "add") -> Set[M]:
        return Set(*self._child(_kind(_SETS, wins), name))

    def list(self, name: str) -> List[M]:
        return List(*self._child("list", name))

    def log(self, name: str) -> Log[M]:
        return Log(*self._child("log", name))

    def text(self, name: str) -> Text[M]:
        return Text(*self._child("text", name))

    def tree(self, name: str) -> Tree[M]:
        return Tree(*self._child("tree", name))

    def _is_map(self) -> bool:
        found = self._mode.run(self._read("type"))  # inside an element that is the value
        return found is MISSING or (isinstance(found, dict) if self._inside else found == "map")

    def _child(self, kind: str, name: str) -> tuple[M, Json, str, Inside | None]:
        return self._mode, self._fields, f"{self._path}/{kind}:{escape(name)}", self._inside

    def _removal(self) -> builtins.list[Json]:
        if self._path:
            return self._op("delete")
        raise InvalidArgument(
            "to empty it say put({}); an element is removed through its list or tree", self.path
        )

    def _put(self, value: object) -> builtins.list[Json]:
        return self._op("put", value=pack(value, self.path.rstrip("/")))


def _kind(kinds: dict[str, str], wins: str) -> str:
    if wins not in kinds:
        raise InvalidArgument(f"expected one of {', '.join(kinds)}, and got {wins!r}", "wins")
    return kinds[wins]


class _Sequence(Sized[list[Any], M]):
    _nothing = ()

    @calls
    def slice(self, start: int = 0, stop: int | None = None) -> Steps[list[Any]]:
        """`value()[start:stop]`, without fetching the rest."""
        return (yield from self._slice(start, stop))

    def __iter__(self: _Sequence[Sync]) -> Iterator[Any]:
        self._refuse_async("await x.value()")
        return iter(self.value())

    def __reversed__(self: _Sequence[Sync]) -> Iterator[Any]:
        return iter([*self][::-1])

    def _slice(self, start: int, stop: int | None) -> Steps[list[Any]]:
        if self._inside:
            return self._value_of((yield from self._read()))[start:stop]
        return self._value_of((yield from self._read(**given(**{"from": start, "to": stop}))))

    def _convert(self, value: Any) -> list[Any]:
        return list(value)


class Log(_Sequence[M]):
    """Scalars that are only appended. An entry stands behind all that its writer had seen."""

    @writes
    def append(self, entry: Scalar) -> list[Json]:
        return self._op("push", value=pack_scalar(entry, self.path))

    @writes
    def extend(self, entries: Iterable[Scalar]) -> list[Json]:
        return self._op("push", values=[pack_scalar(entry, self.path) for entry in entries])


class List(_Sequence[M]):
    """Concurrent insertions are all kept, and each writer's stay together."""

    def __getitem__(self, index: int) -> Place[M]:
        """The element that is there when it is used. Where it is a dict, it can be written in."""
        if not isinstance(index, int):
            raise WrongType("an index must be an int; for several say slice(a, b)", self.path)

        def read() -> Steps[Any]:
            found = yield from self._slice(index, index + 1 or None)
            return found[0] if found else MISSING

        inside = Inside(self, str(index), self._op("within", from_end=True, index=index)[0], read)
        return Place(self._mode, self._fields, "", inside)

    def __delitem__(self: List[Sync | Batch], index: int) -> None:
        self._refuse_async("await x.pop(index)")
        self._write(self._op("erase", from_end=True, index=index))

    def __setitem__(self: List[Sync | Batch], index: int, element: object) -> None:
        self._refuse_async("async with space.transaction()")
        self._write(
            self._op("insert", from_end=True, index=index, value=pack(element, self.path))
            + self._op("erase", from_end=True, index=index if index < 0 else index + 1)
        )

    @writes
    def append(self, element: object) -> list[Json]:
        return self._op("push", value=pack(element, self.path))

    @writes
    def extend(self, elements: Iterable[object]) -> list[Json]:
        return self._op("push", values=pack(list(elements), self.path))

    @writes
    def insert(self, index: int, element: object) -> list[Json]:
        return self._op("insert", from_end=True, index=index, value=pack(element, self.path))

    @writes
    def move(self, index: int, to: int) -> list[Json]:
        """The element keeps what others write in it meanwhile."""
        return self._op("move", from_end=True, **{"from": index, "to": to})

    @takes
    def pop(self, index: int = -1) -> Steps[Any]:
        """Two nodes that do not hear each other may pop the same element."""
        result = yield self._op("pop", index=index)[0]
        if not result:
            raise OutOfRange("pop from an empty list", self.path)
        return self._value_of([result["value"]])[0]


@dataclass(frozen=True)
class TreeNode:
    """`parent` is empty at the top."""

    name: str
    parent: str
    properties: dict[str, Any]


class Tree(Sized[list[TreeNode], M]):
    """Concurrent moves never make a cycle. Its value has each node after its parent."""

    _nothing = None

    def __getitem__(self, name: str) -> Place[M]:
        """The properties of a node."""

        def read() -> Steps[Any]:
            nodes = self._value_of((yield from self._read()))
            return next((node.properties for node in nodes if node.name == name), MISSING)

        inside = Inside(self, escape(name), self._op("within_node", name=name)[0], read)
        return Place(self._mode, self._fields, "", inside)

    def __iter__(self: Tree[Sync]) -> Iterator[str]:
        self._refuse_async("await x.value()")
        return (node.name for node in self.value())

    @writes
    def add(self, name: str, parent: str = "", index: int | None = None) -> list[Json]:
        return self._op("create_node", **given(name=name, parent=parent, index=index))

    @writes
    def move(self, name: str, parent: str = "", index: int | None = None) -> list[Json]:
        return self._op("move_node", **given(name=name, parent=parent, index=index))

    @writes
    def remove(self, name: str) -> list[Json]:
        """With all below it."""
        return self._op("remove_node", name=name)

    def _convert(self, value: Any) -> list[TreeNode]:
        return [
            TreeNode(node["name"], node.get("parent", ""), node.get("properties", {}))
            for node in (value["$tree"] if value else ())
        ]
