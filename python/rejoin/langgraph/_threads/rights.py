"""The right to continue a root checkpoint. docs/internals/formats.md specifies its states.

The right is one unit of a bounded counter, so only the node that holds it can commit a transition.
It is created in the same commit as its checkpoint, and removed in the same commit as the child. A
missing right permits no approval, so removing one is always safe.

Spending the right moves the unit to a second counter. A run needs that unit to take over a step
whose lease has ended, so it has seen the start of the step, and only one run takes over.
"""

from __future__ import annotations

import time
from collections.abc import Sequence
from contextlib import suppress
from math import ceil
from typing import NamedTuple

import rejoin
from rejoin import Steps
from rejoin.langgraph._requests import Json, Requests, assign, remove, still, when
from rejoin.langgraph._threads.layout import Paths, alias_prefix, key_of, origin_of, parts_of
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
    started: int  # the amount of the second counter
    run: str | None
    lease: int | None  # when it ends, in Unix milliseconds
    is_approved: bool
    attempts: int

    @property
    def is_running(self) -> bool:
        return self.lease is not None and self.lease > now_ms()

    def has_end(self, checkpoint_id: str) -> bool:
        return origin_of(checkpoint_id) in (origin_of(parts_of(key)[1]) for key in self.ends)


class Term(NamedTuple):
    """A lease."""

    end: int
    graph: str  # identifies the graph that can continue the step


class Start(NamedTuple):
    """A run that begins the step of a checkpoint."""

    node: str
    run: str
    term: Term
    is_approved: bool


def now_ms() -> int:
    return int(time.time() * 1000)


