"""A watch as server-sent events, which resumes on any node."""

from __future__ import annotations

import time
from collections import deque
from typing import TYPE_CHECKING

from rejoin._http import tokens
from rejoin._http.call import Call
from rejoin._http.connection import Connection
from rejoin._http.waits import Sleep, Waits, arun, run
from rejoin._link.wire import Json
from rejoin.errors import Closed, ConnectionLost, Unavailable

if TYPE_CHECKING:
    from rejoin._http.transport import HttpTransport

_SILENCE_SECONDS_MAX = 40.0  # a node sends a comment every 15 s
_RECONNECT_SECONDS = 0.05
_TOKEN_BYTES_MAX = 3072


class EventStream:
    def __init__(self, transport: HttpTransport, request: Json) -> None:
        self._transport = transport
        self._request = request
        self._is_interrupted = False
        # With any ID, a watch that has no position first reports the whole path.
        self._position: bytes = str(request.get("position", "start")).encode(errors="replace")
        self._changes: deque[bytes] = deque()
        self._connection: Connection | None = None
        run(self._connect(b""))

    def receive(self, timeout: float | None) -> bytes:
        return run(self._next(timeout))

    async def areceive(self, timeout: float | None) -> bytes:
        return await arun(self._next(timeout))

    def interrupt(self) -> None:
        self._is_interrupted = True
        if connection := self._connection:
            connection.interrupt()

    def _check_open(self) -> None:
        if self._is_interrupted or self._transport.closed:
            raise Closed("the watch was closed", self._request["path"])

    def _connect(self, position: bytes) -> Waits[None]:
        call = Call(self._transport, self._request, check_open=self._check_open, resume_at=position)
        self._connection = (yield from call.run()).stream
        self._heard_at = time.monotonic()
        self._line: list[bytes] = []  # the parts of an incomplete line
        self._event: list[bytes] = []  # the lines of an incomplete event
        self._token: tokens.Entries = {}

    def _next(self, timeout: float | None) -> Waits[bytes]:
        deadline = float("inf") if timeout is None else time.monotonic() + timeout
        while not self._changes:
            self._check_open()
            if not self._connection:
                yield from self._resume()
                continue
            silent_at = self._heard_at + _SILENCE_SECONDS_MAX
            patience = max(0, min(deadline, silent_at) - time.monotonic())
            try:
                chunk = yield from self._connection.receive_chunk(patience)
            except OSError as error:
                if isinstance(error, TimeoutError) and deadline < silent_at:
                    raise
                chunk = None
            if chunk is None:
                self._connection = None
            else:
                self._heard_at = time.monotonic()
                self._parse(bytes(chunk))
        return self._changes.popleft()

    def _resume(self) -> Waits[None]:
        yield Sleep(_RECONNECT_SECONDS)  # in case every stream ends at once
        try:
            yield from self._connect(self._position)
        except Unavailable as cause:
            error = ConnectionLost(
                f"{cause.message}; the next read from this watch tries again", self._request["path"]
            )
            error.request = self._request
            raise error from cause

    def _parse(self, chunk: bytes) -> None:
        *ends, rest = chunk.split(b"\n")
        for end in ends:
            line = b"".join([*self._line, end]).rstrip(b"\r")
            self._line.clear()
            if line:
                self._event.append(line)
            else:
                self._dispatch()
        self._line.append(rest)

    def _dispatch(self) -> None:
        for line in self._event:
            name, _, value = line.partition(b": ")
            if name == b"data" and value:
                self._changes.append(value)
            elif name == b"id" and 0 < len(value) <= _TOKEN_BYTES_MAX:
                self._position = value
                if "position" in self._request:
                    continue
                # The ID is a causal token, so a read that follows a change sees it on any node.
                seen = self._transport.tokens_of(self._request["space"]).seen
                self._token = tokens.replace(seen, self._token, value.decode("latin-1"))
        self._event.clear()
