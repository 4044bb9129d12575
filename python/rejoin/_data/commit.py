"""Writing operations as one event, and the receipt for it."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any, Literal

from rejoin._data.values import unpack
from rejoin._link.modes import Handle, M, Mode, calls
from rejoin._link.wire import Json, Steps, given, milliseconds
from rejoin.errors import InvalidArgument, Timeout

Safety = Literal["applied", "durable"] | int
"""When a write returns: once the node shows it, has it on disk, or so many peers have."""


def wait_field(safety: Safety) -> Json | None:
    if safety == "applied":
        return None
    if safety == "durable":
        return {"durable": True}
    if type(safety) is int and safety > 0:
        return {"peers": safety}
    raise InvalidArgument(
        f'expected "applied", "durable" or a number of peers, and got {safety!r}', "wait"
    )


class Receipt(Handle[M]):
    """What a write has made."""

    def __init__(self, mode: M, space: str, answer: Json) -> None:
        self._mode = mode
        self._space = space
        self._answer = answer

    @property
    def event(self) -> str | None:
        """The event's name, for `at`, `diff` and `revert`. None where nothing had to be written."""
        dot = self._answer["dot"]
        return f"{dot['replica']}:{dot['sequence']}" if dot else None

    @property
    def token(self) -> str:
        """A causal token: whoever waits for it, at any node, then reads this write."""
        return str(self._answer["token"])

    @property
    def results(self) -> list[Any]:
        """What the calls that return something gave, in order; None for an empty `pop`."""
        return [result and unpack(*result.values()) for result in self._answer.get("results", ())]

    @calls
    def wait(self, *, peers: int = 0, peer: str = "", timeout: float = 10) -> Steps[None]:
        """Until the write is on disk: here, at so many `peers`, or at one `peer`."""
        yield given(
            command="wait_receipt",
            space=self._space,
            token=self.token,
            wait={"peer": peer} if peer else wait_field(peers or "durable"),
            timeout_ms=milliseconds(timeout),
        )

    def __repr__(self) -> str:
        return f"<Receipt {self.event}>"


@dataclass(frozen=True)
class Kept:
    """A part of an undone event that stays."""

    path: str
    reason: str


class Reverted(Receipt[M]):
    """The receipt of `revert`, `undo` and `redo`."""

    @property
    def target(self) -> str:
        """The event that was undone, or done again."""
        return str(self._answer["event"])

    @property
    def kept(self) -> list[Kept]:
        return [Kept(one["path"], one["reason"]) for one in self._answer["kept"]]


def commit(mode: Mode, fields: Json, operations: list[Json]) -> Steps[Receipt[Any]]:
    request = {"command": "apply", **fields, "ops": operations}
    try:
        # Defaults are the same event whoever writes them, and however often.
        answer = (yield request) if "defaults" in fields else (yield from mode.pool.once(request))
    except Timeout as error:
        if "token" in error.answer:
            error.message += "; the write stands and goes on spreading, so do not repeat it"
        raise
    return Receipt(mode, fields["space"], answer)
