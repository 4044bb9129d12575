"""One call, from its first attempt to its result. docs/reference/failover.md has the rules."""

from __future__ import annotations

import random
import ssl
import time
from collections.abc import Callable, Hashable, Sequence
from typing import TYPE_CHECKING, Any

from rejoin._http import tokens
from rejoin._http.endpoint import Endpoint, Reply
from rejoin._http.waits import Sleep, Waits
from rejoin._link.commands import IDEMPOTENT, READS
from rejoin._link.wire import Json, demands_disk, error_in, given, line_of
from rejoin.errors import (
    CausalTimeout,
    Error,
    Forbidden,
    LimitExceeded,
    OutcomeUnknown,
    Unauthorized,
    Unavailable,
)

if TYPE_CHECKING:
    from rejoin._http.transport import HttpTransport

_NODE_TIMEOUT_MS = 10_000  # of a request without `timeout_ms`
_SILENCE_SECONDS = 5.0
_PAUSE_SECONDS_MIN = 0.05
_PAUSE_SECONDS_MAX = 1.0
_AFTER_BYTES_MAX = 4096  # nginx accepts 8 kB in one header
_UPLOAD_IDLE_SECONDS = 600.0  # after which a node discards an upload
_DETOUR_SECONDS = 60.0

_jitter = random.SystemRandom()  # leaves the application's seeded sequence alone


class InDoubt(dict[str, Any]):
    """A write that may have run. `pin` is the only process that can have run it, if known."""

    pin = ""
    key: str | None = None  # of the scoped view that sent it


