"""Destroys threads on all members, with their history, attachments and search entries."""

from __future__ import annotations

from typing import Any

import rejoin
from rejoin import Steps
from rejoin._data.paths import names_of
from rejoin.langgraph._requests import Json, remove
from rejoin.langgraph._threads.labels import Labels
from rejoin.langgraph._threads.layout import Paths, key_of
from rejoin.langgraph._threads.reading import Reader

_THREADS_PER_READ = 50


def erase_thread(reader: Reader, thread: str) -> Steps[None]:
    """The summary goes last, so that a call that was interrupted can find the thread again."""
    paths = Paths(thread)
    parts = [part for part in paths.parts if part != paths.summary]
    yield from reader.requests.apply([*map(remove, parts)], wait=False)  # stops an active run
    reader.cache.under(thread, None)
    yield from reader.requests.erase([*parts, paths.summary])


def check_owner(key: str, user: object) -> None:
    if not isinstance(key, str) or not Labels([key]).of_thread({key: user}):
        raise rejoin.InvalidArgument(
            "expected a metadata key, and a user id that is a number or a string of at most 1024"
            " characters",
            "user_id",
        )


def threads_of(reader: Reader, key: str, user: object) -> Steps[list[str]]:
    """Those whose last value for the key is `user`, including deleted ones in the history.

    It uses no index, since an index may lag and covers only `indexed_metadata`.
    """
    requests, owners = reader.requests, dict[str, Any]()

    def note(write: Json) -> None:
        if (names := names_of(write["path"]))[2:] == ("metadata", key) and "value" in write:
            owners[names[1]] = write["value"]

    yield from requests.replay("/summaries", note)
    threads, summarized = yield from requests.read(
        {"path": "/checkpoints", "as": "names"},
        {"path": "/summaries", "each": f"/metadata/register:{rejoin.escape(key)}"},
    )
    current = {thread: user for thread, user in (summarized or {}).items() if user is not None}
    others = [thread for thread in threads or () if thread not in current]
    labels = Labels([key])
    for at in range(0, len(others), _THREADS_PER_READ):
        some = others[at : at + _THREADS_PER_READ]
        queries = [{"path": Paths(thread).checkpoints, "prefix": key_of("")} for thread in some]
        for thread, cells in zip(some, (yield from requests.read_many(queries)), strict=True):
            records = sorted(map(reader.record, (cells or {}).values()), key=lambda each: each.rank)
            given = [each.metadata[key] for each in records if labels.indexed(each.metadata)]
            current[thread] = given[-1] if given else None
    return sorted(thread for thread, owner in (owners | current).items() if owner == user)
