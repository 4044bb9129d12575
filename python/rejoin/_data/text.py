"""Text that several write at once, and its marks."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Literal

from rejoin._data.history import MISSING
from rejoin._data.ref import Sized, writes
from rejoin._data.values import Scalar, pack, pack_scalar, unpack
from rejoin._link.modes import M, calls
from rejoin._link.wire import Json, Steps


@dataclass(frozen=True)
class Span:
    """`text[begin:end]` has these marks."""

    begin: int
    end: int
    marks: dict[str, Scalar]


class Text(Sized[str, M]):
    """All concurrent edits are kept. Indexes count code points, as those of `str` do."""

    _nothing = ""

    @writes
    def put(self, text: str) -> list[Json]:
        """Writes only what differs."""
        return self._op("put", value=pack(text, self.path))

    @writes
    def append(self, text: str) -> list[Json]:
        return self._op("splice", text=pack(text, self.path))

    @writes
    def insert(self, index: int, text: str) -> list[Json]:
        return self._op("splice", index=index, text=pack(text, self.path))

    @writes
    def splice(self, index: int, count: int, text: str = "") -> list[Json]:
        """Replaces `count` code points."""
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
        """The value None takes the mark away."""
        packed = pack_scalar(value, self.path)
        return self._op("mark", begin=begin, end=end, name=name, value=packed, grow=grow)

    @calls
    def spans(self) -> Steps[list[Span]]:
        found = yield from self._read("spans")
        if found is MISSING:
            return []
        return [Span(span["begin"], span["end"], unpack(span["marks"])) for span in found]
