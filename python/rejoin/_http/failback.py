"""Returns a client to an earlier URL once it is healthy (docs/reference/failover.md)."""

from __future__ import annotations

import math
import threading
import time
from contextlib import suppress

from rejoin._http.connection import CONNECT_SECONDS, Connection
from rejoin._http.endpoint import Endpoint, Reply
from rejoin._http.route import Route
from rejoin._http.waits import run
from rejoin._link.wire import Json, line_of

_INTERVAL_SECONDS = 5.0
_LAG_MS_MAX = 1000
_SPACES_MAX = 32


class Failback:
    """Probes in a short-lived thread, which responses start. An idle client sends nothing."""

    def __init__(self, route: Route, openings: dict[str, Json]) -> None:
        self._route = route
        self._openings = openings
        self._spaces: dict[str, None] = {}  # the most recently used one is last
        self._healthy_since: dict[Endpoint, float] = {}
        self._probed_at = -math.inf
        self._thread: threading.Thread | None = None

    def note_response(self, space: str) -> None:
        route = self._route
        if route.current is route.endpoints[0]:
            return
        if space:
            self._spaces.pop(space, None)
            self._spaces[space] = None
            for stale in list(self._spaces)[:-_SPACES_MAX]:
                self._spaces.pop(stale, None)
        now = time.monotonic()
        is_due = now >= max(self._probed_at, route.moved_at) + _INTERVAL_SECONDS
        if is_due and not (self._thread and self._thread.is_alive()):
            self._probed_at = now
            self._thread = threading.Thread(target=self._probe, name="rejoin-probe", daemon=True)
            with suppress(RuntimeError):  # no more threads; the call itself has succeeded
                self._thread.start()

    def adopt(self, stream: Connection, endpoint: Endpoint, space: str, began: float) -> None:
        """Let a watch start probes too, and make it reconnect after a return."""

        def on_data(connection: Connection) -> None:
            self.note_response(space)
            if self._route.returned_at > began and self._route.current is not endpoint:
                connection.interrupt()

        stream.on_data = on_data

    def _probe(self) -> None:
        route = self._route
        moved_at, origin = route.moved_at, route.current
        for endpoint in route.earlier():
            if not self._ask(endpoint, "hello", {}).answer.get("ok"):
                self._healthy_since.pop(endpoint, None)
                continue
            now = time.monotonic()
            if self._healthy_since.get(endpoint, -math.inf) <= moved_at:
                self._healthy_since[endpoint] = now
            if now - (since := self._healthy_since[endpoint]) < route.hold:
                continue
            if not all(self._keeps_up(endpoint, origin, space) for space in list(self._spaces)):
                self._healthy_since.pop(endpoint, None)
            elif route.moved_at == moved_at:
                endpoint.trust_if_unchanged(since)
                return route.return_to(endpoint)

    def _keeps_up(self, endpoint: Endpoint, origin: Endpoint, space: str) -> bool:
        """Whether `endpoint` soon has everything that `origin` has now."""
        reply = self._ask(origin, "token", {"space": space})
        if not reply.answer.get("ok"):
            return reply.code in ("not_found", "forbidden")  # the client cannot use it there either
        token = reply.answer["token"]
        read = {"space": space, "paths": [], "after": token, "timeout_ms": _LAG_MS_MAX}
        reply = self._ask(endpoint, "read", read)
        if reply.code == "not_found" and (opening := self._openings.get(space)):
            self._ask(endpoint, "open", opening)
            reply = self._ask(endpoint, "read", read)
        return bool(reply.answer.get("ok"))

    @staticmethod
    def _ask(endpoint: Endpoint, command: str, fields: Json) -> Reply:
        if endpoint.not_before > time.monotonic():
            return Reply(was_sent=False)
        return run(endpoint.attempt(command, line_of(fields), (), CONNECT_SECONDS))
