"""Collaborative text and its formatting marks."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any, Literal

from rejoin._data.history import MISSING
from rejoin._data.ref import Sized, writes
from rejoin._data.values import Scalar, pack, pack_scalar, unpack
from rejoin._data.watch import Follower
from rejoin._link.modes import Batch, M, Sync, calls
from rejoin._link.wire import Json, Steps


@dataclass(frozen=True)
class Span:
    """The marks that apply to `text[begin:end]`."""

    begin: int
    end: int
    marks: dict[str, Scalar]


class Text(Sized[str, M]):
    """Text that keeps all concurrent edits. Indexes count code points, as in `str`."""

    _nothing = ""

    def __getitem__(self, key: int | slice) -> Any:
        return self._mode.run(self._part(key))

    def __iadd__(self: Text[Sync | Batch], text: str) -> Any:
        self._refuse_blocking("append(text)")
        self._write(self._op("splice", text=pack(text, self.path)))
        return self

    @writes
    def put(self, text: str) -> list[Json]:
        """Set the text, writing only what differs."""
        return self._op("put", value=pack(text, self.path))

    @writes
    def append(self, text: str) -> list[Json]:
        """Add text at the end."""
        return self._op("splice", text=pack(text, self.path))

    @writes
    def insert(self, index: int, text: str) -> list[Json]:
        """Insert text before `index`."""
        return self._op("splice", index=index, text=pack(text, self.path))

    @writes
    def splice(self, index: int, count: int, text: str = "") -> list[Json]:
        """Replace `count` code points, starting at `index`."""
        return self._op("splice", index=index, count=count, text=pack(text, self.path))

    @writes
    def mark(
        self,
        begin: int,
        end: int,
        name: str,
        value: Scalar = True,
        *,
        grow: Literal["nowhere", "at_begin", "at_end", "at_both"] = "at_end",
    ) -> list[Json]:
        """Mark a range. The value None removes the mark."""
        packed = pack_scalar(value, self.path)
        return self._op("mark", begin=begin, end=end, name=name, value=packed, grow=grow)

    def follow(
        self, position: str | None = None, *, timeout: float | None = None
    ) -> Follower[str, M]:
        """Iterate over the text after `position`, or from the start, as it is appended."""
        return Follower(self._mode, self._request("watch", position=position or "0"), timeout)

    @calls
    def spans(self) -> Steps[list[Span]]:
        """Return the text as runs with equal marks."""
        found = yield from self._read("spans")
        if found is MISSING:
            return []
        return [Span(span["begin"], span["end"], unpack(span["marks"])) for span in found]
