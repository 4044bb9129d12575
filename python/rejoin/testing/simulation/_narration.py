"""Adds the application's reads and failed calls to the timeline. The simulator adds the commits."""

from __future__ import annotations

import json
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from rejoin._data.paths import split_type
from rejoin._data.watch import Change, Watch
from rejoin._http.call import Call
from rejoin._http.endpoint import Endpoint, Reply
from rejoin._http.waits import Waits
from rejoin._link.pool import Pool
from rejoin._link.wire import Json
from rejoin.errors import Error
from rejoin.testing.simulation import _actor, _langgraph
from rejoin.testing.simulation._network import Network
from rejoin.testing.simulation._scheduler import Replacement, replace

_PATHS_MAX = 3
_VALUE_CHARACTERS_MAX = 60
_ERROR_CHARACTERS_MAX = 160
_REPETITION_US = 100_000  # an adapter may read the same thing several times in a row


class Narrator:
    def __init__(self, network: Network, start_us: int) -> None:
        self._network = network
        self._start_us = start_us
        self._thread_spaces: set[str] = set()
        self._last_line = "", 0  # and its time; empty after a write

    def replacements(self) -> Iterator[Replacement]:
        real_run, real_try, real_parse = Call.run, Call._try, Watch._parse
        real_call, real_acall = Pool.call, Pool.acall

        def run(call: Call) -> Waits[Reply]:
            self._group_threads(call._request)
            try:
                return (yield from real_run(call))
            except Error as error:
                if not error.answer:  # `attempt` has reported a node's own error
                    self._failed(None, call._request, error)
                raise

        def attempt(call: Call, endpoint: Endpoint) -> Waits[Reply | None]:
            earlier, was_in_doubt = call._failures.get(endpoint), call._doubt is not None
            reply = yield from real_try(call, endpoint)
            request = call._request
            if reply and reply.answer.get("ok"):
                self._succeeded(endpoint.url, request, reply.answer)
                if was_in_doubt:
                    self._say(endpoint.url, request, f"learns that {_subject(request)} succeeded")
            elif reply:
                self._say(endpoint.url, request, f"fails at {_subject(request)}: {reply}")
            elif not earlier and (failure := call._failures.get(endpoint)):
                text = f"gets no result{self._at(endpoint.url)} for {_subject(request)}: {failure}"
                self._say(endpoint.url, request, _shortened(text, _ERROR_CHARACTERS_MAX))
            return reply

        def call(pool: Pool, request: Json) -> Json:
            with self._requesting(pool.socket, request):
                return self._succeeded(pool.socket, request, real_call(pool, request))

        async def acall(pool: Pool, request: Json) -> Json:
            with self._requesting(pool.socket, request):
                return self._succeeded(pool.socket, request, await real_acall(pool, request))

        def parse(watch: Watch[Any], line: Json) -> Change:
            self._say(None, {}, f"is notified of {_pair(line['path'], line)}")
            return real_parse(watch, line)

        yield replace(Call, "run", run)
        yield replace(Call, "_try", attempt)
        yield replace(Pool, "call", call)
        yield replace(Pool, "acall", acall)
        yield replace(Watch, "_parse", parse)

    @contextmanager
    def _requesting(self, address: str, request: Json) -> Iterator[None]:
        self._group_threads(request)
        try:
            yield
        except Error as error:
            self._failed(address, request, error)
            raise

    def _group_threads(self, request: Json) -> None:
        space = request.get("space", "")
        if space not in self._thread_spaces and any(map(_langgraph.thread_at, _paths(request))):
            self._thread_spaces.add(space)
            for part in _langgraph.PARTS:
                self._network.command("group", space, part, "thread")

    def _succeeded(self, address: str, request: Json, answer: Json) -> Json:
        if request["command"] == "apply":
            self._last_line = "", 0
        if request["command"] != "read":
            return answer
        pairs = []
        for query, result in zip(request["paths"], answer["results"], strict=False):
            path, form = (
                (query, "") if isinstance(query, str) else (query.get("path", ""), query.get("as"))
            )
            if thread := _langgraph.thread_at(path):
                if form != "type" and (
                    ends := _langgraph.describe_ends(path, result, self._start_us)
                ):
                    pairs.append(f"{thread} {ends}")
            elif form != "type":
                pairs.append(f"{request['space']} {_pair(path, result)}")
            elif len(request["paths"]) == 1:
                pairs.append(
                    f"{request['space']} {_plain(path)} ({'exists' if result else 'absent'})"
                )
        if pairs:
            self._say(address, request, f"reads{self._at(address)}: {_listed(pairs)}")
        return answer

    def _at(self, address: str | None) -> str:
        node = self._network.node_at.get(address or "")
        return f" at {node}" if node else ""

    def _failed(self, address: str | None, request: Json, error: Error) -> None:
        text = f"gets {type(error).__name__} for {_subject(request)}"
        self._say(address, request, f"{text}: {error.message}" if error.answer else text)

    def _say(self, address: str | None, request: Json, text: str) -> None:
        name = _actor.get().name or request.get("author") or "the application"
        line, now = f"{name} {text}", self._network.scheduler.now
        if line != self._last_line[0] or now - self._last_line[1] > _REPETITION_US:
            self._last_line = line, now
            self._network.command("narrate", self._network.node_at.get(address or ""), line)


def _paths(request: Json) -> list[str]:
    parts = request.get("ops") or request.get("paths") or ()
    paths = [part.get("path") if isinstance(part, dict) else part for part in parts]
    return [path for path in paths if isinstance(path, str)]


def _subject(request: Json) -> str:
    kind = {"apply": "the write to", "read": "the read of"}.get(request["command"])
    if not kind:
        return "a new connection" if request["command"] == "hello" else f"`{request['command']}`"
    shown = dict.fromkeys(_langgraph.thread_at(path) or _plain(path) for path in _paths(request))
    return f"{kind} {_listed(list(shown)) or request.get('space')}"


def _pair(path: str, result: Json | None) -> str:
    if not result or "value" not in result:
        return f"{_plain(path)} (absent)"
    value = json.dumps(result["value"], ensure_ascii=False)
    return f"{_plain(path)} = {_shortened(value, _VALUE_CHARACTERS_MAX)}"


def _plain(path: str) -> str:
    """The path without the type of its last step."""
    parent, _, name = split_type(path)
    return f"{parent}/{name}"


def _listed(parts: list[str]) -> str:
    more = f" and {len(parts) - _PATHS_MAX} more" if len(parts) > _PATHS_MAX else ""
    return ", ".join(parts[:_PATHS_MAX]) + more


def _shortened(text: str, size: int) -> str:
    return text if len(text) <= size else text[: size - 3] + "..."
