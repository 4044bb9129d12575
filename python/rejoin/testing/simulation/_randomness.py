"""Derives random numbers and ids from the seed."""

from __future__ import annotations

import importlib
import os
import random
import sys
import time
import uuid
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import Any

from rejoin.testing.simulation import _actor
from rejoin.testing.simulation._scheduler import Replacement, replace

# These keep ids increasing, so a value from real time or an earlier run would change every id.
_LAST_TIMESTAMPS = {
    "uuid": ("_last_timestamp", "_last_timestamp_v6", "_last_timestamp_v7"),
    "langgraph.checkpoint.base.id": ("_last_v6_timestamp",),
    "pydantic_ai._uuid": ("_last_timestamp_v7",),
}
_MODULE_FUNCTIONS = [name for name in random.__all__ if hasattr(getattr(random, name), "__self__")]


@contextmanager
def seeded(seed: int) -> Iterator[None]:
    """Also seeds the generator behind functions that were imported with `from random import`."""
    state = random.getstate()
    random.seed(seed)
    _actor.reset(seed)
    try:
        yield
    finally:
        random.setstate(state)


def replacements() -> Iterator[Replacement]:
    bootstrap: Any = importlib.import_module("importlib._bootstrap")
    real_seed, real_import = random.Random.seed, bootstrap._find_and_load

    def seed(generator: random.Random, a: Any = None, version: int = 2) -> None:
        real_seed(generator, _urandom(32) if a is None else a, version)

    def load(*args: Any) -> Any:
        """Only the first run of a process imports a module, so that must not use its streams."""
        token = _actor.current.set(_actor.Actor(f"import {args[0]}"))
        try:
            return real_import(*args)
        finally:
            _actor.current.reset(token)

    yield replace(os, "urandom", _urandom)
    yield replace(random, "_urandom", _urandom)  # for SystemRandom and `secrets`
    yield replace(random.Random, "seed", seed)
    yield replace(bootstrap, "_find_and_load", load)
    for name in _MODULE_FUNCTIONS:
        yield replace(random, name, _module_function(name))
    for module_name, names in _LAST_TIMESTAMPS.items():
        module = sys.modules.get(module_name)
        yield from ((module, name, None) for name in names if hasattr(module, name))
    yield from _uuid_utils()


def _urandom(size: int) -> bytes:
    return _actor.get().entropy.randbytes(size)


def _module_function(name: str) -> Any:
    return lambda *args, **kwargs: getattr(_actor.get().module, name)(*args, **kwargs)


def _uuid_utils() -> Iterator[Replacement]:
    """LangChain's run and message ids come from this native library."""
    count = 0

    def uuid7(*_: object, **__: object) -> int:
        nonlocal count
        count += 1
        tail = (count % (1 << 30)) << 32 | _actor.get().entropy.getrandbits(32)
        return time.time_ns() // 10**6 << 80 | 7 << 76 | 2 << 62 | tail

    with suppress(ImportError):
        native = importlib.import_module("uuid_utils")
        compat = importlib.import_module("uuid_utils.compat")
        yield replace(native, "uuid4", lambda: native.UUID(int=uuid.uuid4().int))
        yield replace(native, "uuid7", lambda *_, **__: native.UUID(int=uuid7()))
        for name, function in {"_uuid4_int": lambda: uuid.uuid4().int, "_uuid7_int": uuid7}.items():
            if hasattr(compat, name):
                yield replace(compat, name, function)
