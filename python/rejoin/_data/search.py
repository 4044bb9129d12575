"""Field, full-text and vector indexes; see docs/how-to/search.md."""

from __future__ import annotations

import math
import struct
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Literal

from rejoin._data.commit import Receipt
from rejoin._data.paths import names_of
from rejoin._data.values import pack, unpack
from rejoin._link.modes import Handle, M, calls
from rejoin._link.wire import Json, Steps, given, listed, milliseconds
from rejoin.errors import InvalidArgument, NotFound, WrongType


def embedding(numbers: Iterable[float]) -> bytes:
    """Return a vector as 32-bit floats, the compact form in which to store it."""
    floats = tuple(numbers)
    try:
        packed = struct.pack(f"<{len(floats)}f", *floats)
    except OverflowError:
        raise InvalidArgument("the embedding has a number too large for a 32-bit float") from None
    except (struct.error, TypeError):
        raise WrongType("an embedding must be a flat sequence of numbers") from None
    if not all(map(math.isfinite, floats)):
        raise InvalidArgument("the embedding contains NaN or infinity")
    return packed


@dataclass(frozen=True)
class Hit:
    """An item that a search has found."""

    path: str
    position: int | None
    """The index of the item, if it is an element of the list or log at `path`."""
    score: float | None
    """Higher is better. None if the search does not rank."""
    value: Any
    snippet: list[tuple[str, bool]]
    """The text around the matching words, in parts. The flag is true for a match."""

    @property
    def names(self) -> tuple[str, ...]:
        """The names in `path`."""
        return names_of(self.path)


class Hits(list[Hit]):
    """One page of a search."""

    def __init__(self, answer: Json) -> None:
        super().__init__(
            Hit(
                hit["path"],
                hit.get("position"),
                hit.get("score"),
                unpack(hit.get("value")),
                [(part["text"], part["match"]) for part in hit.get("snippet", ())],
            )
            for hit in answer["hits"]
        )
        self.next: str | None = answer["next"]
        """The `cursor` of the next page, or None after the last."""
        self.stale: bool = answer["stale"]
        """Whether hits may be missing because the index was behind."""
        self.token: str = answer["token"]


class Index(Handle[M]):
    """A named index of a space. Its definition replicates, and each node builds its own data."""

    def __init__(self, mode: M, fields: Json, name: str) -> None:
        self._mode = mode
        self._fields = fields
        self.name = name

    @calls
    def create(
        self,
        path: str,
        *,
        fields: Mapping[str, str] | Sequence[str] = (),
        text: str | Sequence[str] = (),
        stemming: Literal["english", "none"] = "english",
        vector: str | None = None,
        dimensions: int | None = None,
    ) -> Steps[Receipt[M]]:
        """Define the index for the items that match `path`, or replace its definition.

        `text`, `vector` and the values of `fields` are paths below an item. A field that is given
        only by name is at "/name".
        """
        if not isinstance(fields, Mapping):
            fields = {name: f"/{name}" for name in listed(fields)}
        definition = given(path=path, fields=dict(fields), text=listed(text), stemming=stemming)
        if vector is not None or dimensions is not None:
            definition["vector"] = {"path": vector, "dimensions": dimensions}
        request = {"command": "create_index", "index": self.name, "definition": definition}
        return Receipt(self._mode, self._fields["space"], (yield self._fields | request))

    @calls
    def drop(self) -> Steps[Receipt[M]]:
        """Remove the index on all nodes, if it exists. The items stay."""
        request = {"command": "drop_index", "index": self.name}
        return Receipt(self._mode, self._fields["space"], (yield self._fields | request))

    @calls
    def status(self) -> Steps[Json]:
        """Return this index's entry in the response of the `indexes` command."""
        indexes: list[Json] = (yield {"command": "indexes", "space": self._fields["space"]})[
            "indexes"
        ]
        for index in indexes:
            if index["name"] == self.name:
                return index
        raise NotFound("the space has no such index", self.name)

    @calls
    def search(
        self,
        text: str | None = None,
        *,
        vector: Iterable[float] | bytes | None = None,
        filter: Mapping[str, Any] | None = None,
        path: str | None = None,
        prefix: str | None = None,
        match: Literal["any", "all", "phrase", "fts5"] | None = None,
        order: str | None = None,
        select: str | None = "/",
        limit: int = 10,
        offset: int | None = None,
        cursor: str | None = None,
        candidates: int | None = None,
        after: str | None = None,
        allow_stale: bool = False,
        timeout: float | None = None,
    ) -> Steps[Hits]:
        """Return the items that pass `filter`, ranked by `text`, by `vector` or by both.

        `select` is the part of each item to return, or None for nothing. `after` is a causal token
        to wait for. The other arguments are those of the `search` command.
        """
        if vector is not None and not isinstance(vector, bytes):
            vector = embedding(vector)
        answer = yield given(
            command="search",
            space=self._fields["space"],
            index=self.name,
            text=pack(text, "text"),
            vector=pack(vector, "vector"),
            filter=pack(filter, "filter"),
            path=path,
            prefix=prefix,
            match=match,
            order=order,
            select=select,
            values=select is not None,
            limit=limit,
            offset=offset,
            cursor=cursor,
            candidates=candidates,
            after=after,
            allow_stale=allow_stale,
            timeout_ms=milliseconds(timeout),
        )
        return Hits(answer)

    def __repr__(self) -> str:
        return f"<Index {self.name} of {self._fields['space']}>"
