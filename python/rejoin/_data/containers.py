"""References by name alone, which behave like the dict or list that they refer to."""

from __future__ import annotations

import builtins
import functools
from collections.abc import Iterable, Mapping
from typing import Any, Literal, cast, overload

from rejoin._data import hints
from rejoin._data.cells import BoundedCounter, Counter, Flag, FloatCounter, Register, Set
from rejoin._data.history import MISSING
from rejoin._data.paths import escape, split_type
from rejoin._data.ref import Inside, Sized, Write, writes
from rejoin._data.sequences import List, Log
from rejoin._data.sorted_set import SortedSet
from rejoin._data.text import Text
from rejoin._data.tree import Tree
from rejoin._data.values import pack, unpack
from rejoin._link.modes import Batch, Call, M, Mode, Sync, calls
from rejoin._link.wire import Json, Steps
from rejoin.errors import InvalidArgument, NotFound, OutOfRange, WrongType

_REGISTERS = {
    "latest": "register",
    "all": "multi_register",
    "max": "max_register",
    "min": "min_register",
}
_FLAGS = {"on": "enable_flag", "off": "disable_flag"}
_SETS = {"add": "set", "remove": "remove_wins_set"}
_EMPTY: dict[str, object] = {"map": {}, "list": [], "set": [], "remove_wins_set": [], "text": ""}


def _on_list(method: Any) -> Any:
    """Makes a method of `Place` from one of `List`."""

    @functools.wraps(method)
    def delegate(self: Place[Mode], /, *args: object, **kwargs: object) -> Any:
        return method(self._list(), *args, **kwargs)

    return delegate


