"""The agent and step on whose behalf code runs, with their random streams."""

from __future__ import annotations

from collections.abc import Callable
from contextvars import ContextVar
from random import Random
from typing import TypeVar

T = TypeVar("T")


class Actor:
    """Each use has its own stream, so that a retry's jitter does not change the test's choices."""

    def __init__(self, key: str, name: str = "") -> None:
        self.name = name
        self.choices = Random(f"{key}/choices")
        self.module = Random(f"{key}/module")
        self.entropy = Random(f"{key}/entropy")


current: ContextVar[Actor] = ContextVar("actor")
_fallback = Actor("")


def reset(seed: int) -> None:
    """Set the actor of code that is outside any step, or runs in an empty context."""
    global _fallback
    _fallback = Actor(str(seed))


def get() -> Actor:
    return current.get(_fallback)


def bound(function: Callable[[], T]) -> Callable[[], T]:
    """Return a function that runs as the current actor in another thread."""
    actor = get()

    def run() -> T:
        current.set(actor)
        return function()

    return run