class Call:
    def __init__(
        self,
        transport: HttpTransport,
        request: Json,
        *,
        check_open: Callable[[], None] | None = None,
        resume_at: bytes = b"",
    ) -> None:
        self._transport = transport
        self._route = transport.route
        self._request = request
        self._command: str = request["command"]
        self._body = line_of(request)
        self._check_open = check_open or transport.check_open
        self._resume_at = resume_at
        space = request.get("space")
        self._space = space if isinstance(space, str) else ""
        self._began = time.monotonic()
        self._subject: Hashable = None  # of a detour
        if self._command == "upload" and "upload" in request:
            self._subject = "upload", str(request["upload"])
        elif transport.key is not None:
            self._subject = "view", transport.key
        self._sent: tokens.Entries = {}
        self._is_write = self._command == "apply" and "once" in request
        self._doubt = request if isinstance(request, InDoubt) else None
        self._failures: dict[Endpoint, Reply] = {}
        self._was_behind = False
        timeout = request.get("timeout_ms")
        timeout = timeout if type(timeout) is int and 0 <= timeout <= 60_000 else _NODE_TIMEOUT_MS
        self._patience = timeout / 1000 + _SILENCE_SECONDS

    @property
    def _tokens(self) -> tokens.Tokens:  # those of a view can be evicted during a long call
        return self._transport.tokens_of(self._space)

    def run(self) -> Waits[Reply]:
        """Return a successful reply, or raise."""
        deadline, pause = None, _PAUSE_SECONDS_MIN
        while True:
            for endpoint in self._route.in_turn(self._subject):
                if self._doubt is not None and self._transport.closed:
                    raise self._give_up()
                self._check_open()
                if endpoint.not_before > time.monotonic():
                    continue
                if reply := (yield from self._try(endpoint)):
                    self._note_served(endpoint, reply)
                    return self._result(endpoint, reply)
                failure = self._failures.get(endpoint)
                if failure and "behind" not in failure.answer:  # it can serve other tokens
                    self._route.move_past(endpoint, self._subject)
                if deadline is None:
                    deadline = time.monotonic() + self._transport.retry_for
            now = time.monotonic()
            deadline = now + self._transport.retry_for if deadline is None else deadline
            allowed_at = min(endpoint.not_before for endpoint in self._transport.endpoints)
            if max(now, allowed_at) >= deadline or self._is_hopeless():
                raise self._give_up()
            backoff = min(_jitter.uniform(pause / 2, pause), deadline - now)
            yield Sleep(max(backoff, allowed_at - now))
            pause = min(2 * pause, _PAUSE_SECONDS_MAX)

    def _note_served(self, endpoint: Endpoint, reply: Reply) -> None:
        if self._subject and self._was_behind:
            self._route.divert(self._subject, endpoint, _DETOUR_SECONDS)
        self._route.follow(endpoint, self._began, self._subject)
        if self._subject and self._command == "upload" and self._request.get("more"):
            self._route.divert(self._subject, endpoint, _UPLOAD_IDLE_SECONDS)
        self._transport.failback.note_response(self._space)
        if reply.stream:
            self._transport.failback.adopt(reply.stream, endpoint, self._space, self._began)

    def _try(self, endpoint: Endpoint) -> Waits[Reply | None]:
        """Return the reply that ends the call, or None to retry."""
        if self._doubt is not None:
            return (yield from self._resolve(endpoint, self._doubt.pin))
        if endpoint.was_cancelled or not (endpoint.is_responding or self._is_repeatable()):
            # If the URL is still failing, this leaves no doubt about the outcome.
            greeting = yield from self._greet(endpoint)
            if not greeting.answer.get("ok"):
                return self._unless_transient(endpoint, greeting)
        pin = endpoint.pin if self._is_write else ""
        reply = yield from self._send(endpoint, pin)
        if pin and reply.status == 421:  # the node restarted, or is one of several
            pin = ""
            reply = yield from self._send(endpoint, pin)
        if self._lacks_space(reply):
            opening = line_of(self._transport.spaces.get(self._space, {}))
            opened = yield from endpoint.attempt("open", opening, (), self._patience)
            if opened.answer.get("ok"):
                reply = yield from self._send(endpoint, pin)
            elif opened.code != "forbidden" and not _is_transient(opened):
                return reply  # the space was deleted
        if _may_have_run(reply) and not self._is_repeatable():
            self._failures[endpoint] = reply
            if not self._is_write:
                raise self._outcome_unknown("check its effect before you repeat it")
            self._doubt = InDoubt(self._request)
            self._doubt.pin, self._doubt.key = pin, self._transport.key
        return self._unless_transient(endpoint, reply)

    def _greet(self, endpoint: Endpoint) -> Waits[Reply]:
        """A caller whose timeout is shorter than ours must not stay with a silent node."""
        was_cancelled = endpoint.was_cancelled
        try:
            return (yield from endpoint.attempt("hello", b"", (), _SILENCE_SECONDS))
        except BaseException:
            if was_cancelled:
                self._route.move_past(endpoint, self._subject)
            raise

    def _resolve(self, endpoint: Endpoint, pin: str) -> Waits[Reply | None]:
        """Resend a write to the process that may have run it, or ask another for the result."""
        if pin and pin == endpoint.node:
            reply = yield from self._send(endpoint, pin)
            is_known = "dot" in reply.answer or _is_rejected_write(reply)
        else:
            probe = {key: self._request.get(key) for key in ("space", "once", "wait", "timeout_ms")}
            body = line_of(given(**probe, ops=[]))
            reply = yield from endpoint.attempt("apply", body, (), self._patience)
            if is_known := "repeated" in reply.answer:
                self._note_token(reply, {}, {})
        if is_known and not _is_transient(reply):
            return reply
        if reply.answer.get("ok"):
            self._failures.pop(endpoint, None)
        else:
            self._failures[endpoint] = reply
        return None

    def _send(self, endpoint: Endpoint, pin: str) -> Waits[Reply]:
        if self._resume_at:  # the node itself limits how long it waits for this position
            position = [(b"Last-Event-ID", self._resume_at)]
            return (yield from endpoint.attempt("watch", self._body, position, self._patience))
        durable = self._tokens.durable.copy()
        while True:
            self._sent = self._tokens.seen.copy()
            after = tokens.header_of(self._sent)
            if len(after) <= _AFTER_BYTES_MAX or len(self._sent) == 1:
                break
            merged = yield from self._merge_tokens(endpoint)
            if not merged.answer.get("ok"):
                merged.was_sent = False
                return merged
        headers = [(b"Rejoin-After", after)] if after else []
        if pin:
            headers.append((b"Rejoin-Node", pin.encode("latin-1")))
        reply = yield from endpoint.attempt(self._command, self._body, headers, self._patience)
        if not _is_transient(reply):
            self._note_token(reply, self._sent, durable)
        return reply

    def _merge_tokens(self, endpoint: Endpoint) -> Waits[Reply]:
        part = tokens.first_part(self._sent, _AFTER_BYTES_MAX)
        headers: Sequence[tuple[bytes, bytes]] = [(b"Rejoin-After", tokens.header_of(part))]
        body = line_of(given(space=self._space, timeout_ms=self._request.get("timeout_ms")))
        reply = yield from endpoint.attempt("token", body, headers, self._patience)
        if reply.answer.get("ok"):
            # Without a header, the space has too many writers for one. The newest token remains.
            tokens.replace(self._tokens.seen, part, reply.token or part[max(part)])
        return reply

    def _note_token(self, reply: Reply, seen: tokens.Entries, durable: tokens.Entries) -> None:
        if not (reply.token and self._space):
            return
        tokens.replace(self._tokens.seen, seen, reply.token)
        answer = reply.answer
        if demands_disk(self._request) and answer.get("dot") and answer["ok"]:
            # The header of these also covers writes that the node has not waited for.
            is_wider = "repeated" in answer or "defaults" in self._request
            token = answer["token"] if is_wider else reply.token
            if len(token) < _AFTER_BYTES_MAX:
                tokens.replace(self._tokens.durable, durable, token)

    def _unless_transient(self, endpoint: Endpoint, reply: Reply) -> Reply | None:
        if not _is_transient(reply) and not self._lacks_space(reply):
            return reply
        self._failures[endpoint] = reply
        self._was_behind |= "behind" in reply.answer
        return None

    def _lacks_space(self, reply: Reply) -> bool:
        return _says_no_space(reply) and self._space in self._transport.spaces

    def _is_repeatable(self) -> bool:
        if self._command == "apply":
            return self._request.get("defaults") is True
        return self._command in READS or self._command in IDEMPOTENT

    def _is_hopeless(self) -> bool:
        failures = [reply.failure for reply in self._failures.values()]
        untrusted = sum(isinstance(each, ssl.SSLCertVerificationError) for each in failures)
        return untrusted == len(self._transport.endpoints)

    def _result(self, endpoint: Endpoint, reply: Reply) -> Reply:
        if reply.answer.get("ok"):
            return reply
        if reply.answer:
            raise error_in(reply.answer)
        if reply.status == 413:
            raise LimitExceeded(
                f"a proxy refused a request of {len(self._body)} bytes; raise its limit "
                "(client_max_body_size in nginx) or split the write",
                endpoint.url,
            )
        kind = {401: Unauthorized, 403: Forbidden}.get(reply.status, Unavailable)
        raise kind(f"{reply}; check the URL and the proxy's settings", endpoint.url)

    def _give_up(self) -> Error:
        if self._doubt is not None:
            return self._outcome_unknown(
                "it is applied at most once, and node.repeat(error) asks for the result again"
            )
        if self._was_behind:
            self._tokens.fall_back(self._sent)
            return CausalTimeout(
                f"no reachable node has everything that this client wrote or read, so "
                f"`{self._command}` did not run ({self._reasons()}); retry later, or accept older "
                "data with node.reset_tokens()",
                self._space,
            )
        for reply in self._failures.values():
            if reply.code in ("busy", "not_found"):
                return error_in(reply.answer)
        error = Unavailable(f"no node could run `{self._command}` ({self._reasons()})")
        error.__cause__ = next((each.failure for each in self._failures.values()), None)
        return error

    def _outcome_unknown(self, advice: str) -> OutcomeUnknown:
        reasons = self._reasons() or "no reachable node has it"
        error = OutcomeUnknown(
            f"outcome unknown: `{self._command}` may or may not have run ({reasons}); {advice}",
            self._space,
        )
        error.request = self._request if self._doubt is None else self._doubt
        return error

    def _reasons(self) -> str:
        reasons = {endpoint: str(reply) for endpoint, reply in self._failures.items()}
        for endpoint in self._transport.endpoints:
            if (left := endpoint.not_before - time.monotonic()) > 0:
                reasons[endpoint] = f"{reasons.get(endpoint, 'busy')}, retry after {left:.0f} s"
        return "; ".join(f"{endpoint.url}: {reason}" for endpoint, reason in reasons.items())


def _is_unanswered(reply: Reply) -> bool:
    """Whether the connection, a proxy or a stopping node kept the result from the client."""
    is_stopping = reply.code == "closed" and not _is_about_data(reply)
    return is_stopping or not (reply.answer or 300 <= reply.status < 500)


def _is_about_data(reply: Reply) -> bool:
    """An operation can also fail with `busy` or `closed`, such as a claim on a leased step."""
    where: str = reply.answer["error"]["where"] if reply.code else ""
    return where.startswith("/") and not str(reply).startswith("the node ")


def _may_have_run(reply: Reply) -> bool:
    return reply.was_sent and _is_unanswered(reply)


def _is_transient(reply: Reply) -> bool:
    is_overloaded = reply.code == "busy" and not _is_about_data(reply)
    is_refused = is_overloaded or reply.status in (408, 421, 429)
    return is_refused or "behind" in reply.answer or _is_unanswered(reply)


def _is_rejected_write(reply: Reply) -> bool:
    """Whether the node evaluated a write, which it does only if it has not applied it before."""
    return _is_about_data(reply) and reply.status not in (500, 507)


def _says_no_space(reply: Reply) -> bool:
    return reply.code == "not_found" and str(reply).startswith("no space ")