class Right:
    """`record`, `spend` and `give_back` raise `OutOfRange` on a node that does not hold the unit.

    The first two raise `Conflict` if a run has started, renewed its lease or written since `seen`.
    """

    def __init__(self, requests: Requests, thread: str, checkpoint_id: str) -> None:
        paths = Paths(thread)
        self._requests = requests
        self._path = paths.resume(checkpoint_id)
        self._counter = self._path + _COUNTER
        self._started = f"{self._path}/map:started{_COUNTER}"
        self._used_by, self._run, self._answer, self._command = (
            f"{self._path}/register:{name}" for name in ("used_by", "run", "answer", "command")
        )
        self._lease, self._approved, self._attempts = (
            f"{self._path}/register:{name}" for name in ("lease", "approved", "attempts")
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
        found = yield from self._requests.read(
            *(self._counter, self._used_by, self._answer, self._command, self._lengths, self._ends),
            *(self._started, self._run, self._lease, self._approved, self._attempts),
        )
        amount, used_by, answer, command, lengths, ends, started, run, lease, approved, count = (
            found
        )
        right = amount or 0, used_by, Recorded(answer, command), lengths, ends or {}
        return Observed(*right, started or 0, run, lease, bool(approved), count or 0)

    def unspent(self, term: Term | None, *, is_approved: bool = False) -> list[Json]:
        """Creates the right. With a lease, the run that writes the checkpoint goes on from it."""
        operations = [_add(self._counter, 1)]
        operations += self._leasing(term) if term else []
        return operations + ([assign(self._approved, True)] if is_approved else [])

    def spent(self, start: Start) -> list[Json]:
        """Enters the state "started"."""
        return [
            _add(self._started, 1),
            assign(self._used_by, start.node),
            assign(self._run, start.run),
            *self._leasing(start.term),
            *([assign(self._approved, True)] if start.is_approved else []),
        ]

    def record(self, seen: Observed, answer: Recorded, term: Term | None) -> Steps[None]:
        """Stores the answer, which any run can still use."""
        unit = _add(self._unit(not seen.amount), 1)
        return self._transition(seen, answer, [unit, *(self._leasing(term) if term else ())])

    def spend(self, seen: Observed, answer: Recorded, start: Start) -> Steps[None]:
        attempts = assign(self._attempts, seen.attempts + 1)
        return self._transition(seen, answer, [*self.spent(start), attempts])

    def extend(self, run: str | None, lease: int) -> Steps[None]:
        """`run` is None for the run that wrote the checkpoint, while the right is unspent."""
        return self._requests.apply([self._if_leased(run, assign(self._lease, lease))])

    def release(self, run: str | None, *, is_stalled: bool) -> Steps[None]:
        """Ends the lease. A stalled step remains in the index of leases."""
        return self._requests.apply([self._if_leased(run, *self._ending(is_stalled))])

    def give_back(self, run: str, *, is_stalled: bool, keeps_answer: bool) -> Steps[None]:
        operations = [_add(self._started, -1), *self._restoration(), *self._ending(is_stalled)]
        operations += [] if keeps_answer else self._store(Recorded())
        operations += [] if keeps_answer or is_stalled else [remove(self._approved)]
        return self._requests.apply_durably(
            [self._if_leased(run, *operations), *self._withdrawal()]
        )

    def forget(self, lease: int) -> Steps[None]:
        """Removes an ended lease that no run can take over."""
        removal = when(still(self._lease, lease), remove(self._lease))
        return self._requests.apply([removal], wait=False)

    def renewal(self) -> list[Json]:
        """An update that came with the answer may have been stored, so it is not replayed."""
        return [
            remove(self._counter),
            *self._ending(is_stalled=False),
            when({"path": self._command, "as": "type", "exists": True}, *self._store(Recorded())),
            *self._restoration(),
        ]

    def ask(self, is_spent: bool, seconds: float) -> Steps[None]:
        """Makes the holder transfer the unit to the node that serves this request."""
        self._has_asked = True
        operations = [
            {"op": "ask", "path": self._unit(is_spent), "amount": 1},
            assign(self._request, self._unit(is_spent)),
            # The request must not outlive a run that stops while it waits.
            {"op": "expire", "path": self._request, "in_ms": ceil(seconds + 60) * 1000},
        ]
        with suppress(rejoin.NotFound):  # no other node holds it
            yield from self._requests.apply(operations, wait=False)

    def withdraw(self) -> Steps[None]:
        if self._has_asked:
            yield from self._requests.apply(self._withdrawal(), wait=False)

    def holder(self, is_spent: bool) -> Steps[str | None]:
        """The name of the node that holds the unit."""
        (rights,) = yield from self._requests.read({"path": self._unit(is_spent), "as": "rights"})
        if not (replica := next(iter(rights["holders"] if rights else ()), None)):
            return None
        answer = yield {"command": "writers", "space": self._requests.space}
        return str(answer["nodes"].get(replica, f"replica {replica}"))

    def _unit(self, is_spent: bool) -> str:
        return self._started if is_spent else self._counter

    def _leasing(self, term: Term) -> list[Json]:
        return [assign(self._lease, term.end), assign(f"{self._path}/register:graph", term.graph)]

    def _if_leased(self, run: str | None, *operations: Json) -> Json:
        """Does nothing if the checkpoint has a child, or another run has started."""
        leased = when({"path": self._lease, "exists": True}, *operations)
        return when(still(self._run, run), leased)

    def _ending(self, is_stalled: bool) -> list[Json]:
        return (
            [assign(self._lease, 0)]
            if is_stalled
            else [*map(remove, (self._lease, self._attempts))]
        )

    def _withdrawal(self) -> list[Json]:
        return [remove(self._request)] if self._has_asked else []

    def _restoration(self) -> list[Json]:
        return [*map(remove, (self._started, self._used_by, self._run)), _add(self._counter, 1)]

    def _transition(self, seen: Observed, answer: Recorded, rest: Sequence[Json]) -> Steps[None]:
        operations = [_add(self._unit(not seen.amount), -1), *rest, *self._store(answer)]
        operations += self._withdrawal()
        conditions = [
            {"path": self._unit(not seen.amount), "equals": seen.amount or seen.started},
            still(self._lengths, seen.lengths),
        ]
        if not seen.amount:
            conditions += [still(self._run, seen.run), still(self._lease, seen.lease)]
        return self._requests.apply_durably(operations, conditions)

    def _store(self, answer: Recorded) -> list[Json]:
        cells = zip((self._answer, self._command), answer, strict=True)
        return [assign(path, cell) if cell else remove(path) for path, cell in cells]


def _add(counter: str, amount: int) -> Json:
    return {"op": "add", "path": counter, "amount": amount}
