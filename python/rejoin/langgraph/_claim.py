"""One run's use of the right to continue a checkpoint."""

from __future__ import annotations

import time
from collections.abc import Callable
from secrets import token_urlsafe

import rejoin
from rejoin import Steps
from rejoin._http.waits import Waits
from rejoin.langgraph._gate import Gate, Stopped
from rejoin.langgraph._resume import held_elsewhere
from rejoin.langgraph._saver import RejoinSaver
from rejoin.langgraph._threads.rights import Observed, Recorded, Right
from rejoin.langgraph._waits import Send, pauses

_ASK_AGAIN_SECONDS = 0.5


class Claim:
    """Records an answer before the run, and spends the right when the run opens the `gate`.

    Both raise `Conflict` if the thread has changed since `seen`.
    """

    def __init__(
        self,
        saver: RejoinSaver,
        thread: str,
        right: Right,
        seen: Observed,
        answer: Recorded,
        timeout: float,
    ) -> None:
        self._saver = saver
        self._thread = thread
        self._right = right
        self._seen = seen
        self._answer = answer
        self._timeout = timeout
        self._id = token_urlsafe(9)
        self._node = ""
        self.gate = Gate(self._spend)

    def record(self, deadline: float) -> Waits[None]:
        self._node = yield Send(self._saver, self._saver._requests.node_name())
        yield from self._at_holder(lambda: self._right.record(self._seen, self._answer), deadline)

    def give_back(self, *, keep_answer: bool) -> Waits[None]:
        yield Send(self._saver, self._right.give_back(self._id, keep_answer=keep_answer))

    def _spend(self) -> Waits[None]:
        return self._at_holder(
            lambda: self._right.spend(self._seen, self._answer, self._node, self._id),
            time.monotonic() + self._timeout,
        )

    def _at_holder(self, transition: Callable[[], Steps[None]], deadline: float) -> Waits[None]:
        """Repeats a transition until it reaches the node that holds the right.

        No other request comes between most attempts, so they reach every node of a load balancer.
        """
        ask_at = 0.0
        for pause in pauses():
            if self.gate.is_closed:
                raise Stopped
            try:
                yield Send(self._saver, transition())
                return
            except rejoin.Conflict:
                yield Send(self._saver, self._right.withdraw())
                raise
            except rejoin.OutOfRange:
                now = time.monotonic()
            if now >= deadline:
                break
            if now >= ask_at:
                ask_at = now + _ASK_AGAIN_SECONDS
                yield Send(self._saver, self._right.ask(deadline - now))
            yield pause
        yield Send(self._saver, self._right.withdraw())
        holder = yield Send(self._saver, self._right.holder())
        raise held_elsewhere(self._thread, holder, self._node)
