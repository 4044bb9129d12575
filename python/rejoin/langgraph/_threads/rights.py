"""The right to continue a root checkpoint. docs/internals/formats.md specifies its states.

The right is one unit of a bounded counter, so only the node that holds it can commit a transition.
It is created in the same commit as its checkpoint, and removed in the same commit as the child. A
missing right permits nothing, so removing one is always safe.
"""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from math import ceil
from typing import NamedTuple

import rejoin
from rejoin import Steps
from rejoin.langgraph._requests import Json, Requests, assign, remove, still, when
from rejoin.langgraph._threads.layout import Paths, alias_prefix, key_of, origin_of
from rejoin.langgraph._threads.values import Cell

_COUNTER = "/bounded_counter:rejoin.handover"


def creation(paths: Paths, checkpoint_id: str) -> Json:
    return _add(paths.resume(checkpoint_id) + _COUNTER, 1)


class Recorded(NamedTuple):
    """An answer as it is stored."""

    answer: Cell | None = None
    command: Cell | None = None


class Observed(NamedTuple):
    """A right and its checkpoint at one moment."""

    amount: int
    used_by: str | None
    recorded: Recorded
    lengths: Json | None  # of the logs of the checkpoint and its aliases
    ends: Json


class Right:
    """`record` and `spend` raise `OutOfRange` on a node that does not hold the right.

    They raise `Conflict` if the right was spent or a task has written since `seen`.
    """

    def __init__(self, requests: Requests, thread: str, checkpoint_id: str) -> None:
        paths = Paths(thread)
        self._requests = requests
        self._path = paths.resume(checkpoint_id)
        self._counter = self._path + _COUNTER
        self._used_by, self._run, self._answer, self._command = (
            f"{self._path}/register:{name}" for name in ("used_by", "run", "answer", "command")
        )
        self._lengths = {
            "path": paths.writes,
            "prefix": key_of("", alias_prefix(checkpoint_id)),
            "each": {"path": "/", "as": "size"},
        }
        self._ends = {"path": paths.ends, "prefix": key_of("")}
        self._request = f"/rejoin.requests/register:{rejoin.escape(origin_of(checkpoint_id))}"
        self._has_asked = False

    def observe(self) -> Steps[Observed]:
        amount, used_by, answer, command, lengths, ends = yield from self._requests.read(
            self._counter, self._used_by, self._answer, self._command, self._lengths, self._ends
        )
        return Observed(amount or 0, used_by, Recorded(answer, command), lengths, ends or {})

    def record(self, seen: Observed, answer: Recorded) -> Steps[None]:
        """Enters the state "answered", in which any run can still spend the right."""
        return self._transition(seen, answer, [_add(self._counter, 1)])

    def spend(self, seen: Observed, answer: Recorded, node: str, run: str) -> Steps[None]:
        """Enters the state "may have started"."""
        return self._transition(seen, answer, [assign(self._used_by, node), assign(self._run, run)])

    def give_back(self, run: str, *, keep_answer: bool) -> Steps[None]:
        """Does nothing unless this run has spent the right, and the checkpoint has no child."""
        restore = [_add(self._counter, 1), remove(self._used_by), remove(self._run)]
        restore += [] if keep_answer else self._store(Recorded())
        return self._requests.apply_durably([when({"path": self._run, "equals": run}, *restore)])

    def renewal(self) -> list[Json]:
        """An update that came with the answer may have been stored, so it is not replayed."""
        return [
            *map(remove, (self._counter, self._used_by, self._run)),
            when({"path": self._command, "as": "type", "exists": True}, *self._store(Recorded())),
            _add(self._counter, 1),
        ]

    def ask(self, seconds: float) -> Steps[None]:
        """Makes the holder transfer the right to the node that serves this request."""
        self._has_asked = True
        operations = [
            {"op": "ask", "path": self._counter, "amount": 1},
            assign(self._request, self._counter),
            # The request must not outlive a run that stops while it waits.
            {"op": "expire", "path": self._request, "in_ms": ceil(seconds + 60) * 1000},
        ]
        with suppress(rejoin.NotFound):  # no other node holds it
            yield from self._requests.apply(operations, wait=False)

    def withdraw(self) -> Steps[None]:
        if self._has_asked:
            yield from self._requests.apply([remove(self._request)], wait=False)

    def holder(self) -> Steps[str | None]:
        """The name of the node that holds the right."""
        (rights,) = yield from self._requests.read({"path": self._counter, "as": "rights"})
        if not (replica := next(iter(rights["holders"] if rights else ()), None)):
            return None
        answer = yield {"command": "writers", "space": self._requests.space}
        return str(answer["nodes"].get(replica, f"replica {replica}"))

    def _transition(self, seen: Observed, answer: Recorded, rest: Sequence[Json]) -> Steps[None]:
        operations = [_add(self._counter, -1), *rest, *self._store(answer)]
        operations += [remove(self._request)] if self._has_asked else []
        conditions = [
            {"path": self._counter, "equals": seen.amount},
            still(self._lengths, seen.lengths),
        ]
        return self._requests.apply_durably(operations, conditions)

    def _store(self, answer: Recorded) -> list[Json]:
        cells = zip((self._answer, self._command), answer, strict=True)
        return [assign(path, cell) if cell else remove(path) for path, cell in cells]


def _add(counter: str, amount: int) -> Json:
    return {"op": "add", "path": counter, "amount": amount}
