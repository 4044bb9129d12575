"""Futures that a set orders in the same way in every run."""

from __future__ import annotations

from typing import Any, TypeVar

from rejoin.testing.simulation._scheduler import current, is_simulated

N = TypeVar("N", bound="Numbered")


class Numbered:
    """The `wait` functions of futures return sets, and the default hash is an address."""

    _number: int

    def __new__(cls: type[N], *_: Any, **__: Any) -> N:
        instance = super().__new__(cls)
        instance._number = next(current().numbers) if is_simulated() else id(instance)
        return instance

    def __hash__(self) -> int:
        return self._number
