"""Stores large strings and bytes as attachments, and puts them back into what is read.

An offloaded value keeps its type, and holds `_PREFIX` followed by the attachment's reference.
"""

from __future__ import annotations

import io
from binascii import a2b_base64, b2a_base64
from collections.abc import Iterator
from contextlib import suppress
from hashlib import sha256
from typing import Any

from rejoin._data.attachments import await_content, download, upload, wait_request
from rejoin._link.modes import M
from rejoin._link.transport import Stream, Transport, arun_steps, run_steps
from rejoin._link.wire import Json, Steps
from rejoin._node import Node
from rejoin._space import Space
from rejoin.errors import Error, InvalidArgument, LimitExceeded, Timeout

_PREFIX = "rejoin-offloaded::"  # a multiple of three bytes, so it has one form in base64
_PREFIXES = (_PREFIX, b2a_base64(_PREFIX.encode(), newline=False).decode())
_ABOVE_MIN = 16 << 10
_REQUEST_BYTES_MAX = 16 << 20
_STORED_FORMS_MAX = 1024
_READ_SECONDS = 10.0
_READS = frozenset({"read", "search", "apply", "export", "at"})


def offload_large_values(space: Space[M], *, above: int | None = None) -> Space[M]:
    """Return the space with large strings and bytes stored as attachments.

    By default that happens only if a write would otherwise exceed a size limit. With `above`, it
    happens to every value of more bytes. Read these values through such a space too. Watches, and
    history queries other than `at`, return `rejoin-offloaded::` and a reference instead.
    """
    if above is not None and above < _ABOVE_MIN:
        raise InvalidArgument(f"must be at least {_ABOVE_MIN}", "above")
    transport = space._mode.pool
    if isinstance(transport, _Offloading):
        if above is None:
            return space
        transport = transport.inner
    mode: Any = type(space._mode)
    return Space(Node(mode(_Offloading(transport, above))), space._fields)


class _Offloading(Transport):
    def __init__(self, inner: Transport, above: int | None) -> None:
        self.inner = inner
        self._above = above
        self._stored_forms: dict[bytes, str] = {}  # of the values read last, for conditions on them

    def __getattr__(self, name: str) -> Any:
        return getattr(self.inner, name)

    def call(self, request: Json) -> Json:
        return run_steps(self._steps(request), self.inner.call)

    async def acall(self, request: Json) -> Json:
        return await arun_steps(self._steps(request), self.inner.acall)

    def watch(self, request: Json) -> Stream:
        return self.inner.watch(request)

    def once(self, request: Json) -> Steps[Json]:
        return self.inner.once(request)

    def scoped(self, key: str) -> Transport:
        view = _Offloading(self.inner.scoped(key), self._above)
        view._stored_forms = self._stored_forms
        return view

    def reset_tokens(self, space: str | None) -> None:
        self.inner.reset_tokens(space)

    def close(self, *args: Any, **kwargs: Any) -> None:
        self.inner.close(*args, **kwargs)

    def _steps(self, request: Json) -> Steps[Json]:
        command = request["command"]
        answer = (yield from self._write(request)) if command == "apply" else (yield request)
        if command in _READS:
            for holder, key in list(_offloaded(_without_names(request, answer))):
                stored = holder[key]
                holder[key] = yield from _load(request["space"], stored, key == "$bytes")
                if len(self._stored_forms) >= _STORED_FORMS_MAX:
                    self._stored_forms.clear()
                self._stored_forms[_digest(holder[key])] = stored
        return answer

    def _write(self, request: Json) -> Steps[Json]:
        large = list(_candidates(request))
        if not large:
            return (yield request)
        if sum(map(len, large)) < _REQUEST_BYTES_MAX:
            with suppress(LimitExceeded):
                return (yield from _Write(request, self._above, self._stored_forms).send())
        return (yield from _Write(request, _ABOVE_MIN, self._stored_forms).send())


