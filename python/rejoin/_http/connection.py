"""One HTTP/1.1 connection. h11 parses the responses and tracks its state."""

from __future__ import annotations

import socket
import ssl
import time
from collections.abc import Callable
from contextlib import suppress

import h11

from rejoin._http.waits import Ready, Waits

CONNECT_SECONDS = 3.0
_CHUNK_BYTES = 1 << 16
_IDLE_SECONDS_MAX = 30.0  # proxies and NAT gateways drop idle connections, some without notice

# h11 is slow at validating a request, so it only sees this stand-in. The real headers are validated
# once, by `rejoin.connect`, or are copied from a node's response.
_POST = h11.Request(method="POST", target="/", headers=[("Host", "node")])
_END = h11.EndOfMessage()
_REQUEST = b"POST %s HTTP/1.1\r\n%sContent-Length: %d\r\n\r\n%s"

Headers = list[tuple[bytes, bytes]]


class Connection:
    """For one user at a time. Fails with `OSError`, or `TimeoutError` after `patience` seconds."""

    on_data: Callable[[Connection], None] | None = None  # called for each part of a body

    def __init__(self, host: str, port: int, tls: ssl.SSLContext | None) -> None:
        self._socket = socket.create_connection((host, port), CONNECT_SECONDS)
        self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if tls:
            self._socket = tls.wrap_socket(self._socket, server_hostname=host)
        self._socket.setblocking(False)
        self._http = h11.Connection(h11.CLIENT)
        self._idle_since = 0.0

    def send(self, target: bytes, headers: Headers, body: bytes, patience: float) -> Waits[None]:
        """If this fails, the server has not received the whole request."""
        lines = b"".join([b"%s: %s\r\n" % header for header in headers])
        rest = memoryview(_REQUEST % (target, lines, len(body), body))
        self._http.send(_POST)
        self._http.send(_END)
        while rest:
            try:
                rest = rest[self._socket.send(rest) :]
            except (BlockingIOError, ssl.SSLWantWriteError, ssl.SSLWantReadError) as blocked:
                yield from self._wait(patience, not isinstance(blocked, ssl.SSLWantReadError))

    def receive_head(self, patience: float) -> Waits[h11.Response]:
        yield from self._wait(patience, to_write=False)  # saves a read that would find nothing
        while not isinstance(event := (yield from self._next_event(patience)), h11.Response):
            pass  # 1xx
        return event

    def receive_chunk(self, patience: float) -> Waits[bytes | None]:
        """Return the next part of the body, or None at its end."""
        event = yield from self._next_event(patience)
        if self.on_data:
            self.on_data(self)
        return event.data if isinstance(event, h11.Data) else None

    def finish(self) -> bool:
        """End an exchange, and return whether the connection can carry another."""
        if self._http.their_state is not h11.DONE or self._http.our_state is not h11.DONE:
            return False
        self._http.start_next_cycle()
        self._idle_since = time.monotonic()
        return True

    def is_usable(self) -> bool:
        """A write on a connection that the server has closed would have an unknown outcome."""
        is_fresh = time.monotonic() - self._idle_since < _IDLE_SECONDS_MAX
        return is_fresh and not Ready(self._socket, 0).block()

    def interrupt(self) -> None:
        """Wake the reader. Any thread may call this."""
        with suppress(OSError):  # it is already closed
            socket.socket.shutdown(self._socket, socket.SHUT_RDWR)  # SSLSocket's is not thread-safe

    def close(self) -> None:
        self._socket.close()

    def __del__(self) -> None:
        if hasattr(self, "_socket"):
            self.close()

    def _next_event(self, patience: float) -> Waits[object]:
        try:
            while (event := self._http.next_event()) is h11.NEED_DATA:
                try:
                    chunk = self._socket.recv(_CHUNK_BYTES)
                except (BlockingIOError, ssl.SSLWantReadError, ssl.SSLWantWriteError) as blocked:
                    yield from self._wait(patience, isinstance(blocked, ssl.SSLWantWriteError))
                else:
                    self._http.receive_data(chunk)
        except h11.RemoteProtocolError as error:
            if self._http.trailing_data[1]:
                raise ConnectionError("the connection closed before the response ended") from error
            raise ConnectionError("the response is not HTTP/1.1") from error
        return event

    def _wait(self, patience: float, to_write: bool) -> Waits[None]:
        if not (yield Ready(self._socket, patience, to_write)):
            raise TimeoutError(f"no response for {patience:g} s")
