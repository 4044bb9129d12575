"""The order of a conversation's entries, including those that an edit has hidden."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence

from rejoin.pydantic_ai._saves import Outline


class Order:
    """Places the entries of each save so that turns stay whole. `after` precedes a `line`."""

    def __init__(self, entries: Mapping[str, Outline]) -> None:
        self.ids: list[str] = []
        self._entries = entries
        self._placed: set[str] = set()

    def extend(self, after: str | None, line: Sequence[str]) -> None:
        """A new turn goes to the end, and the rest of a turn to that turn."""
        for previous, each in zip((after, *line), line, strict=False):
            if each in self._placed and each in self.ids[self._index(previous) + 1 :]:
                continue
            self._take_out([each])
            is_new_turn = self._entries[each].turn == each or not previous
            self.ids.insert(len(self.ids) if is_new_turn else self._end_of_turn(previous), each)

    def rewrite(self, after: str | None, line: Sequence[str], kept: set[str]) -> None:
        """The line takes the place of what it replaces, so concurrent turns follow it."""
        self._take_out(set(line) - kept)
        place = next((index for index, each in enumerate(self.ids) if each in kept), None)
        self._take_out(kept)
        place = self._end_of_turn(after) if place is None else place
        self.ids[place:place] = line

    def move_to_end(self, ids: Sequence[str]) -> None:
        moved = [each for each in ids if each in self._placed]
        self._take_out(moved)
        self.ids += moved

    def _take_out(self, ids: Collection[str]) -> None:
        """The caller puts them back."""
        if found := self._placed.intersection(ids):
            self.ids = [each for each in self.ids if each not in found]
        self._placed.update(ids)

    def _index(self, entry_id: str | None) -> int:
        return self.ids.index(entry_id) if entry_id and entry_id in self._placed else -1

    def _end_of_turn(self, member: str | None) -> int:
        if not member:
            return 0
        turn = self._entries[member].turn if member in self._entries else None
        ends = range(len(self.ids), 0, -1)
        return next((n for n in ends if self._entries[self.ids[n - 1]].turn == turn), len(self.ids))
