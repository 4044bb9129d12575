"""Requests and answers as lines of the admin socket (docs/reference/commands.md)."""

from __future__ import annotations

import json
from collections.abc import Generator, Iterable
from typing import Any, TypeVar

from rejoin._data.values import pack
from rejoin.errors import Error, InvalidArgument, LimitExceeded, OutOfRange, OutOfReach, error_of

T = TypeVar("T")

Json = dict[str, Any]

Steps = Generator[Json, Json, T]
"""A generator without I/O: it yields requests and receives their answers or errors."""

_REQUEST_BYTES_MAX = 16 << 20

_encode = json.JSONEncoder(
    check_circular=False,
    allow_nan=False,
    ensure_ascii=False,
    separators=(",", ":"),
    default=lambda value: pack(value, ""),
).encode
_decode = json.JSONDecoder().raw_decode


def demands_disk(request: Json) -> bool:
    """Whether the request's own `wait` needs a disk. Without one, the node's settings decide."""
    return request.get("wait") not in (None, {"durable": False})


def line_of(request: Json) -> bytes:
    try:
        line = (_encode(request) + "\n").encode()
    except (TypeError, ValueError, RecursionError) as error:
        pack(request, "request")  # names the place
        raise InvalidArgument(f"the request is not valid JSON: {error}") from None
    if len(line) > _REQUEST_BYTES_MAX:
        raise LimitExceeded(
            f"the request has {len(line)} bytes and the limit is 16 MiB; split the write"
        )
    return line


def answer_of(line: bytes) -> Json:
    """Raises the error that the line tells."""
    answer: Json = _decode(line.decode())[0]
    if "error" in answer:
        raise error_in(answer)
    return answer


def error_in(answer: Json) -> Error:
    told = answer["error"]
    error = error_of(told["code"], told["message"], told["where"])
    if isinstance(error, OutOfRange) and told.get("retryable"):
        error = OutOfReach(error.message, error.where)
    error.answer = answer
    return error


def milliseconds(seconds: float | None) -> int | None:
    if seconds is None:
        return None
    if not isinstance(seconds, (int, float)) or not 0 <= seconds < float("inf"):
        raise InvalidArgument(f"expected a number of seconds, 0 or more, got {seconds!r}")
    return round(seconds * 1000)


def listed(names: str | Iterable[str]) -> list[str]:
    """A string counts as one name."""
    return [names] if isinstance(names, str) else list(names)


def given(**fields: object) -> Json:
    """The fields that are not None."""
    return {key: value for key, value in fields.items() if value is not None}
