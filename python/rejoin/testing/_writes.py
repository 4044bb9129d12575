"""Recording the writes that nodes acknowledge, and finding those that were lost."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass

from rejoin._link.modes import Sync
from rejoin._link.pool import Pool
from rejoin._link.wire import Json, demands_disk
from rejoin._node import Node
from rejoin.errors import Timeout

_PATHS_SHOWN = 3


@dataclass
class Write:
    node: str
    space: str
    replica: str
    sequence: int
    token: str
    summary: str
    is_durable: bool
    is_retry: bool

    def __str__(self) -> str:
        return f"{self.summary} in space {self.space!r}, acknowledged by {self.node}"


class RecordingPool(Pool):
    """Sees every response of one node, so it also records the writes of the adapters."""

    def __init__(self, socket: str, name: str, writes: list[Write]) -> None:
        super().__init__(socket)
        self.name = name
        self._writes = writes

    def disconnect(self) -> None:
        """Drop the idle connections to a process that is gone."""
        self._idle = []

    def _exchange(self, request: Json) -> Json:
        return self._record(request, super()._exchange(request))

    async def _aexchange(self, request: Json) -> Json:
        return self._record(request, await super()._aexchange(request))

    def _record(self, request: Json, answer: Json) -> Json:
        if dot := answer.get("dot"):
            self._writes.append(
                Write(
                    self.name,
                    request["space"],
                    dot["replica"],
                    dot["sequence"],
                    answer["token"],
                    _summary(request),
                    is_durable=demands_disk(request),
                    is_retry=bool(answer.get("repeated") or request.get("defaults")),
                )
            )
        elif request["command"] == "wait_receipt":
            for write in reversed(self._writes):
                dot = {"replica": write.replica, "sequence": write.sequence}
                if request.get("token") == write.token or request.get("dot") == dot:
                    write.is_durable = True
                    break
        return answer


def _summary(request: Json) -> str:
    names = dict.fromkeys(
        f"{each['op']} {each.get('path') or each.get('session') or ''}".strip()
        for each in request.get("ops", ())
    )
    return ", ".join(list(names)[:_PATHS_SHOWN]) or str(request["command"])


def lost(writes: list[Write], nodes: list[Node[Sync]], include_applied: bool) -> Iterator[str]:
    """Describes each write that a node lacks. The nodes must have converged."""
    replicas = {
        space["name"]: (node, space["clock"]) for node in nodes for space in node.status()["spaces"]
    }
    # A node that loses writes in a crash may number its next writes the same.
    latest = {(w.space, w.replica, w.sequence): w for w in writes if not w.is_retry}
    for write in writes:
        if not (write.is_durable or include_applied):
            continue
        if write.space not in replicas:
            yield f"{write}: no running node has the space"
        elif not write.is_retry and latest[write.space, write.replica, write.sequence] is not write:
            yield f"{write}: a later write has its event id"
        elif not _has(*replicas[write.space], write):
            yield f"{write}: no running node has it"


def _has(node: Node[Sync], clock: dict[str, int], write: Write) -> bool:
    if write.replica in clock:
        return clock[write.replica] >= write.sequence
    try:  # a version vector omits retired replica ids
        node.call("wait_token", token=write.token, timeout_ms=0)
    except Timeout:
        return False
    return True
