"""What a disposable node does before it stops: hand over its state and leave the cluster."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator, Set
from typing import Any

from rejoin._data.paths import escape
from rejoin._link.status import space_status, status_page
from rejoin._link.transport import run_steps
from rejoin._link.wire import Json
from rejoin.errors import InvalidArgument, NotFound, OutOfRange, Timeout

_MEMBERS_SPACE = "rejoin.members"
_POLL_SECONDS = 0.02
_SEND_SECONDS = 0.1  # for a write to be sent; if that is too short, the attempt is repeated
_ATTEMPT_MS = 1000  # then another peer is tried
_PER_REQUEST = 200  # paths or transfers; a node with `memory_max` accepts only small requests


class Handover:
    """`call` sends a request to the node. `timeout` limits each wait for a peer.

    `dialled` are the peers in the node's settings. They are preferred as heirs, because a peer that
    dials in may be disposable itself.
    """

    def __init__(self, call: Callable[[Json], Json], dialled: Set[str], timeout: float) -> None:
        self._call = call
        self._dialled = dialled
        self._timeout = timeout

    def run(self) -> None:
        """Raises `Timeout`, and remains a member, unless peers have stored everything."""
        for space in self._spaces():
            if space["clock"]:
                self._replicate(space["name"], "its writes")
        for space in self._spaces():
            if space["clock"]:  # reading an empty one would wait until it is filled
                self._transfer_rights(space["name"])
        self._leave(self._ask("hello")["name"])

    def _spaces(self) -> Iterator[Json]:
        after = ""
        while after is not None:
            page = run_steps(status_page(after=after), self._call)
            yield from page["spaces"]
            after = page["next"]

    def _replicate(self, space: str, what: str) -> str:
        """Wait until a peer has everything in the space on disk, and return its name."""
        token = self._ask("token", space=space)["token"]
        return next(
            str(peer["name"])
            for _ in self._attempts(f"no peer has stored {what} in space {space}")
            for peer in self._peers(space)
            if self._stored_by(peer["name"], space, token)
        )

    def _transfer_rights(self, space: str) -> None:
        if not (counters := self._bounded_counters(space)):
            return
        for _ in self._attempts(f"no peer has received its rights in space {space}"):
            heir = self._replicate(space, "its writes")
            held, are_all_usable = self._rights(space, counters)
            if not held and are_all_usable:
                return
            if not (replica := self._replica_of(heir, space)):
                self._force_sync(space, counters[0])
                continue
            transfers = [
                {"op": "transfer", "path": path, "amount": amount, "to": replica}
                for path, amount in held.items()
            ]
            try:
                for chunk in _chunks(transfers):
                    self._ask("apply", space=space, ops=chunk, exclusive="local")
            except OutOfRange:  # the node granted some to a peer, or has just restarted
                continue
            if transfers:
                self._replicate(space, "the transfer of its rights")
            if are_all_usable:
                return

    def _replica_of(self, name: str, space: str) -> str | None:
        return next((peer["replica"] for peer in self._peers(space) if peer["name"] == name), None)

    def _force_sync(self, space: str, counter: str) -> None:
        """Make the peers miss a write that changes nothing.

        A peer reports its replica id only during anti-entropy, which runs only if states differ.
        """
        peers = [peer["name"] for peer in self._peers(space)]
        for peer in peers:
            self._ask("link", peer=peer, up=False)
        try:
            there_and_back = [{"op": "add", "path": counter, "amount": n} for n in (1, -1)]
            self._ask("apply", space=space, ops=there_and_back, exclusive="local")
            time.sleep(_SEND_SECONDS)
        finally:
            for peer in peers:
                self._ask("link", peer=peer, up=True)

    def _rights(self, space: str, counters: list[str]) -> tuple[dict[str, int], bool]:
        """The rights that the node can transfer now, and whether that is all that it holds.

        After a restart, the rights of its former replica ids return once all members agree.
        """
        name = self._ask("hello")["name"]
        own = {
            id_ for id_, node in self._ask("writers", space=space)["nodes"].items() if node == name
        }
        results = self._read(space, [{"path": path, "as": "rights"} for path in counters])
        rights = {path: one["value"] for path, one in zip(counters, results, strict=True) if one}
        are_all_usable = all(
            sum(amount for id_, amount in one["holders"].items() if id_ in own) <= one["here"]
            for one in rights.values()
        )
        return {path: one["here"] for path, one in rights.items() if one["here"]}, are_all_usable

    def _bounded_counters(self, space: str) -> list[str]:
        """Walks the maps level by level. It reads names and types, but no values."""
        counters: list[str] = []
        maps = [""]
        while maps:
            each = {"path": "/", "as": "type"}
            results = self._read(space, [{"path": path or "/", "each": each} for path in maps])
            children = [
                (parent, escape(name), kind)
                for parent, result in zip(maps, results, strict=True)
                for name, kind in (result["value"] if result else {}).items()
            ]
            counters += [
                f"{p}/{kind}:{name}" for p, name, kind in children if kind == "bounded_counter"
            ]
            maps = [f"{parent}/map:{name}" for parent, name, kind in children if kind == "map"]
        return counters

    def _leave(self, name: str) -> None:
        if not self._dialled and self._members() <= {name}:
            return
        reachable: set[str] = set()
        has_removed = False
        for _ in self._attempts("no member has confirmed its departure"):
            members = self._ask("members")["all_members"]
            reachable |= {m["name"] for m in members if m["neighbour"] and m["life"] == "alive"}
            while self._is_member_list_stored(reachable):
                # Peers add the nodes that they meet. A removal undoes only additions seen here.
                if not has_removed and not self._ask("members")["current"]:
                    break
                try:
                    self._ask("remove_member", member=name)
                except (NotFound, InvalidArgument):  # it is no member, and a peer has that on disk
                    return
                has_removed = True

    def _is_member_list_stored(self, peers: set[str]) -> bool:
        token = self._ask("token", space=_MEMBERS_SPACE)["token"]
        return any(self._stored_by(peer, _MEMBERS_SPACE, token) for peer in peers)

    def _members(self) -> set[str]:
        return {member["name"] for member in self._ask("members")["all_members"]}

    def _peers(self, space: str) -> list[Json]:
        """The reachable members that replicate the space. Those that this node dials come first."""
        members = self._members()
        peers = run_steps(space_status(space), self._call)["peers"]
        usable = [p for p in peers if p["alive"] and p["carries"] and p["name"] in members]
        return sorted(usable, key=lambda peer: peer["name"] not in self._dialled)

    def _stored_by(self, peer: str, space: str, token: str) -> bool:
        limit = min(_ATTEMPT_MS, round(self._timeout * 1000))
        try:
            self._ask(
                "wait_receipt", space=space, token=token, wait={"peer": peer}, timeout_ms=limit
            )
        except Timeout:
            return False
        return True

    def _attempts(self, failure: str) -> Iterator[None]:
        deadline = time.monotonic() + self._timeout
        while True:
            yield
            if time.monotonic() >= deadline:
                raise Timeout(
                    f"the disposable node could not leave the cluster: after {self._timeout:g} s, "
                    f"{failure}. It is still a member and its data is in this directory; keep the "
                    "directory, and open and close it again when a peer that has its spaces open "
                    "is reachable"
                )
            time.sleep(_POLL_SECONDS)

    def _read(self, space: str, queries: list[Json]) -> list[Any]:
        answers = (self._ask("read", space=space, paths=chunk) for chunk in _chunks(queries))
        return [result for answer in answers for result in answer["results"]]

    def _ask(self, command: str, **fields: object) -> Json:
        return self._call({"command": command, **fields})


def _chunks(items: list[Json]) -> Iterator[list[Json]]:
    return (items[start : start + _PER_REQUEST] for start in range(0, len(items), _PER_REQUEST))
