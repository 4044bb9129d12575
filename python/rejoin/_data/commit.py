"""Writing operations as one event, and the receipt for it."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any, Literal, get_args

from rejoin._data.values import unpack
from rejoin._link.modes import Handle, M, Mode, calls
from rejoin._link.wire import Json, Steps, given, milliseconds
from rejoin.errors import InvalidArgument, Timeout

Safety = Literal["applied", "durable"] | int
"""When a write returns: once it is applied, on this node's disk, or on that many peers' disks."""

Exclusivity = Literal["preferred", "required", "local"]
"""Whether a write is serialized with those of other nodes (docs/concepts/consistency.md)."""


def wait_field(safety: Safety) -> Json:
    if safety in ("applied", "durable"):
        return {"durable": safety == "durable"}
    if type(safety) is int and safety > 0:
        return {"peers": safety}
    raise InvalidArgument(
        f'expected "applied", "durable" or a number of peers, got {safety!r}', "wait"
    )


def exclusive_field(exclusivity: Exclusivity | None) -> Json:
    if exclusivity not in (None, *get_args(Exclusivity)):
        raise InvalidArgument(
            f'expected "preferred", "required" or "local", got {exclusivity!r}', "exclusive"
        )
    return given(exclusive=exclusivity)


def command_fields(fields: Json) -> Json:
    """The fields of a handle for a command that writes, other than `apply`."""
    return {name: value for name, value in fields.items() if name != "exclusive"}


class Receipt(Handle[M]):
    """The result of a write."""

    def __init__(self, mode: M, space: str, answer: Json) -> None:
        self._mode = mode
        self._space = space
        self._answer = answer

    @property
    def event(self) -> str | None:
        """The event's name, for `at`, `diff` and `revert`. None if the write changed nothing."""
        dot = self._answer["dot"]
        return f"{dot['replica']}:{dot['sequence']}" if dot else None

    @property
    def token(self) -> str:
        """A causal token. After waiting for it on any node, a client reads this write."""
        return str(self._answer["token"])

    @property
    def exclusive(self) -> bool:
        """Whether the write ran on the space's owner, after all earlier exclusive writes."""
        return bool(self._answer.get("exclusive"))

    @property
    def results(self) -> list[Any]:
        """The results of the operations that have one, in order; None for an empty `pop`."""
        return [result and unpack(*result.values()) for result in self._answer.get("results", ())]

    @calls
    def wait(self, *, peers: int = 0, peer: str = "", timeout: float = 10) -> Steps[None]:
        """Wait until the write is on disk: on this node, on that many `peers`, or on `peer`."""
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
    """A part of an undone event that could not be reverted."""

    path: str
    reason: str


class Reverted(Receipt[M]):
    """The receipt of `revert`, `undo` and `redo`."""

    @property
    def target(self) -> str:
        """The event that was undone or redone."""
        return str(self._answer["event"])

    @property
    def kept(self) -> list[Kept]:
        """The parts of the event that remain, with the reason for each."""
        return [Kept(one["path"], one["reason"]) for one in self._answer["kept"]]


def commit(mode: Mode, fields: Json, operations: list[Json]) -> Steps[Receipt[Any]]:
    request = {"command": "apply", **fields, "ops": operations}
    try:
        # Defaults are the same event whoever writes them, and however often.
        answer = (yield request) if "defaults" in fields else (yield from mode.pool.once(request))
    except Timeout as error:
        if "token" in error.answer:
            error.message += "; the write is committed and still replicating, so do not repeat it"
        raise
    return Receipt(mode, fields["space"], answer)