class Place(Sized[Any, M]):
    """The value under a name, of any type. Writing below it makes it a map.

    The methods of `dict` and `list` read and write through to the node. They return copies.
    """

    @overload
    def __getitem__(self, name: str | int) -> Place[M]: ...
    @overload
    def __getitem__(self, name: builtins.slice) -> Any: ...
    def __getitem__(self, name: str | int | builtins.slice) -> Any:
        if type(name) is str and name.isalnum():
            return Place(self._mode, self._fields, f"{self._path}/{name}", self._inside)
        if self._is_index(name):
            return self._list()[name] if isinstance(name, int) else self._mode.run(self._part(name))
        if name == "":
            raise InvalidArgument("a name must not be empty", self.path)
        path = f"{self._path}/{escape(cast('str', name))}"
        return Place(self._mode, self._fields, path, self._inside)

    def __setitem__(self: Place[Sync | Batch], name: str | int, value: object) -> None:
        if self._is_index(name):
            self._list()[name] = value
            return
        child = self[name]
        child._refuse_blocking("put(value)")
        if not child._is_same(value):  # `x[name] += 1` has written already
            self._write(child._put(value))

    def __delitem__(self: Place[Sync | Batch], name: str | int | builtins.slice) -> None:
        if self._is_index(name):
            del self._list()[name]
            return
        child = self[name]
        child._refuse_blocking("delete()")
        self._write(child._removal())

    def __contains__(self: Place[Sync], name: object) -> bool:
        self._refuse_blocking("exists()", f"{self._path}/{escape(str(name))}")
        if not self._mode.run(self._is_map()):
            return name in self._mode.run(self._members())
        return isinstance(name, str) and name != "" and self[name].exists()

    def __iadd__(self: Place[Sync | Batch], amount: Any) -> Any:
        """Add to a number, string or list. Concurrent additions to a number all count."""
        return self._add(amount)

    def __isub__(self: Place[Sync | Batch], amount: float) -> Any:
        return self._add(-amount)

    @calls
    def get(self, name: str, default: Any = None) -> Steps[Any]:
        """Return a copy of a child's value, or `default`."""
        found = yield from self[name]._read()
        return default if found is MISSING else self._value_of(found)

    @calls
    def keys(self, prefix: str = "") -> Steps[builtins.list[str]]:
        """Return the sorted names of the children."""
        return self._names(prefix)

    @calls
    def values(self) -> Steps[builtins.list[Any]]:
        """Return copies of the children's values, sorted by name."""
        return builtins.list((yield from self._children()).values())

    @calls
    def items(self) -> Steps[builtins.list[tuple[str, Any]]]:
        """Return the children's names with copies of their values, sorted by name."""
        return builtins.list((yield from self._children()).items())

    @writes
    def put(self, value: object) -> builtins.list[Json]:
        """Set the value, writing only what differs. Dicts become maps."""
        return self._put(value)

    @writes
    def update(
        self,
        /,
        children: Mapping[str, object] | Iterable[tuple[str, object]] = (),
        **more: object,
    ) -> builtins.list[Json]:
        """Set these children and leave the others unchanged."""
        try:
            wanted = dict(children.items() if isinstance(children, Mapping) else children, **more)
        except (TypeError, ValueError):
            raise WrongType(
                f"expected a dict, got a {type(children).__name__}; to add to a set, write "
                "`.set(name).update(elements)`",
                self.path,
            ) from None
        return [self._named(name)._put(value)[0] for name, value in wanted.items()]

    def setdefault(self, name: str, default: object = None) -> Any:
        """Set a child unless it exists.

        Returns a scalar as it is. Returns a reference for a list or map, and in a transaction, so
        that `setdefault(name, []).append(x)` writes to the node.
        """
        child = self._named(name)
        absent = {"path": child._path, "exists": False}
        operations = [{"op": "when", "if": [absent], "ops": child._put(default)}]
        if isinstance(self._mode, Batch):
            self._write(operations)
            return child

        def steps() -> Steps[Any]:
            if (found := (yield from child._read())) is MISSING:
                yield from self._commit(operations)
                found = yield from child._read()
            value = child._value_of(found, default)
            return child if isinstance(value, (dict, builtins.list)) else value

        return self._mode.run(steps())

    def pop(self, key: str | int = -1, default: Any = MISSING) -> Any:
        """Remove and return a map's child, by name, or a list's element, by index."""
        if self._is_index(key):
            return self._list().pop(key)
        child = self._named(key)

        def take(found: Any) -> tuple[builtins.list[Json], Any]:
            if found is MISSING and default is MISSING:
                raise NotFound(f"no such value in space {self._fields['space']}", child.path)
            return ([], default) if found is MISSING else (child._removal(), unpack(found))

        return self._mode.run(child._modify(take))

    def _clear(self) -> Any:
        """Empty a map, list, set or text. Concurrent additions of other nodes remain."""
        return self._local()._write(self._clearing())

    clear = cast("Write[[]]", _clear)

    def _clearing(self) -> builtins.list[Json]:
        if not self._path:
            is_list = {"path": "/list:", "exists": True}
            as_list = [{"op": "put", "path": "/list:", "value": []}]
            return [{"op": "when", "if": [is_list], "ops": as_list, "else": self._put({})}]
        has = {"path": self._path, "as": "type"}
        clearing = {kind: self._put(empty) for kind, empty in _EMPTY.items()}
        for kind in ("log", "sorted_set"):
            clearing[kind] = [{"op": o, "path": self._typed(kind)[2]} for o in ("remove", "create")]
        return [{"op": "when", "if": [has | {"equals": k}], "ops": o} for k, o in clearing.items()]

    append = cast("Write[[object]]", _on_list(vars(List)["append"]))
    extend = cast("Write[[Iterable[object]]]", _on_list(vars(List)["extend"]))
    insert = cast("Write[[int, object]]", _on_list(vars(List)["insert"]))
    remove = cast("Call[[object], None]", _on_list(vars(List)["remove"]))

    def register(
        self, name: str, *, wins: Literal["latest", "all", "max", "min"] = "latest"
    ) -> Register[M]:
        """Return a register. With `wins="all"`, its value is the list of concurrent writes."""
        return Register(*self._child(_kind(_REGISTERS, wins), name))

    def counter(self, name: str) -> Counter[M]:
        """Return the counter of that name."""
        return Counter(*self._child("counter", name))

    def float_counter(self, name: str) -> FloatCounter[M]:
        """Return the float counter of that name, such as a sum of costs."""
        return FloatCounter(self._mode, self._fields, self._named(name)._path, self._inside)

    def bounded_counter(self, name: str) -> BoundedCounter[M]:
        """Return the bounded counter of that name."""
        return BoundedCounter(*self._child("bounded_counter", name))

    def flag(self, name: str, *, wins: Literal["on", "off"] = "on") -> Flag[M]:
        """Return a flag. `wins` decides between concurrent writes."""
        return Flag(*self._child(_kind(_FLAGS, wins), name))

    def set(self, name: str, *, wins: Literal["add", "remove"] = "add") -> Set[M]:
        """Return a set. `wins` decides between a concurrent addition and removal."""
        return Set(*self._child(_kind(_SETS, wins), name))

    def sorted_set(self, name: str) -> SortedSet[M]:
        """Return the sorted set of that name."""
        return SortedSet(*self._child("sorted_set", name))

    def list(self, name: str) -> List[M]:
        """Return the list of that name."""
        return List(*self._child("list", name))

    def log(self, name: str) -> Log[M]:
        """Return the append-only log of that name."""
        return Log(*self._child("log", name))

    def text(self, name: str) -> Text[M]:
        """Return the collaborative text of that name."""
        return Text(*self._child("text", name))

    def tree(self, name: str) -> Tree[M]:
        """Return the tree of that name."""
        return Tree(*self._child("tree", name))

    def _is_map(self) -> Steps[bool]:
        found = yield from self._read("type")  # inside an element, this is the value
        return found is MISSING or (isinstance(found, dict) if self._inside else found == "map")

    def _names(self, prefix: str = "") -> Steps[builtins.list[str]]:
        if self._inside:
            return [name for name in (yield from self._children()) if name.startswith(prefix)]
        try:
            found = yield from self._read("names", prefix=prefix)
        except WrongType:
            raise self._not_a_map() from None
        return [] if found is MISSING else builtins.list(found)

    def _children(self) -> Steps[dict[str, Any]]:
        value = self._value_of((yield from self._read()), {})
        if not isinstance(value, dict):
            raise self._not_a_map()
        return value

    def _not_a_map(self) -> WrongType:
        return WrongType(f"the value is not a map; read it with `{hints.call(self)}`", self.path)

    def _elements(self) -> Steps[Iterable[Any]]:
        is_map = yield from self._is_map()
        return (yield from self._names() if is_map else self._members())

    def _members(self) -> Steps[Iterable[Any]]:
        """The elements of anything but a map, as its typed reference yields them."""
        value = yield from super()._elements()
        if isinstance(value, dict) and "$sorted_set" in value:
            return [entry["member"] for entry in value["$sorted_set"]]
        if isinstance(value, dict) and "$tree" in value:
            return [node["name"] for node in value["$tree"]]
        return value

    def _typed(self, kind: str) -> tuple[M, Json, str, Inside | None]:
        if not (self._path or self._inside):
            raise WrongType(f"a space is a map, not a {kind}; write `space[name]` first", self.path)
        parent, _, name = split_type(self._path)
        return self._mode, self._fields, f"{parent}/{kind}:{name}", self._inside

    def _list(self) -> Any:
        return List(*self._typed("list"))

    def _named(self, name: Any) -> Place[M]:
        escape(name)  # refuses an index
        return self[cast("str", name)]

    def _is_index(self, key: object) -> bool:
        return isinstance(key, (int, builtins.slice)) and bool(self._path or self._inside)

    def _add(self, amount: Any) -> Place[M]:
        if isinstance(amount, (builtins.list, tuple)):
            self._refuse_blocking("extend(elements)")
            self._list().extend(amount)
            return self
        if not self._path:
            raise hints.not_a_value(self, " and assign the result")
        counter: Any = Counter(*self._typed("counter"))
        counter._refuse_blocking("add(amount)")
        if _is_increment(amount):
            try:
                counter.add(amount)
                return self
            except (WrongType, OutOfRange):  # no counter can hold the value, so Python adds
                pass
        if isinstance(self._mode, Batch):
            raise hints.not_a_value(self, " and assign the result")

        def add(found: Any) -> tuple[builtins.list[Json], None]:
            return self._put(amount if found is MISSING else unpack(found) + amount), None

        self._mode.run(self._modify(add))
        return self

    def _child(self, kind: str, name: str) -> tuple[M, Json, str, Inside | None]:
        return self._mode, self._fields, f"{self._path}/{kind}:{escape(name)}", self._inside

    def _removal(self) -> builtins.list[Json]:
        if self._path:
            return self._op("delete")
        raise InvalidArgument(
            "cannot delete a space or an element this way; empty it with `put({})`, or remove "
            "the element through its list or tree",
            self.path,
        )

    def _put(self, value: object) -> builtins.list[Json]:
        # No name leads to the root, not even an empty one, so the caller has chosen the space.
        whole = {} if self._path or self._inside else {"replace_space": True}
        return self._op("put", value=pack(value, self.path.rstrip("/")), **whole)


def _is_increment(amount: object) -> bool:
    """Whether a counter can add this. It has 18 digits on each side of the decimal point."""
    if type(amount) is float:
        return amount == 0 or 1e-12 <= abs(amount) < 1e18
    return type(amount) is int and abs(amount) < 2**63


def _kind(kinds: dict[str, str], wins: str) -> str:
    if wins not in kinds:
        raise InvalidArgument(f"expected one of {', '.join(kinds)}, got {wins!r}", "wins")
    return kinds[wins]
