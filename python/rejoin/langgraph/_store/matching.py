"""Which items a filter finds, and which namespaces a condition."""

from __future__ import annotations

import operator
from collections.abc import Callable, Mapping
from typing import Any

from langgraph.store.base import MatchCondition

import rejoin

_OPERATORS = {f"${name}": getattr(operator, name) for name in ("eq", "ne", "gt", "lt")} | {
    "$gte": operator.ge,
    "$lte": operator.le,
}


def predicate(wanted: Any) -> Callable[[Any], bool]:
    """A dict asks for fields, also as "a.b", or compares by operators. All else is equality."""
    if not isinstance(wanted, Mapping):
        return _comparison("$eq", wanted)
    tests = [
        _comparison(key, each) if key.startswith("$") else _field(key, predicate(each))
        for key, each in wanted.items()
    ]
    return lambda value: all(test(value) for test in tests) if tests else isinstance(value, dict)


def _comparison(name: str, operand: Any) -> Callable[[Any], bool]:
    if name not in _OPERATORS:
        raise rejoin.InvalidArgument(
            f"filters have no {name} operator; use one of {', '.join(_OPERATORS)}"
        )
    operand = list(operand) if isinstance(operand, tuple) else operand

    def test(value: Any) -> bool:
        try:
            return bool(_OPERATORS[name](value, operand))
        except TypeError:  # the field is missing, or of another kind
            return False

    return test


def _field(key: str, test: Callable[[Any], bool]) -> Callable[[Any], bool]:
    def test_field(value: Any) -> bool:
        for name in [key] if isinstance(value, dict) and key in value else key.split("."):
            value = value.get(name) if isinstance(value, dict) else None
        return test(value)

    return test_field


def index_filter(field: str, wanted: Any) -> dict[str, dict[str, Any]]:
    """The comparisons that an index can do. They accept at least what `predicate` accepts."""
    conditions: dict[str, dict[str, Any]] = {}
    for key, each in (wanted if isinstance(wanted, Mapping) else {"$eq": wanted}).items():
        if "$" not in key and _is_short(below := f"{field}.{key}"):
            conditions = index_filter(below, each) | conditions
        elif key in _OPERATORS and key != "$ne" and _is_indexed(each):
            conditions.setdefault(field, {})[key] = each
    return conditions


def _is_short(text: str) -> bool:
    return text.isprintable() and len(text.encode()) < 255


def _is_indexed(operand: Any) -> bool:
    if type(operand) is str:
        return _is_short(operand)
    return type(operand) in (bool, int, float) and abs(operand) < 2**62


def fits(namespace: tuple[str, ...], condition: MatchCondition) -> bool:
    spare = len(namespace) - len(condition.path)
    labels = namespace[spare:] if condition.match_type == "suffix" else namespace
    return spare >= 0 and all(
        wanted in ("*", label) for wanted, label in zip(condition.path, labels, strict=False)
    )
