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
from rejoin.testing.simulation import _actor
from rejoin.testing.simulation._network import Network
from rejoin.testing.simulation._scheduler import Replacement, replace

_PATHS_MAX = 3
_VALUE_CHARACTERS_MAX = 60
_ERROR_CHARACTERS_MAX = 160


class Narrator:
    def __init__(self, network: Network) -> None:
        self._network = network

    def replacements(self) -> Iterator[Replacement]:
        real_run, real_try, real_parse = Call.run, Call._try, Watch._parse
        real_call, real_acall = Pool.call, Pool.acall

        def run(call: Call) -> Waits[Reply]:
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
                text = f"gets no result for {_subject(request)}: {failure}"
                self._say(endpoint.url, request, _shortened(text, _ERROR_CHARACTERS_MAX))
            return reply

        def call(pool: Pool, request: Json) -> Json:
            with self._reporting_errors(pool.socket, request):
                return self._succeeded(pool.socket, request, real_call(pool, request))

        async def acall(pool: Pool, request: Json) -> Json:
            with self._reporting_errors(pool.socket, request):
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
    def _reporting_errors(self, address: str, request: Json) -> Iterator[None]:
        try:
            yield
        except Error as error:
            self._failed(address, request, error)
            raise

    def _succeeded(self, address: str, request: Json, answer: Json) -> Json:
        if request["command"] == "read":
            pairs = [
                _pair(query if isinstance(query, str) else query.get("path", ""), result)
                for query, result in zip(request["paths"], answer["results"], strict=False)
                if isinstance(query, str) or query.get("as") != "type" or len(request["paths"]) == 1
            ]
            if pairs:
                self._say(address, request, f"reads {_listed(pairs)}")
        return answer

    def _failed(self, address: str | None, request: Json, error: Error) -> None:
        text = f"gets {type(error).__name__} for {_subject(request)}"
        self._say(address, request, f"{text}: {error.message}" if error.answer else text)

    def _say(self, address: str | None, request: Json, text: str) -> None:
        name = _actor.get().name or request.get("author") or "the application"
        self._network.command("narrate", self._network.node_at.get(address or ""), f"{name} {text}")


def _subject(request: Json) -> str:
    if request["command"] == "apply":
        kind, parts = "the write to", request.get("ops", ())
    elif request["command"] == "read":
        kind, parts = "the read of", request.get("paths", ())
    else:
        return f"`{request['command']}`"
    paths = [part.get("path") if isinstance(part, dict) else part for part in parts]
    shown = list(dict.fromkeys(_plain(path) for path in paths if isinstance(path, str)))
    return f"{kind} {_listed(shown) or request.get('space')}"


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
