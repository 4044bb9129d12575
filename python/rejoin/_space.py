"""A space, and transactions on it."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Generic

from rejoin._data.agents import Budget, Session
from rejoin._data.attachments import Attachments
from rejoin._data.commit import (
    Exclusivity,
    Receipt,
    Reverted,
    Safety,
    command_fields,
    commit,
    exclusive_field,
    wait_field,
)
from rejoin._data.containers import Place
from rejoin._data.history import MISSING, Event
from rejoin._data.paths import split_type
from rejoin._data.ref import Ref
from rejoin._data.search import Index
from rejoin._data.values import unpack
from rejoin._link.modes import Async, Batch, M, Mode, Sync, calls
from rejoin._link.status import space_status
from rejoin._link.wire import Json, Steps, given, milliseconds
from rejoin.errors import Closed, InvalidArgument, WrongType

if TYPE_CHECKING:
    from rejoin._node import Node


class Root(Place[M]):
    """The root map of a space."""

    if not TYPE_CHECKING:
        __await__ = None  # code that awaits whatever is awaitable must not fetch a whole space

    def session(self, session_id: str) -> Session[M]:
        """Return an agent's session: the map `/sessions/<session_id>`."""
        return Session(self._mode, self._fields, self["sessions"][session_id].path)

    def budget(self, name: str) -> Budget[M]:
        """Return the budget in the map `/budgets/<name>`."""
        return Budget(self._mode, self._fields, self["budgets"][name].path)


class Transaction(Root[Batch], Generic[M]):
    """Collects writes and commits them atomically if its block ends without an exception."""

    def __init__(self, space: Space[M], fields: Json) -> None:
        super().__init__(Batch(space._mode.pool), fields, "")
        self._space = space
        self._entered = False
        self._receipt: Receipt[M] | None = None

    @property
    def receipt(self) -> Receipt[M]:
        """The receipt, available once the block has committed."""
        if not self._receipt:
            raise InvalidArgument("there is no receipt before the `with` block has committed")
        return self._receipt

    def __enter__(self: Transaction[Sync]) -> Transaction[Sync]:
        self._space._refuse_async("async with")
        self._enter()
        return self

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        self._mode.is_open = False
        if kind is None:
            self._receipt = self._mode.pool.run(self._finish())

    async def __aenter__(self) -> Transaction[M]:
        self._enter()
        return self

    async def __aexit__(self, kind: type[BaseException] | None, *_: object) -> None:
        self._mode.is_open = False
        if kind is None:
            self._receipt = await self._mode.pool.arun(self._finish())

    def _enter(self) -> None:
        if self._entered:
            raise Closed("a transaction can be used only once; start another")
        self._entered = self._mode.is_open = True

    def _finish(self) -> Steps[Receipt[M]]:
        if self._mode.conditions:
            self._fields["if"] = self._mode.conditions
        return commit(self._space._mode, self._fields, self._mode.operations)


