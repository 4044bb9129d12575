"""The node object, `open` and `connect`."""

from __future__ import annotations

import asyncio
import functools
import os
import sys
from collections.abc import Coroutine, Mapping
from datetime import timedelta
from math import ceil
from pathlib import Path
from typing import TYPE_CHECKING, Any, overload

from rejoin._data.commit import Exclusivity, Receipt, Safety, exclusive_field, wait_field
from rejoin._link import config
from rejoin._link.address import Where, is_url, transport_to
from rejoin._link.modes import Async, Handle, M, Sync, T, calls
from rejoin._link.pool import Pool
from rejoin._link.program import no_program
from rejoin._link.status import SPACES_PER_PAGE, full_status, status_page
from rejoin._link.transport import HANDOVER_SECONDS, Transport
from rejoin._link.wire import Json, Steps, given, milliseconds
from rejoin._space import Space
from rejoin.errors import Busy, ConnectionLost, InvalidArgument

if TYPE_CHECKING:
    from ssl import SSLContext

    from rejoin._link.process import Process


class Node(Handle[M]):
    """A running node. Threads, event loops and forked processes may share the object."""

    def __init__(self, mode: M) -> None:
        self._mode = mode

    @property
    def sync(self) -> Node[Sync]:
        """The same node, with blocking calls."""
        return Node(Sync(self._mode.pool))

    @property
    def aio(self) -> Node[Async]:
        """The same node, with calls that are awaited."""
        return Node(Async(self._mode.pool))

    @property
    def name(self) -> str:
        """The node's name in the cluster. Over HTTP, that of the first node that responded."""
        return self._mode.pool.name

    @property
    def endpoint(self) -> str:
        """The endpoint on which the node listens for peers."""
        return str(self.sync.status_page(limit=1)["listen"])

    @property
    def directory(self) -> Path:
        """The node's data directory."""
        return Path(self.sync.status_page(limit=1)["directory"])

    @calls
    def space(
        self,
        name: str,
        *,
        durable: bool = True,
        history: bool | timedelta = False,
        author: str | None = None,
        wait: Safety | None = None,
        timeout: float | None = None,
        exclusive: Exclusivity | None = None,
    ) -> Steps[Space[M]]:
        """Open a space, creating it if necessary.

        `history` retains all future events (True) or a window of days; False changes nothing.
        `author`, `wait`, its `timeout` and `exclusive` apply to all writes through the returned
        object. Without `exclusive`, only conditions, pops and claims run on the space's owner.
        """
        if wait is None:
            wait = "durable" if durable else "applied"
        fields = given(
            space=name, author=author, wait=wait_field(wait), timeout_ms=milliseconds(timeout)
        )
        fields |= exclusive_field(exclusive)
        opening: Json = {"command": "open", "space": name, "durable": durable}
        if isinstance(history, timedelta):
            opening |= {"history": "window", "history_days": ceil(history / timedelta(days=1))}
        elif history:
            opening["history"] = "full" if history is True else history
        yield opening
        self._mode.pool.spaces[name] = opening
        return Space(self, fields)

    @calls
    def close_space(self, name: str) -> Steps[None]:
        """Free the memory of a space. It stays replicated, and is loaded again when it is used."""
        yield {"command": "close_space", "space": name}

    @calls
    def drop_space(
        self, name: str, *, peer: str, discard: bool = False, timeout: float | None = None
    ) -> Steps[None]:
        """Remove this node's copy of a space, once `peer` confirms that it stores all of it.

        `discard` gives up the history, attachments and writes that the peer cannot take.
        """
        fields = given(space=name, peer=peer, discard=discard, timeout_ms=milliseconds(timeout))
        yield {"command": "drop_space", **fields}
        self._mode.pool.spaces.pop(name, None)

    @calls
    def delete_space(
        self, name: str, *, author: str | None = None, timeout: float | None = None
    ) -> Steps[None]:
        """Delete a space and its history on all members. The name can never be used again."""
        yield given(
            command="delete_space", space=name, author=author, timeout_ms=milliseconds(timeout)
        )
        self._mode.pool.spaces.pop(name, None)

    @calls
    def status(self) -> Steps[Json]:
        """Return the state of spaces, peers, storage and traffic (docs/reference/commands.md)."""
        return (yield from full_status())

    @calls
    def status_page(
        self,
        *,
        prefix: str = "",
        after: str | None = None,
        limit: int = SPACES_PER_PAGE,
        awake: bool = False,
    ) -> Steps[Json]:
        """Like `status`, but with at most `limit` spaces, whose names start with `prefix`.

        Pass the result's `next` as `after` until it is None. `awake` omits dormant spaces.
        """
        return (yield from status_page(prefix, after or "", limit, awake))

    @calls
    def call(self, command: str, /, **fields: object) -> Steps[Json]:
        """Send any command (docs/reference/commands.md), omitting fields that are None."""
        return (yield given(command=command, **fields))

    @calls
    def repeat(self, error: ConnectionLost) -> Steps[Receipt[M]]:
        """Complete the write that raised `error`, exactly once. Call this within an hour.

        Over HTTP, this raises `OutcomeUnknown` again if no node can vouch for the result.
        """
        if "once" not in error.request:
            raise InvalidArgument(f"only a write can be repeated; the error was: {error.message}")
        return Receipt(self._mode, error.request["space"], (yield error.request))

    def reset_tokens(self, space: str | None = None) -> None:
        """Over HTTP, stop waiting for what this client wrote or read in a space, or in all."""
        self._mode.pool.reset_tokens(space)

    @overload
    def run(self: Node[Sync], steps: Steps[T]) -> T: ...
    @overload
    def run(self: Node[Async], steps: Steps[T]) -> Coroutine[Any, Any, T]: ...
    def run(self, steps: Steps[T]) -> Any:
        """Run a generator of admin requests, so that one adapter serves sync and async code."""
        return self._mode.run(steps)

    @overload
    def close(self: Node[Sync], *, timeout: float = ...) -> None: ...
    @overload
    def close(self: Node[Async], *, timeout: float = ...) -> Coroutine[Any, Any, None]: ...
    def close(self, *, timeout: float = HANDOVER_SECONDS) -> Any:
        """End all watches. A node started by Python stops when its last user closes it.

        A disposable node first hands over its writes and rights, and leaves the cluster. If no peer
        accepts them within `timeout` seconds, it stops as a member and `Timeout` is raised.
        """
        milliseconds(timeout)  # checks it
        close = functools.partial(self._mode.pool.close, timeout)
        return asyncio.to_thread(close) if isinstance(self._mode, Async) else close()

    def __enter__(self) -> Node[M]:
        return self

    def __exit__(self, *_: object) -> None:
        self.sync.close()

    async def __aenter__(self) -> Node[Async]:
        return self.aio

    async def __aexit__(self, *_: object) -> None:
        await self.aio.close()

    def __repr__(self) -> str:
        return f"<Node {self.name!r} at {self._mode.pool.address}>"


