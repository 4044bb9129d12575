"""Errors that show what to write when a reference is used as if it were its value."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Any, NoReturn
from urllib.parse import unquote

from rejoin._data.paths import split_type
from rejoin._link.modes import Async, Batch, Mode
from rejoin.errors import WrongType

if TYPE_CHECKING:
    from rejoin._data.ref import Ref

_ACCESSORS = {
    "register": "register({})",
    "multi_register": 'register({}, wins="all")',
    "max_register": 'register({}, wins="max")',
    "min_register": 'register({}, wins="min")',
    "enable_flag": "flag({})",
    "disable_flag": 'flag({}, wins="off")',
    "remove_wins_set": 'set({}, wins="remove")',
}
_TYPES_BY_METHOD = {
    "add": ("counter", "set"),
    "discard": ("set",),
    **dict.fromkeys(("take", "transfer", "rights", "ask"), ("bounded_counter",)),
    **dict.fromkeys(("splice", "mark", "spans"), ("text",)),
    **dict.fromkeys(("increment", "score", "rank"), ("sorted_set",)),
    **dict.fromkeys(("move", "slice"), ("list",)),
}
_OPERATORS = ("add", "sub", "mul", "truediv", "floordiv", "mod", "pow", "and", "or", "xor")
_OF_VALUES = ("lt", "le", "gt", "ge", "neg", "abs", "round", "int", "float")


class NoAttribute(WrongType, AttributeError):
    """The reference has no such method."""


def expression(ref: Ref[Any, Mode], path: str | None = None, *, reading: bool = False) -> str:
    """The Python expression for a reference, or for another path from the same origin."""
    if inside := ref._inside:
        text = f"{expression(inside.container, reading=reading)}[{json.dumps(inside.key)}]"
    else:
        text = "t" if isinstance(ref._mode, Batch) and not reading else "space"
    for step in (ref._path if path is None else path).split("/")[1:]:
        _, kind, name = split_type(step)
        quoted = json.dumps(unquote(name), ensure_ascii=False)
        if kind in ("", "map"):
            text += f"[{quoted}]"
        elif name:
            text += "." + _ACCESSORS.get(kind, kind + "({})").format(quoted)
    return text


def call(ref: Ref[Any, Mode], method: str = "value()", path: str | None = None) -> str:
    text = f"{expression(ref, path, reading=method == 'value()')}.{method}"
    return f"await {text}" if isinstance(ref._mode, Async) else text


def not_a_value(ref: Ref[Any, Mode], also: str = "") -> WrongType:
    return WrongType(f"this is a reference, not a value; write `{call(ref)}`{also}", ref.path)


def other_type(ref: Ref[Any, Mode], kind: str) -> WrongType:
    parent, wanted, name = split_type(ref._path)
    plain = f"{parent}/{name}"
    use = expression(ref, plain if kind == "register" else f"{parent}/{kind}:{name}")
    held = "a single value" if kind == "register" else f"a {kind}"
    change = f"remove it first with `{call(ref, 'delete()', plain)}`"
    return WrongType(
        f"the name holds {held}, not a {wanted}; use it as `{use}`, or {change}", ref.path
    )


def no_attribute(ref: Ref[Any, Mode], name: str) -> AttributeError:
    missing = f"{type(ref).__name__!r} object has no attribute {name!r}"
    if name.startswith("_"):
        return AttributeError(missing)
    parent, kind, last = split_type(ref._path)
    value = call(ref)
    if name in _TYPES_BY_METHOD and last and not kind:
        ways = (call(ref, f"{name}(...)", f"{parent}/{to}:{last}") for to in _TYPES_BY_METHOD[name])
        advice = "name the data type: " + " or ".join(f"`{way}`" for way in ways)
    elif name in ("sort", "reverse", "popitem"):
        advice = f"write `copy = {value}`, `copy.{name}()` and `{call(ref, 'put(copy)')}`"
    elif any(hasattr(builtin, name) for builtin in (str, list, dict, set, int, float)):
        owner = f"({value})" if isinstance(ref._mode, Async) else value
        advice = f"to call it on a copy of the value, write `{owner}.{name}(...)`"
    elif hasattr(type(ref), "keys"):
        advice = f"for the child of that name, write `{expression(ref)}[{json.dumps(name)}]`"
    else:
        own = sorted(method for method in dir(type(ref)) if not method.startswith("_"))
        advice = f"it has {', '.join(own)}"
    return NoAttribute(f"{missing}; {advice}", ref.path)


class Refusals:
    """Defined at run time only, so that type checkers still report these mistakes."""


def _refuse(self: Ref[Any, Mode], *_: object) -> NoReturn:
    raise not_a_value(self)


def _getattr(self: Ref[Any, Mode], name: str) -> NoReturn:
    raise no_attribute(self, name)


for _name in (*_OPERATORS, *(f"r{name}" for name in _OPERATORS), *_OF_VALUES):
    setattr(Refusals, f"__{_name}__", _refuse)
setattr(Refusals, "__getattr__", _getattr)  # noqa: B010
