"""The nodes behind a list of URLs, with the behaviour of one admin socket."""

from __future__ import annotations

import asyncio
import secrets
import ssl
import time
from collections.abc import Sequence
from contextlib import ExitStack
from copy import copy
from typing import Any

from rejoin._http.call import Call, InDoubt
from rejoin._http.connection import CONNECT_SECONDS
from rejoin._http.endpoint import Endpoint
from rejoin._http.failback import Failback
from rejoin._http.route import Route
from rejoin._http.scopes import Scopes
from rejoin._http.stream import EventStream
from rejoin._http.tokens import Tokens
from rejoin._http.waits import Waits, arun, run
from rejoin._link.transport import HANDOVER_SECONDS, Stream, Transport
from rejoin._link.wire import Json, Steps, line_of
from rejoin.errors import (
    Error,
    Forbidden,
    InvalidArgument,
    NotFound,
    OutcomeUnknown,
    Timeout,
    Unavailable,
)

_SLICE_MS = 50_000  # a node waits at most 60 s over HTTP, and so does nginx
_DAY_MS = 86_400_000
_RECENT_FAILURE_SECONDS = 10.0
_TURN_SECONDS_MAX = 1.0


class HttpTransport(Transport):
    key: str | None = None  # of a scoped view

    def __init__(
        self, urls: Sequence[str], token: str, tls: ssl.SSLContext | None, retry_for: float
    ) -> None:
        self.endpoints = [Endpoint(url, token, tls) for url in urls]
        self.route = Route(self.endpoints)
        self.retry_for = retry_for
        self._tokens: dict[str, Tokens] = {}
        self._scopes = Scopes()
        super().__init__(",".join(urls))
        self.client_id = secrets.token_hex(4)
        self.failback = Failback(self.route, self.spaces)

    def call(self, request: Json) -> Json:
        return run(self._call(request))

    async def acall(self, request: Json) -> Json:
        async with self._turn(request):
            return await arun(self._call(request))

    def watch(self, request: Json) -> Stream:
        self.check_open()
        return EventStream(self, request)

    def once(self, request: Json) -> Steps[Json]:
        return (yield request)  # `_call` numbers every write

    def scoped(self, key: str | None) -> HttpTransport:
        return self if key is None else _Scoped(self, key)

    def reset_tokens(self, space: str | None) -> None:
        self._scopes.reset(space, None)
        if space is None:
            self._tokens.clear()
        else:
            self._tokens.pop(space, None)

    def tokens_of(self, space: str) -> Tokens:
        return self._tokens.get(space) or self._tokens.setdefault(space, Tokens())

    def _forget_connections(self) -> None:
        for endpoint in self.endpoints:
            endpoint.idle = []
        self.client_id = secrets.token_hex(4)  # a forked process fails over on its own
        super()._forget_connections()

    def _call(self, request: Json) -> Waits[Json]:
        command = request["command"]
        if not isinstance(command, str) or command == "watch":
            raise InvalidArgument(f"cannot call {command!r}; for changes, use space.watch()")
        if isinstance(request, InDoubt):  # its token belongs to the view that first sent it
            return (yield from self.scoped(request.key)._wait_in_slices(request))
        if command == "open":
            return (yield from self._open(request))
        if command != "apply" or "once" in request or request.get("defaults") is True:
            return (yield from self._wait_in_slices(request))
        once = self._next_once()
        try:
            answer = yield from self._wait_in_slices({**request, "once": once})
        except Error as error:
            if not isinstance(error, OutcomeUnknown):
                self._writers.append(once)
            raise
        self._writers.append(once)
        return answer

    def _open(self, request: Json) -> Waits[Json]:
        """A space is replicated among the nodes that open it, so this asks every URL."""
        try:
            answer = yield from self._send(request)
        except Forbidden as refusal:
            try:  # a token that may not open a space can still use one that is open
                yield from self._send({"command": "token", "space": request.get("space")})
            except NotFound:
                refusal.message += "; or add the space to the node's config"
                raise refusal from None
            return {"ok": True}
        for other in self.route.in_turn()[1:]:
            now = time.monotonic()
            if now >= max(other.not_before, other.failed_at + _RECENT_FAILURE_SECONDS):
                yield from other.attempt("open", line_of(request), (), CONNECT_SECONDS)
        return answer

    def _wait_in_slices(self, request: Json) -> Waits[Json]:
        timeout = request.get("timeout_ms")
        if type(timeout) is not int or not _SLICE_MS < timeout <= _DAY_MS:
            return (yield from self._send(request))
        deadline = time.monotonic() + timeout / 1000
        committed: Json = {}
        request = copy(request)
        while True:
            began = time.monotonic()
            left = max(0, round((deadline - began) * 1000))
            request["timeout_ms"] = min(left, _SLICE_MS)
            try:
                answer = yield from self._send(request)
            except (Timeout, Unavailable) as error:
                has_waited = (time.monotonic() - began) * 1000 > _SLICE_MS / 2
                is_over = left <= _SLICE_MS or not has_waited or error.code != "timeout"
                if is_over and committed:
                    late = Timeout(error.message, error.where)
                    late.answer = error.answer | committed
                    raise late from error
                if is_over:
                    raise
                if "token" in error.answer:  # only the write's durability is outstanding
                    committed = {k: v for k, v in error.answer.items() if k not in ("ok", "error")}
                    wait = request.get("wait", {"durable": True})
                    fields = {"space": request["space"], "wait": wait}
                    request = {"command": "wait_receipt", "token": committed["token"], **fields}
                continue
            if request["command"] != "feed" or answer["steps"] or left <= _SLICE_MS:
                return answer | committed
            request["cursor"] = answer["cursor"]

    def _send(self, request: Json) -> Waits[Json]:
        try:
            return (yield from Call(self, request).run()).answer
        except NotFound as error:
            if error.message.startswith("no such command"):  # as on the admin socket
                raise InvalidArgument(
                    f'unknown command "{request["command"]}"; `commands` lists them'
                ) from None
            raise


class _Scoped(HttpTransport):
    """Shares everything with a transport, except for its causal tokens."""

    key: str

    def __init__(self, plain: HttpTransport, key: str) -> None:
        self._plain = plain
        self.key = key

    def __getattr__(self, name: str) -> Any:
        return getattr(self._plain, name)

    async def acall(self, request: Json) -> Json:
        """A slow call gives up its turn, so that blocked keys cannot take all turns."""
        turn = self._turn(request)
        with ExitStack() as held:
            if isinstance(turn, asyncio.Semaphore):
                await turn.acquire()
                held.callback(turn.release)
                timer = asyncio.get_running_loop().call_later(_TURN_SECONDS_MAX, held.close)
                held.callback(timer.cancel)
            return await arun(self._call(request))

    def scoped(self, key: str | None) -> HttpTransport:
        return self._plain.scoped(key)

    def reset_tokens(self, space: str | None) -> None:
        self._scopes.reset(space, self.key)

    def tokens_of(self, space: str) -> Tokens:
        return self._scopes.tokens_of(space, self.key)

    def close(self, timeout: float = HANDOVER_SECONDS) -> None:
        self._plain.close(timeout)
