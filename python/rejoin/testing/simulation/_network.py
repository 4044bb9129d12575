"""Simulated sockets, which take the place of the client's TCP and Unix sockets."""

from __future__ import annotations

import errno
import itertools
import select
import socket
from base64 import b64decode, b64encode
from collections.abc import Callable, Iterator, Sequence
from types import ModuleType
from typing import Any, NoReturn

from rejoin._http import connection as http_connection
from rejoin._http import waits
from rejoin._link import connection as admin_connection
from rejoin._link.process import Process
from rejoin.testing.simulation._scheduler import (
    NotSimulated,
    Replacement,
    Scheduler,
    is_simulated,
    replace,
)

_FIRST_DESCRIPTOR = 1 << 30  # above every real one
_ADMIN_CONNECT_SECONDS = 10.0


class Network:
    def __init__(
        self, scheduler: Scheduler, nodes: Sequence[str], command: Callable[..., None]
    ) -> None:
        self.scheduler = scheduler
        self.command = command
        self.urls = {node: f"http://{_host(node, nodes)}" for node in nodes}
        self.paths = {node: f"/rejoin-simulation/{node}/admin.sock" for node in nodes}
        self.node_at = {at: node for each in (self.urls, self.paths) for node, at in each.items()}
        self.sockets: dict[int, Socket] = {}
        self.ids = itertools.count(1)

    def deliver(self, kind: str, number: int, data: str = "") -> None:
        if not (target := self.sockets.get(number)):
            return
        if kind == "connected":
            target.is_connected = True
        elif kind == "data":
            target.received += b64decode(data)
        else:
            target.has_ended = True

    def is_readable(self, descriptor: int) -> bool:
        target = self.sockets.get(descriptor - _FIRST_DESCRIPTOR)
        return not target or target.has_ended or bool(target.received)

    def check_descriptor(self, descriptor: object) -> None:
        if not isinstance(descriptor, int) or descriptor < _FIRST_DESCRIPTOR:
            refuse_real_io()

    def replacements(self) -> Iterator[Replacement]:
        """Only the client's own modules see these sockets."""
        network = self

        class BoundSocket(Socket):
            def __init__(self, *_: object) -> None:
                super().__init__(network)

        def create_connection(address: tuple[str, int], timeout: float) -> Socket:
            return Socket(self).dial(f"http://{address[0]}", "http", timeout)

        sockets = _Overlay(socket, socket=BoundSocket, create_connection=create_connection)
        polls = _Overlay(select, poll=lambda: _Poll(self))
        yield http_connection, "socket", sockets
        yield admin_connection, "socket", sockets
        yield admin_connection, "select", polls
        yield waits, "select", polls
        yield replace(Process, "__init__", _refuse_process)


class Socket:
    """Has the methods that the client calls. Sending never blocks."""

    def __init__(self, network: Network) -> None:
        self.network = network
        self.received = bytearray()
        self.is_connected = False
        self.has_ended = False
        self._id = next(network.ids)

    def dial(self, address: str, protocol: str, timeout: float) -> Socket:
        network = self.network
        if address not in network.node_at:
            raise NotSimulated(
                f"{address} is not a simulated node; connect to REJOIN_URL, sim.urls or "
                "sim.admin_socket(node)"
            )
        network.sockets[self._id] = self
        network.command("connect", self._id, network.node_at[address], protocol)
        if not network.scheduler.wait(lambda: self.is_connected or self.has_ended, timeout):
            self.close()
            raise TimeoutError("timed out")
        if not self.is_connected:
            self.close()
            raise ConnectionRefusedError(errno.ECONNREFUSED, "Connection refused")
        return self

    def connect(self, path: str) -> None:
        self.dial(path, "admin", _ADMIN_CONNECT_SECONDS)

    def send(self, data: bytes | memoryview, flags: int = 0) -> int:
        if self.has_ended:
            raise BrokenPipeError(errno.EPIPE, "Broken pipe")
        self.network.command("send", self._id, b64encode(data).decode())
        return len(data)

    def recv(self, size: int, flags: int = 0) -> bytes:
        if not (self.received or self.has_ended):
            raise BlockingIOError
        data = bytes(self.received[:size])
        if not flags & socket.MSG_PEEK:
            del self.received[:size]
        return data

    def close(self) -> None:
        if self.network.sockets.pop(self._id, None) and not self.has_ended:
            self.network.command("close", self._id)
        self.has_ended = True

    def shutdown(self, how: int) -> None:
        self.close()

    def fileno(self) -> int:
        return _FIRST_DESCRIPTOR + self._id

    def setsockopt(self, *_: object) -> None:
        pass

    def setblocking(self, flag: bool) -> None:
        pass


class _Poll:
    """A `select.poll` object for reading from one socket."""

    def __init__(self, network: Network) -> None:
        self._network = network

    def register(self, target: object, events: int) -> None:
        if not isinstance(target, Socket) or target.network is not self._network:
            raise NotSimulated(
                "this client was connected outside this run; connect inside the simulated function"
            )
        self._descriptor = target.fileno()

    def poll(self, milliseconds: float | None) -> bool:
        def is_readable() -> bool:
            return self._network.is_readable(self._descriptor)

        if milliseconds == 0 or is_readable():
            return is_readable()
        return self._network.scheduler.wait(is_readable, milliseconds and milliseconds / 1000)


class _Overlay:
    """A module in which the run's threads see some other attributes."""

    def __init__(self, module: ModuleType, /, **simulated: object) -> None:
        self._module = module
        self._simulated = simulated

    def __getattr__(self, name: str) -> Any:
        if name in self._simulated and is_simulated():
            return self._simulated[name]
        return getattr(self._module, name)


def refuse_real_io(*_: object, **__: object) -> NoReturn:
    raise NotSimulated(
        "real sockets and subprocesses cannot be awaited in virtual time; replace models and "
        "other services with fakes"
    )


def _refuse_process(*_: object) -> NoReturn:
    raise NotSimulated("rejoin.open starts a real node; use rejoin.connect(sim.admin_socket(node))")


def _host(node: str, nodes: Sequence[str]) -> str:
    is_label = node.isascii() and node.isalnum() and node.islower() and len(node) < 64
    return f"{node if is_label else f'node-{nodes.index(node) + 1}'}.test"
