"""Destroys items on all members, with their history, attachments and search entries."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

import rejoin
from rejoin import Steps
from rejoin._data.paths import names_of
from rejoin.langgraph._requests import Json, Requests
from rejoin.langgraph._store import items


def checked_prefix(prefix: Sequence[str]) -> tuple[str, ...]:
    if (
        not isinstance(prefix, (tuple, list))
        or not prefix
        or not all(isinstance(label, str) and label for label in prefix)
        or any("." in label for label in prefix[:-1])
    ):
        raise rejoin.InvalidArgument(
            f'expected the labels of a namespace, such as ("users", "ada"), not {prefix!r}'
        )
    return tuple(prefix)


def checked_prefixes(store: object, prefixes: Iterable[Sequence[str]]) -> list[tuple[str, ...]]:
    checked = [checked_prefix(prefix) for prefix in prefixes]
    if (store is None) == bool(checked):
        raise rejoin.InvalidArgument(
            'pass both or neither, as in store=store, namespaces=[("users", user_id)]', "namespaces"
        )
    return checked


def erase(requests: Requests, prefix: tuple[str, ...]) -> Steps[None]:
    """The last label can also be the key of an item. Only a key can contain a period."""
    paths = [items.path_of(prefix[:-1], prefix[-1])] if prefix[:-1] else []
    if "." not in prefix[-1]:
        start = items.name_of(prefix)
        names = {start}

        def note(write: Json) -> None:
            names.update(name for name in names_of(write["path"])[1:2] if name.startswith(start))

        yield from requests.replay(items.ROOT, note)
        (current,) = yield from requests.read({"path": items.ROOT, "prefix": start, "as": "names"})
        paths += (items.ROOT + rejoin.path(name) for name in sorted(names.union(current or ())))
    yield from requests.erase(paths)