AsyncNode = Node[Async]


def open(
    directory: str | os.PathLike[str],
    *,
    name: str | None = None,
    listen: str | None = None,
    peers: Mapping[str, str | Mapping[str, object]] | None = None,
    disposable: bool | None = None,
    **settings: object,
) -> Node[Sync]:
    """Start a node in a directory, or use the one that is running there.

    The keywords are the keys of docs/reference/configuration.md. Without any, the settings of the
    last start apply. Those for links, keys and backups stay in force until they are replaced, or
    unset with `False`. A running node adds the `peers`; any other difference raises `Busy`.

    A `disposable` node leaves the cluster when it closes (see `Node.close`), so its directory can
    be discarded.
    """
    if not os.fspath(directory):
        raise InvalidArgument('the directory name is empty; pass one such as "state/"')
    if is_url(directory):
        raise InvalidArgument("rejoin.open takes a directory; for a URL, call rejoin.connect")
    if sys.platform != "linux":
        raise no_program()
    from rejoin._link.process import Process  # it needs fcntl

    named = {"name": name, "listen": listen, "peers": peers, "disposable": disposable}
    wanted = config.checked(named | settings)
    process = Process(Path(directory).expanduser().resolve(), wanted)
    pool = Pool(process.socket)
    try:
        started = process.start()
        node = _greet(pool)
        if not started and wanted:  # without settings, a restart takes the latest ones
            _join(node, process, wanted)
        if process.is_managed():
            pool.manage(process)
        else:
            process.release()
    except BaseException:
        process.release()
        raise
    return node


def connect(
    where: Where | None = None,
    *,
    token: str | None = None,
    tls: SSLContext | None = None,
    retry_for: float = 10,
) -> Node[Sync]:
    """Connect to running nodes by their URLs, or to one by its directory or admin socket.

    URLs are a list or a comma-separated string, and the client fails over between them
    (docs/reference/failover.md). `where` defaults to `REJOIN_URL`. The keywords apply only to URLs:
    `token` defaults to `REJOIN_TOKEN`, `tls` replaces the system's trust settings, and a call stops
    retrying `retry_for` seconds after its first failure.
    """
    return _greet(transport_to(where, token, tls, retry_for))


def _greet(pool: Transport) -> Node[Sync]:
    pool.name = pool.call({"command": "hello"})["name"]
    return Node(Sync(pool))


def _join(node: Node[Sync], process: Process, wanted: config.Settings) -> None:
    """Refuses a running node that is not what was asked for, and tells it of new peers."""
    status = node.status_page(limit=1)
    running = config.last_settings(process.directory) if process.is_managed() else {}
    peers = running.get("peers", {})
    new = {name: peer for name, peer in wanted.get("peers", {}).items() if peer != peers.get(name)}
    for key, value in wanted.items():
        can_dial = key == "peers" and all(isinstance(peer, str) for peer in new.values())
        if not can_dial and value not in (running.get(key, False), status.get(key)):
            raise Busy(
                f"the node running here (process {status['pid']}) was not opened with "
                f"{key}={value!r}; omit that setting, stop its users, or use another directory",
                str(process.directory),
            )
    for name, endpoint in new.items():
        node.call("connect", peer=name, endpoint=endpoint)
    process.adopt(running | {"peers": peers | new})