class _Write:
    """One `apply`, with the values of more than `above` bytes offloaded."""

    def __init__(self, request: Json, above: int | None, stored_forms: dict[bytes, str]) -> None:
        self._request = request
        self._above = above
        self._stored_forms = stored_forms
        self._references: list[str] = []

    def send(self) -> Steps[Json]:
        answer = yield (yield from self._rewrite(self._request))
        wait, space = self._request.get("wait", {}), self._request["space"]
        if peers := wait.get("peers", 1 if "peer" in wait else 0):
            try:
                for reference in self._references:
                    yield wait_request(space, reference, peers, self._request.get("timeout_ms"))
            except Error as error:  # any other class would imply that nothing was written
                late = Timeout(error.message, error.where)
                late.answer = answer | error.answer
                raise late from error
        return answer

    def _rewrite(self, fields: Json) -> Steps[Json]:
        """Return a copy of a request, an operation or a condition."""
        copy = dict(fields)
        for name, child in fields.items():
            if name in ("value", "values", "equals"):
                copy[name] = yield from self._store(child, is_compared=name == "equals")
            elif name in ("ops", "if", "else"):
                copy[name] = []
                for each in child:
                    copy[name].append((yield from self._rewrite(each)))
        return copy

    def _store(self, value: Any, is_compared: bool, is_bytes: bool = False) -> Steps[Any]:
        if isinstance(value, dict):
            children = {}
            for name, child in value.items():
                children[name] = yield from self._store(child, is_compared, name == "$bytes")
            return children
        if isinstance(value, (list, tuple)):
            elements = []
            for child in value:
                elements.append((yield from self._store(child, is_compared)))
            return elements
        if not isinstance(value, str):
            return value
        if is_compared:
            return self._stored_forms.get(_digest(value), value)
        content = a2b_base64(value) if is_bytes else value.encode(errors="surrogatepass")
        is_large = self._above is not None and len(content) > self._above
        if not is_large and not content.startswith(_PREFIX.encode()):
            return value
        reference = yield from upload(self._request["space"], io.BytesIO(content), len(content))
        self._references.append(reference)
        marker = _PREFIX + reference
        return b2a_base64(marker.encode(), newline=False).decode() if is_bytes else marker


def _digest(text: str) -> bytes:
    return sha256(text.encode(errors="surrogatepass")).digest()


def _candidates(value: Any) -> Iterator[str]:
    """The strings that may be large, or that look like an offloaded value."""
    rest = [value]
    while rest:
        value = rest.pop()
        if isinstance(value, str):
            if len(value) > _ABOVE_MIN // 4 or value.startswith(_PREFIXES):
                yield value
        elif isinstance(value, dict):
            rest += value.values()
        elif isinstance(value, (list, tuple)):
            rest += value


def _without_names(request: Json, answer: Json) -> object:
    """The part of an answer that holds values. A name is never offloaded, however it begins."""
    if request["command"] != "read":
        return answer
    pairs = zip(request["paths"], answer["results"], strict=True)
    return [found for query, found in pairs if isinstance(query, str) or query.get("as") != "names"]


def _offloaded(answer: object) -> Iterator[tuple[Any, Any]]:
    """The containers and keys of the offloaded values."""
    rest: list[Any] = [answer]
    while rest:
        holder = rest.pop()
        for key, child in holder.items() if type(holder) is dict else enumerate(holder):
            kind = type(child)
            if kind is str:
                if child.startswith(_PREFIXES[key == "$bytes"]):
                    yield holder, key
            elif kind is dict or kind is list:
                rest.append(child)


def _load(space: str, stored: str, is_bytes: bool) -> Steps[str]:
    marker = a2b_base64(stored).decode(errors="replace") if is_bytes else stored
    reference = marker.removeprefix(_PREFIX)
    parts: list[bytes] = []
    yield from await_content(space, reference, _READ_SECONDS)
    yield from download(space, reference, parts.append)
    content = b"".join(parts)
    if is_bytes:
        return b2a_base64(content, newline=False).decode()
    return content.decode(errors="surrogatepass")
