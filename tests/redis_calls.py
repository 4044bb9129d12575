"""Redis commands with plain replies, for tests that do not care about the types of RESP."""

from collections.abc import Callable, Sequence
from typing import Any

from resp import Connection, Reply


def plain(reply: Reply) -> Any:
    """Text (also of an error), an integer, None or a list."""
    if isinstance(reply.value, tuple):
        return [plain(element) for element in reply.value]
    if reply.value is None:
        return None
    return int(reply.value) if reply.kind == ":" else reply.value.decode()


def call(connection: Connection, *words: bytes | str) -> Any:
    return plain(connection.call(*words))


def pipeline(connection: Connection, *requests: Sequence[bytes | str]) -> list[Any]:
    for request in requests:
        connection.send(*request)
    return [plain(connection.receive()) for _ in requests]


def scan(next_connection: Callable[[], Connection]) -> list[str]:
    keys: list[str] = []
    cursor = None
    while cursor != "0":
        cursor, page = call(next_connection(), "SCAN", cursor or "0", "COUNT", "100")
        assert int(cursor) < 2**53
        keys += page
    return keys
