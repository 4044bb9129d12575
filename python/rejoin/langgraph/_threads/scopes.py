"""Sends each request about a single thread with that thread's own causal tokens."""

from __future__ import annotations

import re
from collections.abc import Awaitable, Iterable, Iterator
from typing import Any, TypeVar
from urllib.parse import unquote

from rejoin import Steps
from rejoin._link.transport import Transport, arun_steps, run_steps
from rejoin.langgraph._requests import Json

T = TypeVar("T")

_THREAD = re.compile(r"/\w+/map:([^/]*)")


class ByThread:
    def __init__(self, transport: Transport) -> None:
        self._transport = transport

    def run(self, steps: Steps[T]) -> T:
        return run_steps(steps, lambda request: self._for(request).call(request))

    def arun(self, steps: Steps[T]) -> Awaitable[T]:
        return arun_steps(steps, lambda request: self._for(request).acall(request))

    def _for(self, request: Json) -> Transport:
        parts = request.get("paths") or request.get("ops") or [request]
        threads = {match[1] for path in _paths(parts) if (match := _THREAD.match(path))}
        if len(threads) != 1:
            return self._transport
        return self._transport.scoped(unquote(threads.pop()))


def _paths(parts: Iterable[Any]) -> Iterator[str]:
    """Of queries or operations."""
    for part in parts:
        if isinstance(part, str):
            yield part
        else:
            yield (part["if"][0] if "if" in part else part).get("path", "")
