"""Keeps a typed write from creating a second, hidden value under a name that is in use.

A guard precedes the write and fails the commit if the name holds only another type. The commit is
then tried again with a conversion where one is safe, such as an assigned 0 that becomes a counter.
"""

from __future__ import annotations

from itertools import islice
from typing import TYPE_CHECKING, Any

from rejoin._data import hints
from rejoin._data.commit import Receipt, commit
from rejoin._data.history import MISSING
from rejoin._data.paths import names_of, split_type
from rejoin._data.values import pack
from rejoin._link.modes import Mode
from rejoin._link.wire import Json, Steps
from rejoin.errors import WrongType

if TYPE_CHECKING:
    from rejoin._data.ref import Ref

_EMPTY: dict[str, tuple[object, ...]] = {
    "counter": (0,),
    "bounded_counter": (0,),
    "enable_flag": (False,),
    "disable_flag": (False,),
    "text": ("",),
    "set": ([],),
    "remove_wins_set": ([],),
    "log": ([],),
    "tree": ([], {}),
    "sorted_set": ([], {}),
}


class Guard(dict[str, Any]):
    """A `when` operation for the typed reference `ref`."""

    def __init__(self, ref: Ref[Any, Mode], *, assigns: bool) -> None:
        self.ref = ref
        self.assigns = assigns
        parent, self.kind, name = split_type(ref._path)
        self.name_path = f"{parent}/{name}"
        self.register = f"{parent}/register:{name}"
        self._taken = [
            {"path": ref._path, "exists": False},
            {"path": self.name_path, "exists": True},
        ]
        # No operation just fails, but this one always does: `wrong_type`, with its path.
        self._fail = {"op": "reset", "path": self.register}
        super().__init__({"op": "when", "if": self._taken, "ops": [self._fail]})

    def allow(self, kind: str | None, value: Any) -> bool:
        """Convert this value if that is safe. Returns whether the guard changed."""
        steps: list[Json] = []
        if converts(self.kind, kind, value) or (self.assigns and kind == "register"):
            parent, _, name = split_type(self.ref._path)
            former = f"{parent}/{kind}:{name}"
            conversion: list[Json] = [{"op": "remove", "path": former}]
            if value and not self.assigns:
                conversion.append({"op": "put", "path": self.ref._path, "value": value})
            steps.append(
                {"op": "when", "if": [{"path": former, "equals": value}], "ops": conversion}
            )
        steps.append({"op": "when", "if": self._taken, "ops": [self._fail]})
        changed = len(steps) > 1 and steps != self["ops"]
        self["ops"] = steps
        return changed


def converts(wanted: str, kind: str | None, value: Any) -> bool:
    """Whether an assigned value can become the initial value of another type without loss.

    Text is converted only if it is empty: two regions that converted it would both insert it.
    """
    if kind not in ("register", "list", "map"):
        return False
    if value is None or (wanted == "counter" and type(value) is int and abs(value) < 2**63):
        return True
    return any(type(value) is type(empty) and value == empty for empty in _EMPTY.get(wanted, ()))


def kind_of(value: Any) -> str:
    """The type that assigning this JSON value creates."""
    if isinstance(value, dict) and not (len(value) == 1 and value.keys() & {"$bytes", "$double"}):
        return "map"
    return "list" if isinstance(value, list) else "register"


def occupants(refs: list[Ref[Any, Mode]]) -> Steps[list[tuple[str | None, Any]]]:
    """The type under each reference's name, and enough of the value for `converts`."""
    queries: list[Json] = []
    for parent, _, name in (split_type(ref._path) for ref in refs if not ref._inside):
        queries += [
            {"path": f"{parent}/{name}", "as": "type"},
            {"path": f"{parent}/register:{name}"},
            {"path": f"{parent}/list:{name}", "to": 1},
            {"path": f"{parent}/map:{name}", "to": 1},
        ]
    answer = yield {"command": "read", "space": refs[0]._fields["space"], "paths": queries}
    results = iter(answer["results"])
    found: list[tuple[str | None, Any]] = []
    for ref in refs:
        if ref._inside:
            value = yield from ref._read_inside()
            value = value if value is MISSING else pack(value, ref.path)
            kind = None if value is MISSING else kind_of(value)
        else:
            shown, *values = islice(results, 4)
            kind = shown and shown["type"]
            value = next((one["value"] for one in values if one and one["type"] == kind), MISSING)
        found.append((kind, value))
    return found


def commit_guarded(
    mode: Mode, fields: Json, operations: list[Json], guards: list[Guard]
) -> Steps[Receipt[Any]]:
    is_repeated = False
    while True:
        try:
            return (yield from commit(mode, fields, operations))
        except WrongType as error:
            failed = [g for g in guards if names_of(g.register) == names_of(error.where)]
            if not failed:
                raise
            found = yield from occupants([guard.ref for guard in guards])
            found = _after_assignments(operations, guards, found)
            changed = {id(g) for g, one in zip(guards, found, strict=True) if g.allow(*one)}
            if changed & set(map(id, failed)):
                continue
            for guard, (kind, _) in zip(guards, found, strict=True):
                if any(guard is one for one in failed) and kind not in (None, guard.kind):
                    raise hints.other_type(guard.ref, str(kind)) from None
            if is_repeated:
                raise
            is_repeated = True  # another client may have converted or removed the value


def _after_assignments(
    operations: list[Json], guards: list[Guard], found: list[tuple[str | None, Any]]
) -> list[tuple[str | None, Any]]:
    """Corrects `found` by what the transaction itself assigns before each guard."""
    corrected = {id(guard): one for guard, one in zip(guards, found, strict=True)}
    assigned: dict[tuple[str, ...], tuple[int, Any]] = {}
    for number, operation in enumerate(operations):
        if operation["op"] == "put" and ":" not in operation["path"]:
            assigned[names_of(operation["path"])] = number, operation["value"]
        elif isinstance(operation, Guard):
            names = names_of(operation.name_path)
            above = [names[:depth] for depth in range(len(names) + 1) if names[:depth] in assigned]
            if above:
                last = max(above, key=lambda prefix: assigned[prefix][0])
                value = assigned[last][1]
                for name in names[len(last) :]:
                    value = value.get(name, MISSING) if isinstance(value, dict) else MISSING
                corrected[id(operation)] = None if value is MISSING else kind_of(value), value
    return list(corrected.values())