class Space(Root[M]):
    """A tree of named values that is replicated as a unit. Each write is a separate commit."""

    def __init__(self, node: Node[M], fields: Json) -> None:
        super().__init__(node._mode, fields, "")
        self.node = node
        self.name: str = fields["space"]

    @property
    def sync(self) -> Space[Sync]:
        """The same space, with blocking calls."""
        return Space(self.node.sync, self._fields)

    @property
    def aio(self) -> Space[Async]:
        """The same space, with calls that are awaited."""
        return Space(self.node.aio, self._fields)

    @property
    def attachments(self) -> Attachments[M]:
        """Large content that values refer to."""
        return Attachments(self._mode, self.name)

    def scoped(self, key: str) -> Space[M]:
        """Return a view of the space with the causal tokens of `key`, such as a conversation's ID.

        A write that is stranded on an unreachable node then delays only the calls of its own key
        (docs/reference/failover.md). This sends no request. With a local node, it changes nothing.
        """
        if not isinstance(key, str):
            raise WrongType(f"expected a string, got a {type(key).__name__}", "key")
        mode: Any = type(self._mode)
        return Space(type(self.node)(mode(self._mode.pool.scoped(key))), self._fields)

    def transaction(
        self,
        *,
        author: str | None = None,
        note: str | None = None,
        wait: Safety | None = None,
        after: str | None = None,
        timeout: float | None = None,
        defaults: bool = False,
        exclusive: Exclusivity | None = None,
    ) -> Transaction[M]:
        """Start a transaction.

        `after` is a causal token to wait for first. With `defaults`, identical transactions of
        several nodes count once. `exclusive` overrides the setting of `Node.space`.
        """
        fields = self._fields | given(
            author=author,
            note=note,
            after=after,
            timeout_ms=milliseconds(timeout),
            defaults=defaults or None,
        )
        if wait is not None:
            fields["wait"] = wait_field(wait)
        return Transaction(self, fields | exclusive_field(exclusive))

    def index(self, name: str) -> Index[M]:
        """Return the search index with this name, whether or not it has been created."""
        return Index(self._mode, command_fields(self._fields), name)

    @calls
    def indexes(self) -> Steps[list[Json]]:
        """Return the definition and state of each search index."""
        return list((yield {"command": "indexes", "space": self.name})["indexes"])

    @calls
    def read(self, *places: Ref[Any, Mode] | str, default: Any = None) -> Steps[list[Any]]:
        """Return the values of several references or children from one consistent snapshot."""
        refs = [place if isinstance(place, Ref) else self[place] for place in places]
        for ref in refs:
            if ref._fields["space"] != self.name:
                raise InvalidArgument(f"the reference is not in space {self.name}", ref.path)
        paths: list[Any] = [ref._whole_path() for ref in refs]
        steps = [split_type(path) for path in paths]
        paths += [{"path": f"{parent}/{name}", "as": "type"} for parent, _, name in steps]
        results = (yield {"command": "read", "space": self.name, "paths": paths})["results"]
        values = []
        for ref, result, occupied in zip(refs, results, results[len(refs) :], strict=False):
            found = result["value"] if result else MISSING
            if occupied and not result:
                yield from ref._require_placeholder(occupied["type"])
            is_absent = found is MISSING and ref._nothing is MISSING
            values.append(default if is_absent else ref._value_of(found))
        return values

    @calls
    def token(self) -> Steps[str]:
        """Return a causal token for this node's current state."""
        return str((yield {"command": "token", "space": self.name})["token"])

    @calls
    def wait_for(self, token: str, timeout: float = 10) -> Steps[None]:
        """Wait until this node has applied every write in the token."""
        limit = milliseconds(timeout)
        yield given(command="read", space=self.name, paths=[], timeout_ms=limit) | {"after": token}

    @calls
    def replica(self) -> Steps[str]:
        """Return the replica id under which this node currently writes to the space."""
        yield {"command": "token", "space": self.name}  # opens it after a restart
        return str((yield from space_status(self.name))["replica"])

    @calls
    def revert(self, event: str | Event | Receipt[Any]) -> Steps[Reverted[M]]:
        """Undo one event and keep later writes."""
        if isinstance(event, Receipt):
            if not event.event:
                raise InvalidArgument("that write changed nothing, so it has no event to revert")
            event = event.event
        name = event.name if isinstance(event, Event) else event
        answer = yield {"command": "revert", **command_fields(self._fields), "event": name}
        return Reverted(self._mode, self.name, answer)

    @calls
    def feed(
        self, cursor: str | None = None, *, limit: int = 100, timeout: float = 0
    ) -> Steps[list[Json]]:
        """Return the events after a cursor, in causal order, each with its own `cursor`."""
        request = given(cursor=cursor, limit=limit, timeout_ms=milliseconds(timeout))
        answer = yield {"command": "feed", "space": self.name, **request}
        return [unpack(step) for step in answer["steps"]]

    @calls
    def call(self, command: str, /, **fields: object) -> Steps[Json]:
        """Like `Node.call`, with this space filled in."""
        return (yield given(command=command, space=self.name, **fields))

    def apply(self, operations: list[Json], **fields: object) -> Steps[Json]:
        """Return steps for `Node.run` that send `apply`, with this space's `wait` and retries."""
        receipt = yield from commit(self._mode, given(**self._fields | fields), operations)
        return receipt._answer


AsyncSpace = Space[Async]
AnySpace = Space[Mode]
