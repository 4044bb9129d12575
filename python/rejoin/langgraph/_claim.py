"""One run's use of the right to continue a checkpoint."""

from __future__ import annotations

import time
from collections.abc import Callable

import rejoin
from rejoin import Steps
from rejoin._http.waits import Waits
from rejoin.langgraph._gate import Gate, Stopped
from rejoin.langgraph._lease import Held, Lease
from rejoin.langgraph._resume import held_elsewhere
from rejoin.langgraph._threads.rights import Observed, Recorded, Right
from rejoin.langgraph._waits import Send, pauses

_ASK_AGAIN_SECONDS = 0.5


class Claim:
    """Records an answer before the run, and spends the right when the run opens the `gate`.

    Both raise `Conflict` if the thread has changed since `seen`.
    """

    def __init__(
        self, lease: Lease, right: Right, seen: Observed, answer: Recorded, timeout: float
    ) -> None:
        self._lease = lease
        self.right = right
        self.seen = seen
        self._answer = answer
        self._timeout = timeout
        self.gate = Gate(self.spend)

    def record(self, deadline: float) -> Waits[None]:
        lease, seen = self._lease, self.seen
        lease.node = yield Send(lease.saver, lease.saver._requests.node_name())
        # With a lease, a new answer takes effect even if its worker dies before the step.
        term = lease.term() if seen.amount and self._answer.answer else None
        yield from self._at_holder(lambda: self.right.record(seen, self._answer, term), deadline)
        lease.held = Held(self.right, None) if term else None

    def spend(self) -> Waits[None]:
        return self._at_holder(
            lambda: self.right.spend(self.seen, self._answer, self._lease.start(self.right)),
            time.monotonic() + self._timeout,
        )

    def _at_holder(self, transition: Callable[[], Steps[None]], deadline: float) -> Waits[None]:
        def unless_stopped() -> Steps[None]:
            if self.gate.is_closed:
                raise Stopped
            return transition()

        return at_holder(self._lease, self.right, not self.seen.amount, unless_stopped, deadline)


def at_holder(
    lease: Lease,
    right: Right,
    is_spent: bool,
    transition: Callable[[], Steps[None]],
    deadline: float,
) -> Waits[None]:
    """Repeats a transition until it reaches the node that holds the right.

    No other request comes between most attempts, so they reach every node of a load balancer.
    """
    saver, ask_at = lease.saver, 0.0
    for pause in pauses():
        try:
            yield Send(saver, transition())
            return
        except rejoin.Conflict:
            yield Send(saver, right.withdraw())
            raise
        except rejoin.OutOfRange:
            now = time.monotonic()
        if now >= deadline:
            break
        if now >= ask_at:
            ask_at = now + _ASK_AGAIN_SECONDS
            yield Send(saver, right.ask(is_spent, deadline - now))
        yield pause
    yield Send(saver, right.withdraw())
    holder = yield Send(saver, right.holder(is_spent))
    raise held_elsewhere(lease.thread, holder, lease.node)
