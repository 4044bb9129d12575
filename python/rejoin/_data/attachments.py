"""Large content that is stored outside the replicated state (docs/how-to/attachments.md)."""

from __future__ import annotations

import io
import os
import secrets
import time
from binascii import a2b_base64, b2a_base64
from collections.abc import Callable
from dataclasses import dataclass
from typing import BinaryIO

from rejoin._link.modes import Handle, M, calls
from rejoin._link.wire import Json, Steps, given, milliseconds
from rejoin.errors import Error, InvalidArgument, LimitExceeded, NotFound, WrongType

Progress = Callable[[int, int], object]
"""Is called with the bytes that are done and the total, which is 0 if it is unknown."""

_PART_BYTES = 720 << 10  # in base64, within nginx's default limit
_SMALL_PART_BYTES = 96 << 10  # every node accepts this much
_DOWNLOAD_BYTES = 1 << 20
_POLL_SECONDS = 0.5
_ATTEMPTS_MAX = 50  # to reach the upload's node again through a load balancer
_RESTARTS_MAX = 2


@dataclass(frozen=True)
class AttachmentStatus:
    """What one node knows about an attachment."""

    sha256: str
    size: int
    received: int
    complete: bool
    holders: list[str]
    erased: bool
    problem: str | None


class Attachments(Handle[M]):
    """The attachments of a space. Content is kept while any value contains its reference."""

    def __init__(self, mode: M, space: str) -> None:
        self._mode = mode
        self._space = space

    @calls
    def add(
        self,
        content: bytes | os.PathLike[str] | BinaryIO,
        *,
        peers: int = 0,
        timeout: float = 10,
        progress: Progress | None = None,
    ) -> Steps[str]:
        """Store bytes, a `Path` or a binary file, and return the reference.

        With `peers`, wait until that many other nodes hold the content.
        """
        if isinstance(content, (bytes, bytearray, memoryview)):
            reference = yield from upload(self._space, io.BytesIO(content), len(content), progress)
        elif isinstance(content, os.PathLike):
            with open(content, "rb") as file:
                size = os.fstat(file.fileno()).st_size
                reference = yield from upload(self._space, file, size, progress)
        elif isinstance(content, io.TextIOBase) or not hasattr(content, "read"):
            raise WrongType(
                f"expected bytes, a pathlib.Path or a binary file, got a {type(content).__name__}"
            )
        else:
            reference = yield from upload(self._space, content, 0, progress)
        if peers:
            yield wait_request(self._space, reference, peers, milliseconds(timeout))
        return reference

    @calls
    def read(
        self,
        reference: str,
        *,
        offset: int = 0,
        length: int | None = None,
        timeout: float = 10,
        progress: Progress | None = None,
    ) -> Steps[bytes]:
        """Return the content, or a part of it. `timeout` limits the time without progress."""
        parts: list[bytes] = []
        yield from await_content(self._space, reference, timeout, progress)
        yield from download(self._space, reference, parts.append, offset, length)
        return b"".join(parts)

    @calls
    def save(
        self,
        reference: str,
        target: str | os.PathLike[str] | BinaryIO,
        *,
        timeout: float = 10,
        progress: Progress | None = None,
    ) -> Steps[None]:
        """Write the content to a path or a binary file, without holding it in memory."""
        yield from await_content(self._space, reference, timeout, progress)
        if isinstance(target, (str, os.PathLike)):
            with open(target, "wb") as file:
                yield from download(self._space, reference, file.write, progress=progress)
        else:
            yield from download(self._space, reference, target.write, progress=progress)

    @calls
    def status(self, reference: str, *, fetch: bool = False) -> Steps[AttachmentStatus]:
        """Return where the content is. With `fetch`, also begin to fetch it."""
        answer = yield _request("attachment", self._space, reference, fetch=fetch)
        return AttachmentStatus(*(answer[name] for name in AttachmentStatus.__match_args__))

    @calls
    def wait(self, reference: str, *, peers: int, timeout: float = 10) -> Steps[None]:
        """Wait until that many nodes besides the uploader hold the content."""
        yield wait_request(self._space, reference, peers, milliseconds(timeout))


def wait_request(space: str, reference: str, peers: int, timeout_ms: int | None) -> Json:
    return _request("attachment", space, reference, peers=peers, timeout_ms=timeout_ms)


def upload(space: str, file: BinaryIO, size: int, progress: Progress | None = None) -> Steps[str]:
    """Starts again if the node that has the first parts fails, unless the file cannot seek."""
    if hasattr(file, "seekable") and file.seekable():
        start = file.tell()
        for _ in range(_RESTARTS_MAX):
            try:
                return (yield from _send_parts(space, file, size, progress))
            except NotFound as error:
                if not _is_lost_upload(error):
                    raise
            file.seek(start)
    return (yield from _send_parts(space, file, size, progress))


def _send_parts(space: str, file: BinaryIO, size: int, progress: Progress | None) -> Steps[str]:
    request: Json = {"command": "upload", "space": space, "upload": secrets.token_urlsafe(12)}
    part_bytes, offset, pending, is_at_end = _PART_BYTES, 0, b"", False
    while True:
        while len(pending) <= part_bytes and not is_at_end:
            block = file.read(_PART_BYTES)
            pending, is_at_end = pending + block, not block
        part, more = pending[:part_bytes], len(pending) > part_bytes
        data = b2a_base64(part, newline=False).decode()
        try:
            answer = yield from _send_part(
                {**request, "offset": offset, "data": data, "more": more}
            )
        except LimitExceeded:
            if len(part) <= _SMALL_PART_BYTES:
                raise
            part_bytes = _SMALL_PART_BYTES
            continue
        offset, pending = offset + len(part), pending[len(part) :]
        if progress:
            progress(offset, size)
        if not more:
            return str(answer["reference"])


def _send_part(request: Json) -> Steps[Json]:
    for _ in range(_ATTEMPTS_MAX - 1):
        try:
            return (yield request)
        except NotFound as error:
            if not _is_lost_upload(error):
                raise
    return (yield request)


def _is_lost_upload(error: NotFound) -> bool:
    return error.message.startswith("no such upload")


def await_content(
    space: str, reference: str, timeout: float, progress: Progress | None = None
) -> Steps[None]:
    poll = min(milliseconds(timeout) or 0, milliseconds(_POLL_SECONDS) or 0)
    received, progressed_at = 0, time.monotonic()
    while True:
        try:
            yield _request("download", space, reference, length=0, timeout_ms=poll)
            return
        except Error as error:
            if error.code not in ("timeout", "corrupt", "expired"):
                raise
            status = yield _request("attachment", space, reference)
            if status["received"] > received:
                received, progressed_at = status["received"], time.monotonic()
            elif time.monotonic() - progressed_at >= timeout:
                raise
            if progress:
                progress(received, status["size"])


def download(
    space: str,
    reference: str,
    write: Callable[[bytes], object],
    offset: int = 0,
    length: int | None = None,
    progress: Progress | None = None,
) -> Steps[None]:
    if offset < 0 or (length is not None and length < 0):
        raise InvalidArgument("offset and length must not be negative")
    end = float("inf") if length is None else offset + length
    while offset < end:
        wanted = int(min(_DOWNLOAD_BYTES, end - offset))
        answer = yield _request("download", space, reference, offset=offset, length=wanted)
        part = a2b_base64(answer["data"])
        write(part)
        offset, end = offset + len(part), min(end, answer["size"])
        if progress:
            progress(offset, answer["size"])


def _request(command: str, space: str, reference: str, **fields: object) -> Json:
    return given(command=command, space=space, reference=reference, **fields)
