"""Pages of a session listing. A token contains the position of the last session of its page."""

from __future__ import annotations

import json
from base64 import urlsafe_b64decode, urlsafe_b64encode
from bisect import bisect_left
from typing import NamedTuple

from rejoin.errors import InvalidArgument

_DEFAULT_SIZE = 20  # as the ADK specifies for a request that has only a token


class Position(NamedTuple):
    last_update_time: float
    user_id: str
    id: str


def page_of(
    ascending: list[Position], user: str | None, size: int | None, token: str | None
) -> tuple[list[Position], str | None]:
    """Return a page in descending order, and the token of the next page if there is one."""
    end = bisect_left(ascending, _position_in(token, user)) if token else len(ascending)
    size = size or (_DEFAULT_SIZE if token else end)
    start = max(0, end - size)
    return ascending[start:end][::-1], _token(ascending[start], user) if start else None


def _token(position: Position, user: str | None) -> str:
    return urlsafe_b64encode(json.dumps([user, *position]).encode()).decode().rstrip("=")


def _position_in(token: str, user: str | None) -> Position:
    try:
        fields = json.loads(urlsafe_b64decode(token + "=="))
    except (ValueError, RecursionError):
        fields = None
    match fields:
        case [listed, float(time) | int(time), str(user_id), str(session_id)] if listed == user:
            return Position(time, user_id, session_id)
    raise InvalidArgument("expected the next_page_token of a listing of this user_id", "page_token")
