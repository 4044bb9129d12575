"""Sets whose members are ordered by a score."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any

from rejoin._data.history import MISSING
from rejoin._data.ref import Sized, takes, writes
from rejoin._data.values import Scalar, pack, pack_scalar, unpack
from rejoin._link.modes import M, Sync, calls
from rejoin._link.wire import Json, Steps, given

Scored = list[tuple[Any, float]]


class SortedSet(Sized[Scored, M]):
    """Scalars with scores. Its value lists `(member, score)` pairs, lowest score first.

    Of concurrent assignments to a score the last one wins. Concurrent increments sum.
    """

    _nothing = None

    def __contains__(self: SortedSet[Sync], member: Any) -> bool:
        self._refuse_blocking("score(member)")
        return self.score(member) is not None

    @writes
    def add(self, member: Scalar, score: float) -> list[Json]:
        """Add a member, or assign its score."""
        return self._assignment(member, score)

    @writes
    def update(self, scores: Mapping[Any, float]) -> list[Json]:
        """Add or assign several members."""
        return [self._assignment(member, score)[0] for member, score in scores.items()]

    @takes
    def increment(self, member: Scalar, amount: float = 1) -> Steps[float]:
        """Add to a member's score, which starts at 0, and return the new score on this node."""
        fields = {"member": pack_scalar(member, self.path), "amount": pack(amount, self.path)}
        result = yield self._op("add_score", **fields)[0]
        return float(unpack(result["score"]))

    @writes
    def discard(self, member: Scalar) -> list[Json]:
        """Remove a member if it is present."""
        return self._op("remove_member", member=pack_scalar(member, self.path))

    @writes
    def clear(self) -> list[Json]:
        """Remove all members. Concurrent writes of other nodes remain."""
        return self._removal()

    @calls
    def score(self, member: Scalar) -> Steps[float | None]:
        """Return a member's score, or None."""
        found = yield from self._read("score", member=pack_scalar(member, self.path))
        return None if found in (None, MISSING) else float(unpack(found))

    @calls
    def rank(self, member: Scalar) -> Steps[int | None]:
        """Return the number of members before this one, or None."""
        found = yield from self._read("rank", member=pack_scalar(member, self.path))
        return None if found in (None, MISSING) else int(found)

    @calls
    def slice(
        self,
        start: int = 0,
        stop: int | None = None,
        *,
        min_score: float | None = None,
        max_score: float | None = None,
    ) -> Steps[Scored]:
        """Return `[start:stop]` of the pairs whose scores are within the inclusive bounds."""
        fields = {"from": start} | given(to=stop, min=min_score, max=max_score)
        return self._value_of((yield from self._read("value", **pack(fields, self.path))))

    def _assignment(self, member: Scalar, score: float) -> list[Json]:
        member_json = pack_scalar(member, self.path)
        return self._op("set_score", member=member_json, score=pack(score, self.path))

    def _elements(self) -> Steps[Iterable[Any]]:
        return [member for member, _ in self._value_of((yield from self._read()))]

    def _to_json(self, value: Any) -> Any:
        entries = [{"member": member, "score": score} for member, score in value]
        return {"$sorted_set": pack(entries, self.path)}

    def _convert(self, value: Any) -> Scored:
        entries = value["$sorted_set"] if value else ()
        return [(entry["member"], float(entry["score"])) for entry in entries]
