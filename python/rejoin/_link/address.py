"""Choosing the transport for the arguments of `connect`."""

from __future__ import annotations

import os
import re
from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING

from rejoin._link.pool import Pool
from rejoin._link.transport import Transport
from rejoin._link.wire import milliseconds
from rejoin.errors import InvalidArgument, WrongType

if TYPE_CHECKING:
    from ssl import SSLContext

Where = str | os.PathLike[str] | Sequence[str]

_SCHEME = re.compile(r"\s*([a-z][a-z0-9+.-]+)://", re.IGNORECASE)
_HOST_AND_PORT = re.compile(r"[\w.-]+:\d+(,.*)?")


def is_url(where: object) -> bool:
    return isinstance(where, str) and bool(_SCHEME.match(where))


def transport_to(
    where: Where | None, token: str | None, tls: SSLContext | None, retry_for: float
) -> Transport:
    if where is None and not (where := os.environ.get("REJOIN_URL", "").strip()):
        raise InvalidArgument("pass a URL or a node's directory, or set REJOIN_URL")
    if isinstance(where, os.PathLike) or (isinstance(where, str) and not is_url(where)):
        path = Path(where).expanduser().absolute()
        if isinstance(where, str) and _HOST_AND_PORT.fullmatch(where) and not path.exists():
            raise InvalidArgument("a URL begins with http:// or https://", where)
        return Pool(str(path / "admin.sock" if os.path.isdir(path) else path))

    from rejoin._http.transport import HttpTransport  # users of the socket never load TLS

    milliseconds(retry_for)  # checks it
    return HttpTransport(_urls(where), _checked_token(token), tls, retry_for)


def _urls(where: str | Sequence[str]) -> list[str]:
    listed = where.split(",") if isinstance(where, str) else where
    if not isinstance(listed, Sequence) or not all(isinstance(url, str) for url in listed):
        raise WrongType("expected a path, a URL or a list of URLs")
    urls = list(dict.fromkeys(url.strip() for url in listed if url.strip()))
    if not urls:
        raise InvalidArgument("the list of URLs is empty")
    for url in urls:
        if url.lower().startswith("tcp://"):
            raise InvalidArgument(
                "this is an endpoint for peers; connect to the node's [http] address instead", url
            )
    return urls


def _checked_token(token: str | None) -> str:
    token = os.environ.get("REJOIN_TOKEN", "") if token is None else token
    if not isinstance(token, str):
        raise WrongType(f"expected a str, got a {type(token).__name__}", "token")
    token = token.strip().removeprefix("\ufeff")  # as read from a file
    if not token:
        raise InvalidArgument(
            "HTTP needs an access token; create one with `rejoin access new`, and pass token= or "
            "set REJOIN_TOKEN"
        )
    if not re.fullmatch(r"[!-~]+", token):
        raise InvalidArgument("must be printable ASCII without spaces", "token")
    return token
