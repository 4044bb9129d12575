"""Values taken apart, so that what a step leaves as it was is not stored again.

A `Ref` is a small value itself (None, a bool, a number, a short string), or one of

    ["v", name]         the value that is stored under this name
    ["l", *refs]        a list
    ["p", name]         in a list: the refs that are stored under this name, a page
    ["d", {key: ref}]   a dict that has lists in it
    ["s", ref]          the snapshot of a DeltaChannel

Full pages make pages in their turn, so appending to a list of n elements stores O(log n) names.
"""

from __future__ import annotations

from base64 import urlsafe_b64encode
from binascii import a2b_base64, b2a_base64
from collections.abc import Iterable, Mapping
from hashlib import sha256
from typing import Any, TypeAlias

from langgraph.checkpoint.serde.base import SerializerProtocol
from langgraph.checkpoint.serde.encrypted import EncryptedSerializer
from langgraph.checkpoint.serde.types import _DeltaSnapshot

import rejoin

Ref: TypeAlias = Any
Plain = tuple[str, bytes]
"""As a serializer gives it, before any encryption."""
Cell = dict[str, str]
"""As the node takes it: the bytes of the type, a zero, and the data."""

_PAGE_REFS = 16
_INLINE_CHARACTERS_MAX = 32
_SPLIT_KEYS_MAX = 16
_SPLIT_DEPTH_MAX = 3


class Codec:
    """Encrypts apart from serializing, since equal values are equal only before that."""

    def __init__(self, serde: SerializerProtocol) -> None:
        self._cipher = None
        if type(serde) is EncryptedSerializer:
            self._cipher, serde = serde.cipher, serde.serde
        self.dumps = serde.dumps_typed
        self.loads = serde.loads_typed

    def seal(self, plain: Plain) -> Cell:
        kind, data = plain
        if self._cipher:
            cipher, data = self._cipher.encrypt(data)
            kind = f"{kind}+{cipher}"
        return {"$bytes": b2a_base64(kind.encode() + b"\0" + data, newline=False).decode()}

    def unseal(self, cell: Cell) -> Plain:
        kind, _, data = a2b_base64(cell["$bytes"]).partition(b"\0")
        if self._cipher and b"+" in kind:
            kind, _, cipher = kind.partition(b"+")
            data = self._cipher.decrypt(cipher.decode(), data)
        return kind.decode(), data

    def encode(self, fields: Iterable[object]) -> Cell:
        return self.seal(self.dumps(list(fields)))

    def decode(self, cell: Cell) -> Any:
        return self.loads(self.unseal(cell))

    def join(self, ref: Ref, values: Mapping[str, Plain]) -> Any:
        """A new object each time."""
        if type(ref) is not list:
            return ref
        kind = ref[0]
        if kind == "v":
            return self.loads(values[ref[1]])
        if kind == "l":
            return self._elements(ref[1:], values, [])
        if kind == "d":
            return {key: self.join(each, values) for key, each in ref[1].items()}
        return _DeltaSnapshot(self.join(ref[1], values))

    def _elements(self, refs: list[Ref], values: Mapping[str, Plain], into: list[Any]) -> list[Any]:
        for ref in refs:
            if type(ref) is not list:
                into.append(ref)
            elif ref[0] == "v":
                into.append(self.loads(values[ref[1]]))
            else:
                self._elements(self.loads(values[ref[1]]), values, into)
        return into

    def names(self, refs: Iterable[Ref], values: Mapping[str, Plain]) -> set[str]:
        """All that the refs need, as far as the pages in `values` tell."""
        names: set[str] = set()
        rest = list(refs)
        while rest:
            ref = rest.pop()
            if type(ref) is not list:
                continue
            if ref[0] in "vp":
                if ref[0] == "p" and ref[1] not in names and ref[1] in values:
                    rest += self.loads(values[ref[1]])
                names.add(ref[1])
            else:
                rest += ref[1].values() if ref[0] == "d" else ref[1:]
        return names


class Splitter:
    """Makes the refs of one commit, and collects the values that are not `stored` yet.

    Concurrent commits share `under_way`, or each would encrypt a new value to other bytes.
    """

    def __init__(
        self, codec: Codec, stored: Mapping[Plain, str], under_way: dict[Plain, Cell]
    ) -> None:
        self._codec = codec
        self._stored = stored
        self._under_way = under_way
        self.names: dict[Plain, str] = {}
        self.cells: dict[str, Cell] = {}

    def split(self, value: Any, where: str, depth: int = 0) -> Ref:
        kind = type(value)
        if kind is _DeltaSnapshot:
            return ["s", self.split(value.value, where)]
        if kind is dict and _has_lists(value, depth):
            parts = {k: self.split(v, f"{where}[{k!r}]", depth + 1) for k, v in value.items()}
            return ["d", parts]
        refs: list[Ref] = []
        try:
            if kind is not list:
                return self._whole(value)
            refs.extend(map(self._whole, value))
            return ["l", *self._paged(refs)]
        except TypeError as error:
            where += f"[{len(refs)}]" if kind is list else ""
            raise rejoin.WrongType(f"cannot store the value: {error}", where) from error

    def _whole(self, value: Any) -> Ref:
        kind = type(value)
        if (
            value is None
            or kind is bool
            or kind is float
            or (kind is int and value.bit_length() < 64)
            or (kind is str and len(value) <= _INLINE_CHARACTERS_MAX)
        ):
            return value
        return ["v", self._name(value)]

    def _paged(self, refs: list[Ref]) -> list[Ref]:
        full = len(refs) - len(refs) % _PAGE_REFS
        if not full:
            return refs
        pages = [["p", self._name(refs[at : at + _PAGE_REFS])] for at in range(0, full, _PAGE_REFS)]
        return self._paged(pages) + refs[full:]

    def _name(self, value: Any) -> str:
        kind, data = self._codec.dumps(value)
        plain = kind, bytes(data)
        if name := self._stored.get(plain) or self.names.get(plain):
            return name
        cell = self._under_way.get(plain) or self._codec.seal(plain)
        cell = self._under_way.setdefault(plain, cell)
        if name := self._stored.get(plain):  # meanwhile
            self._under_way.pop(plain, None)
            return name
        name = urlsafe_b64encode(sha256(cell["$bytes"].encode()).digest()[:15]).decode()
        self.names[plain] = name
        self.cells[name] = cell
        return name


def _has_lists(value: dict[Any, Any], depth: int) -> bool:
    return (
        depth < _SPLIT_DEPTH_MAX
        and len(value) <= _SPLIT_KEYS_MAX
        and all(type(key) is str for key in value)
        and any(
            type(each) is list or (type(each) is dict and _has_lists(each, depth + 1))
            for each in value.values()
        )
    )
