"""The requests that the saver and the store make of a space."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Any, TypeVar

import rejoin
from rejoin import Steps
from rejoin._adapters import checked_space
from rejoin._data.commit import command_fields
from rejoin._link.status import space_status

Json = dict[str, Any]
T = TypeVar("T")

_EVENTS_PER_PAGE = 1000
_SMALL_REQUEST_BYTES = 100_000  # a node accepts memory_max / 256, which is at least 156 KB


class Requests:
    """A write is as safe as the space was opened for, and has its author."""

    def __init__(self, space: rejoin.AnySpace) -> None:
        self._fields = checked_space(space)._fields
        self.space = space.name

    def read(self, *queries: str | Json) -> Steps[list[Any]]:
        """What each query finds at one moment, or None."""
        answer = yield {"command": "read", "space": self.space, "paths": queries}
        return [result and result.get("value") for result in answer["results"]]

    def read_many(self, paths: Sequence[str | Json]) -> Steps[list[Any]]:
        """Like `read`, but in several requests if there are many paths."""
        found = []
        for batch in small_batches(paths):
            found += yield from self.read(*batch)
        return found

    def apply(
        self, operations: Sequence[Json], conditions: Sequence[Json] = (), *, wait: bool = True
    ) -> Steps[None]:
        """Doing the operations twice must mean the same as doing them once."""
        request: Json = {"command": "apply", **self._fields, "ops": operations}
        if conditions:
            request["if"] = conditions
        if not wait:
            request["wait"] = {"durable": False}
        try:
            yield request
        except rejoin.OutcomeUnknown:  # on a second node, it would be a concurrent write
            raise
        except rejoin.ConnectionLost:  # the next request starts a node that has died
            yield request

    def apply_durably(
        self, operations: Sequence[Json], conditions: Sequence[Json] = ()
    ) -> Steps[None]:
        """Waits for the local disk and for no peer, whatever the space's `wait` is."""
        request = {"command": "apply", **self._fields, "ops": operations, "if": conditions}
        yield {**request, "wait": {"durable": True}}

    def erase(self, paths: Sequence[str]) -> Steps[None]:
        """Only the last request waits, and so covers the others."""
        for path in paths:
            wait = {} if path is paths[-1] else {"wait": {"durable": False}}
            yield {"command": "erase", **command_fields(self._fields), "path": path, **wait}

    def replay(self, path: str, note: Callable[[Json], None]) -> Steps[None]:
        """Passes on the writes at a path in this node's history, if it keeps one, oldest first."""
        request = {"command": "feed", "space": self.space, "path": path, "limit": _EVENTS_PER_PAGE}
        try:
            page = yield request
        except rejoin.InvalidArgument:
            return
        while page["steps"]:
            for write in (write for step in page["steps"] for write in step.get("writes", ())):
                note(write)
            page = yield {**request, "cursor": page["cursor"]}

    def node_name(self) -> Steps[str]:
        """The name of the node that serves the requests now. A failover changes it."""
        return str((yield {"command": "hello"})["name"])

    def catch_up(self, timeout_ms: int, members_timeout_ms: int, outcome: str) -> Steps[list[str]]:
        """Waits until the members have what is here, and what they had by then is here.

        Gives the names of the members with which that has failed. Errors begin with `outcome`.
        """
        members = (yield {"command": "members"})["all_members"]
        if absent := [each["name"] for each in members if each["life"] in ("dead", "suspected")]:
            return absent
        wait = {"command": "wait_receipt", "space": self.space, "timeout_ms": timeout_ms}
        yield {"command": "token", "space": self.space}  # opens it after a restart
        here = yield from space_status(self.space)
        names = {each["name"] for each in members}  # a node that has left is still listed as a peer
        replicas = [p["name"] for p in here["peers"] if p["carries"] and p["name"] in names]
        for name in replicas:
            try:
                yield {**wait, "token": here["token"], "wait": {"peer": name}}
                now = yield from space_status(self.space)
                if now["node"] != here["node"]:
                    raise rejoin.Unavailable(
                        f"{outcome}, because the requests reached different nodes; "
                        "connect to one node's own URL instead of a load balancer"
                    )
                there = next(peer["applied"] for peer in now["peers"] if peer["name"] == name)
                for replica, sequence in there.items():
                    if sequence > now["clock"].get(replica, 0):
                        dot = {"replica": replica, "sequence": sequence}
                        yield {**wait, "dot": dot, "wait": {"durable": True}}
            except rejoin.Timeout:
                return [name]
        # Other members can have received the space only through these peers.
        if not replicas or names <= {here["node"], *(peer["name"] for peer in here["peers"])}:
            return []
        try:
            answer = yield {**wait, "command": "wait_members", "timeout_ms": members_timeout_ms}
        except rejoin.InvalidArgument:
            raise rejoin.Unavailable(
                f"{outcome}, because this node is not a member; connect to a member"
            ) from None
        return list(answer["absent"])


def small_batches(parts: Iterable[T]) -> Iterator[list[T]]:
    """Splits the paths or operations of a request so that any node accepts each batch."""
    batch: list[T] = []
    total = 0
    for part in parts:
        size = len(json.dumps(part))
        if batch and total + size > _SMALL_REQUEST_BYTES:
            yield batch
            batch, total = [], 0
        batch.append(part)
        total += size
    if batch:
        yield batch


def assign(path: str, value: object) -> Json:
    return {"op": "set", "path": path, "value": value}


def remove(path: str) -> Json:
    return {"op": "remove", "path": path}


def when(condition: Json, *operations: Json) -> Json:
    return {"op": "when", "if": [condition], "ops": operations}


def still(query: str | Json, found: object) -> Json:
    """The condition that a query finds the same again."""
    query = {"path": query} if isinstance(query, str) else query
    return {**query, "exists": False} if found is None else {**query, "equals": found}


def unless_there(path: str, *operations: Json) -> Json:
    return when({"path": path, "as": "type", "exists": False}, *operations)
