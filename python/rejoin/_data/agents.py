"""Sessions and budgets: views of plain maps (docs/concepts/agent-state.md)."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from datetime import timedelta
from typing import Any, Literal

from rejoin._data.containers import Place
from rejoin._data.paths import names_of
from rejoin._data.ref import Ref, duration_ms, takes, writes
from rejoin._data.values import Scalar, pack
from rejoin._link.modes import M, calls
from rejoin._link.wire import Json, Steps, given, listed


@dataclass(frozen=True)
class Claim:
    """One worker's attempt at a step."""

    step: str
    worker: str
    attempt: int
    exclusive: bool = field(default=False, compare=False)
    """If false, a worker on the other side of a partition may have claimed the step too."""


class Session(Place[M]):
    """Turns, usage, a workflow and decisions. Other children work as in any map."""

    @writes
    def append(self, turn: Mapping[str, object]) -> list[Json]:  # type: ignore[override]
        """Append a turn. If a turn with its `id` exists, the whole commit writes nothing."""
        return [self._about("turn", turn=turn, once=isinstance(turn, Mapping) and "id" in turn)]

    @calls
    def turns(self, start: int = 0, stop: int | None = None) -> Steps[list[Json]]:
        """Return the turns from index `start` up to `stop`."""
        found = yield from self._read("turns", **given(**{"from": start, "to": stop}))
        return list(self._value_of(found, ()))

    @writes
    def summarize(self, content: str, *, keep: int = 0) -> list[Json]:
        """Store a summary of all turns except the last `keep`. No turn is removed."""
        author = self._fields.get("author", "")
        return [self._about("summarize", content=content, keep=keep, author=author)]

    @calls
    def context(self) -> Steps[Json]:
        """Return the `summary` and the `turns` that it does not cover."""
        found = yield from self._read("context")
        return dict(self._value_of(found, {"summary": None, "turns": []}))

    @writes
    def add_usage(self, *, tokens_in: int = 0, tokens_out: int = 0, calls: int = 0) -> list[Json]:
        """Add to the session's usage counters."""
        return [self._about("usage", tokens_in=tokens_in, tokens_out=tokens_out, calls=calls)]

    @writes
    def advance(
        self,
        step: str,
        status: Literal["pending", "running", "failed", "done"],
        detail: Scalar = None,
    ) -> list[Json]:
        """Set the status of a step that a single agent runs."""
        return [self._about("step", **given(step=step, status=status, detail=detail))]

    @writes
    def plan(self, step: str, *, after: Iterable[str] = (), attempts: int = 3) -> list[Json]:
        """Add a step for workers to claim."""
        return [self._about("plan", step=step, after=listed(after), attempts_max=attempts)]

    @takes
    def claim(self, step: str, worker: str, lease: float | timedelta) -> Steps[Claim]:
        """Claim a step. Raises `Busy` if it is blocked or claimed, `Closed` if it is finished."""
        result = yield self._about("claim", step=step, worker=worker, for_ms=duration_ms(lease))
        return Claim(step, worker, result["attempt"], result["exclusive"])

    @takes
    def complete(self, claim: Claim, result: Scalar = None) -> Steps[str]:
        """Report a result. Returns "chosen", "duplicate" (of another worker's) or "repeated"."""
        return str((yield self._report("complete", claim, result))["reported"])

    @writes
    def fail(self, claim: Claim, reason: Scalar = None) -> list[Json]:
        """End an attempt as failed."""
        return [self._report("fail", claim, reason)]

    @calls
    def workflow(self) -> Steps[dict[str, Json]]:
        """Return each step's status, detail, after, attempts_max, ready, holder and result."""
        return dict(self._value_of((yield from self._read("workflow")), ()))

    @takes
    def decide(
        self,
        question: str,
        choice: str,
        *,
        author: str,
        reason: str = "",
        supersedes: Iterable[str] = (),
    ) -> Steps[str]:
        """Record a decision and return its id. It must supersede the current ones."""
        decision = {"choice": choice, "author": author, "reason": reason}
        result = yield self._about(
            "decide", question=question, supersedes=listed(supersedes), **decision
        )
        return str(result["id"])

    @calls
    def decisions(self) -> Steps[dict[str, list[Json]]]:
        """Return the decisions by question, with `id`, `author`, `choice`, `reason`, `stands`."""
        return dict(self._value_of((yield from self._read("decisions")), ()))

    def _report(self, op: str, claim: Claim, value: Scalar) -> Json:
        attempt = {"step": claim.step, "worker": claim.worker, "attempt": claim.attempt}
        return self._about(op, **attempt, value=value)

    def _about(self, op: str, /, **fields: object) -> Json:
        return {"op": op, "session": names_of(self._path)[-1], **pack(fields, self.path)}


class Budget(Ref[Any, M]):
    """Tokens or slots. All grants together never exceed the funds, in any partition."""

    @writes
    def fund(self, amount: int) -> list[Json]:
        """Add to the budget's pool."""
        return self._op("fund", amount=amount)

    @takes
    def grant(
        self,
        amount: int,
        lease: float | timedelta,
        *,
        holder: str | None = None,
        capacity: bool = False,
        clock_error: float | timedelta = 0,
        purpose: str = "",
    ) -> Steps[str]:
        """Create a grant and return its id. `holder` is another node's `Space.replica()`."""
        terms = given(amount=amount, holder=holder, capacity=capacity, purpose=purpose)
        times = {"for_ms": duration_ms(lease), "clock_error_ms": duration_ms(clock_error)}
        return str((yield self._op("grant", **terms, **times)[0])["id"])

    @writes
    def spend(self, grant: str, amount: int) -> list[Json]:
        """Spend part of a grant."""
        return self._op("spend", grant=grant, amount=amount)

    @writes
    def close(self, grant: str) -> list[Json]:
        """Close a grant, giving up its unspent amount."""
        return self._op("close_grant", grant=grant)

    @takes
    def reclaim(self) -> Steps[int]:
        """Reclaim the unspent part of this node's finished grants, and return the amount."""
        return int((yield self._op("reclaim")[0])["amount"])

    @calls
    def balance(self) -> Steps[Json]:
        """Return `available`, `available_here`, `spent`, and `grants` by id."""
        empty = {"available": 0, "available_here": 0, "spent": 0, "grants": {}}
        return dict(self._value_of((yield from self._read("budget")), empty))
