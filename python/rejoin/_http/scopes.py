"""The causal tokens of the views that `Space.scoped` returns."""

from __future__ import annotations

import time

from rejoin._http.tokens import Tokens

_KEYS_MIN = 10_000
_SECONDS_MIN = 300.0

_Generation = dict[tuple[str, str], Tokens]


class Scopes:
    """Tokens by space and key, in two generations. Using a key moves it to the young one."""

    def __init__(self) -> None:
        # The next generation exists in advance, so that threads which rotate at once agree on it.
        self._state: tuple[_Generation, _Generation, _Generation, float]
        self._state = {}, {}, {}, time.monotonic()

    def tokens_of(self, space: str, key: str) -> Tokens:
        old, young, following, began = self._state
        if tokens := young.get((space, key)):
            return tokens
        tokens = young.setdefault((space, key), old.get((space, key)) or Tokens())
        if len(young) > _KEYS_MIN and time.monotonic() - began >= _SECONDS_MIN:
            self._state = young, following, {}, time.monotonic()
        return tokens

    def reset(self, space: str | None, key: str | None) -> None:
        """Drop the tokens of a space and a key. None matches all."""
        for generation in self._state[:2]:
            for name in generation.copy():
                if space in (None, name[0]) and key in (None, name[1]):
                    generation.pop(name, None)
