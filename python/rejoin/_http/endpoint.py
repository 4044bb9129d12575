"""One URL: its connections, what is known about the server behind it, and single attempts."""

from __future__ import annotations

import json
import math
import ssl
import time
from collections.abc import Sequence
from dataclasses import dataclass, field
from email.utils import parsedate_to_datetime
from functools import cache
from importlib import metadata
from urllib.parse import quote, urlsplit

from rejoin._http.connection import Connection, Headers
from rejoin._http.waits import Blocking, Waits
from rejoin._link.wire import Json
from rejoin.errors import InvalidArgument

_BALANCED_SECONDS = 60.0


@dataclass
class Reply:
    """The result of one attempt. `answer` is empty unless a node has responded."""

    status: int = 0  # 0 without a response
    answer: Json = field(default_factory=dict)
    token: str = ""
    failure: OSError | None = None
    was_sent: bool = True
    stream: Connection | None = None

    @property
    def code(self) -> str:
        return str(self.answer["error"]["code"]) if "error" in self.answer else ""

    def __str__(self) -> str:
        if self.failure:
            return self.failure.strerror or str(self.failure)
        if self.code:
            return str(self.answer["error"]["message"])
        return f"HTTP status {self.status}, not from a Rejoin node"


class Endpoint:
    def __init__(self, url: str, token: str, tls: ssl.SSLContext | None) -> None:
        try:
            parts = urlsplit(url)
            host = (parts.hostname or "").encode("idna").decode()
            port = parts.port
        except ValueError:
            host = ""
        if "@" in url or "?" in url or "#" in url:  # not quoted, because it may contain a secret
            raise InvalidArgument("a URL cannot have a user, a query or a fragment; pass token=")
        if not host or parts.scheme not in ("http", "https") or any(c <= " " for c in host):
            raise InvalidArgument("expected a URL such as https://node.example:7080", url)
        is_secure = parts.scheme == "https"
        self.url = url
        self.node = ""  # the last Rejoin-Node
        self.not_before = -math.inf
        self.is_responding = False  # whether a node responded to the last attempt
        self.was_cancelled = False  # whether the caller gave up on the last attempt
        self.failed_at = -math.inf
        self.idle: list[Connection] = []
        self._changed_at = -math.inf
        self._host, self._port = host, port or (443 if is_secure else 80)
        self._tls = (tls or ssl.create_default_context()) if is_secure else None
        self._prefix = quote(parts.path.rstrip("/"), safe="/%:") + "/v1/"
        authority = (f"[{host}]" if ":" in host else host) + (f":{port}" if port else "")
        self._headers: Headers = [
            (b"Host", authority.encode()),
            (b"Authorization", f"Bearer {token}".encode()),
            (b"Content-Type", b"application/json"),
            (b"User-Agent", _user_agent()),
        ]

    @property
    def pin(self) -> str:
        """The process behind this URL. Empty if that is unknown, or the URL may be balanced."""
        is_stable = time.monotonic() - self._changed_at > _BALANCED_SECONDS
        return self.node if is_stable else ""

    def trust_if_unchanged(self, since: float) -> None:
        """One process has responded since then, so an earlier change was a restart."""
        if self._changed_at <= since:
            self._changed_at = -math.inf

    def attempt(
        self, command: str, body: bytes, headers: Sequence[tuple[bytes, bytes]], patience: float
    ) -> Waits[Reply]:
        try:
            reply = yield from self._exchange(command, body, headers, patience)
        except BaseException:
            self.was_cancelled = True
            raise
        self.was_cancelled = False
        self.is_responding = bool(reply.answer)
        if not reply.answer:
            self.failed_at = time.monotonic()
        return reply

    def _exchange(
        self, command: str, body: bytes, headers: Sequence[tuple[bytes, bytes]], patience: float
    ) -> Waits[Reply]:
        target = (self._prefix + quote(command, safe="")).encode()
        try:
            connection = self._take() or (yield Blocking(self._connect))
        except OSError as error:
            return Reply(failure=error, was_sent=False)
        unsent: OSError | None = None
        try:
            try:
                yield from connection.send(target, [*self._headers, *headers], body, patience)
            except OSError as error:
                unsent, patience = error, 0  # the server may have refused it and said why
            reply = yield from self._receive(connection, patience, is_watch=command == "watch")
        except BaseException as error:
            connection.close()
            if not isinstance(error, OSError):
                raise
            return Reply(failure=unsent or error, was_sent=not unsent)
        if reply.stream:
            return reply
        if not unsent and connection.finish():
            self.idle.append(connection)
        else:
            connection.close()
        return reply

    def _connect(self) -> Connection:
        return Connection(self._host, self._port, self._tls)

    def _take(self) -> Connection | None:
        try:
            while not (connection := self.idle.pop()).is_usable():
                connection.close()
        except IndexError:
            return None
        return connection

    def _receive(self, connection: Connection, patience: float, *, is_watch: bool) -> Waits[Reply]:
        head = yield from connection.receive_head(patience)
        headers = dict(head.headers)
        reply = Reply(head.status_code, token=headers.get(b"rejoin-after", b"").decode("latin-1"))
        if retry_after := headers.get(b"retry-after"):
            self.not_before = time.monotonic() + _seconds_until(retry_after.decode("latin-1"))
        if is_watch and headers.get(b"content-type", b"").startswith(b"text/event-stream"):
            reply.answer, reply.stream = {"ok": True}, connection
        else:
            chunks = []
            while (chunk := (yield from connection.receive_chunk(patience))) is not None:
                chunks.append(chunk)
            reply.answer = _answer_in(b"".join(chunks))
        node = headers.get(b"rejoin-node", b"").decode("latin-1")
        if node and node != self.node:
            if self.node:
                self._changed_at = time.monotonic()
            self.node = node
        return reply


@cache
def _user_agent() -> bytes:
    """Common firewall rules block requests that have none."""
    try:
        return f"rejoin-python/{metadata.version('rejoin')}".encode()
    except metadata.PackageNotFoundError:  # imported from a source tree
        return b"rejoin-python"


def _answer_in(body: bytes) -> Json:
    """Proxies respond with HTML, or with JSON of their own."""
    try:
        answer: Json = json.loads(body.decode())
        if answer["ok"] is True or answer["error"].keys() >= {"code", "message", "where"}:
            return answer
    except (ValueError, TypeError, KeyError, AttributeError):
        pass
    return {}


def _seconds_until(retry_after: str) -> float:
    """The header has seconds or a date (RFC 9110, section 10.2.3)."""
    if retry_after.isdecimal():
        return float(retry_after)
    try:
        return parsedate_to_datetime(retry_after).timestamp() - time.time()
    except (ValueError, OverflowError):
        return 0
