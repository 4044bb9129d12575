"""The object that a simulated function receives."""

from __future__ import annotations

import asyncio
import inspect
import math
import zlib
from collections.abc import AsyncIterator, Callable
from contextlib import suppress
from dataclasses import dataclass
from random import Random

from rejoin._link.wire import Json
from rejoin.errors import InvalidArgument, WrongType
from rejoin.testing.simulation import _actor, _tracebacks
from rejoin.testing.simulation._network import Network
from rejoin.testing.simulation._scheduler import microseconds

_CLIENT_NUMBERS = 1000


@dataclass(frozen=True)
class Step:
    """One action of an agent. `random` gives the same values whichever other steps are taken."""

    agent: str
    number: int
    random: Random


class Simulation:
    """One run: its nodes, faults and properties (docs/how-to/simulate-python.md)."""

    def __init__(self, begin: Json, network: Network, on_failure: Callable[[str], None]) -> None:
        self.seed: int = begin["seed"]
        self.nodes: list[str] = list(begin["nodes"])
        """The names of the nodes. The shrinker tries to remove some."""
        self.token: str = begin["token"]
        """An access token with all rights. It is also in `REJOIN_TOKEN`."""
        self._duration_us: int = begin["duration_us"]
        self._kept = None if begin["steps"] is None else {tuple(each) for each in begin["steps"]}
        self._network = network
        self._command = network.command
        self._on_failure = on_failure
        self._clients: dict[str, int] = {}
        self._healing = asyncio.Event()
        self._converged = asyncio.Event()
        self._converging = asyncio.Lock()
        self._is_healed = False

    @property
    def now(self) -> float:
        """The virtual seconds since the run began."""
        return self._network.scheduler.now / 1e6

    @property
    def random(self) -> Random:
        """A generator that the seed determines. Inside a step, it is the step's."""
        return _actor.get().choices

    @property
    def urls(self) -> list[str]:
        """The URLs of all nodes. They are also in `REJOIN_URL`."""
        return list(self._network.urls.values())

    def url(self, node: str) -> str:
        """The URL of one node, for a client that does not fail over."""
        return self._network.urls[self._known(node)]

    def urls_from(self, node: str) -> list[str]:
        """The URLs of all nodes, for a client that prefers `node`."""
        first = self.nodes.index(self._known(node))
        return self.urls[first:] + self.urls[:first]

    def admin_socket(self, node: str) -> str:
        """The path with which `rejoin.connect` uses the node's admin protocol."""
        return self._network.paths[self._known(node)]

    def steps(self, agent: str, *, every: float = 1) -> AsyncIterator[Step]:
        """Yield an agent's steps, about `every` seconds apart, until the faults end.

        The shrinker removes steps. A step is skipped if the agent is busy when it is due.
        """
        if not _is_duration(every):
            raise InvalidArgument(f"expected a positive number of seconds, got {every!r}", "every")
        if agent in self._clients:
            raise InvalidArgument(f"{agent!r} already has steps; give each loop its own name")
        # The order in which agents start can change while a run is shrunk.
        client = zlib.crc32(agent.encode()) % _CLIENT_NUMBERS
        while client in self._clients.values():
            client += 1
        self._clients[agent] = client
        return _Steps(self, agent, client, every)

    def note(self, text: str, node: str | None = None) -> None:
        """Add a line to the timeline."""
        name = _actor.get().name
        self._command("narrate", node and self._known(node), f"{name}: {text}" if name else text)

    def inject(self, kind: str, *nodes: str, lasts: float | None = None, jump: float = 0) -> None:
        """Begin any fault of docs/reference/scenario-keys.md. It has no effect after healing.

        Without `lasts`, it continues until `end_faults`, `heal` or the scenario's end.
        """
        if lasts is not None and not _is_duration(lasts):
            raise InvalidArgument(f"expected a positive number of seconds, got {lasts!r}", "lasts")
        rest = 0 if kind == "bit_flip" else self._duration_us - self._network.scheduler.now
        lasts_us = max(rest, 0) if lasts is None else microseconds(lasts)
        self._command("inject", kind, [*map(self._known, nodes)], lasts_us, round(jump * 1e6))

    def partition(self, *nodes: str, lasts: float | None = None) -> None:
        """Separate these nodes from the others. Clients still reach every node."""
        self.inject("partition", *nodes, lasts=lasts)

    def crash(self, *nodes: str, lasts: float | None = None) -> None:
        """Stop these nodes. They restart with what was durable."""
        self.inject("crash", *nodes, lasts=lasts)

    def client_cut(self, *nodes: str, lasts: float | None = None) -> None:
        """Let nothing pass between these nodes and their clients."""
        self.inject("client_cut", *nodes, lasts=lasts)

    def lost_replies(self, *nodes: str, lasts: float | None = None) -> None:
        """Let these nodes run requests, but break each connection before the reply."""
        self.inject("lost_replies", *nodes, lasts=lasts)

    def end_faults(self) -> None:
        """End the active faults. New ones can still begin."""
        self._command("end_faults")

    async def converge(self) -> None:
        """Wait until all nodes are up and have the same writes."""
        async with self._converging:
            self._converged.clear()
            self._command("await_convergence")
            await self._converged.wait()

    async def heal(self) -> None:
        """End all faults and steps for the rest of the run, and wait for convergence."""
        if not self._healing.is_set():
            self._command("heal")
        await self.converge()
        self._is_healed = True

    def always(self, name: str, holds: object, detail: object = "") -> None:
        """Fail the run unless the property holds."""
        self._check("always", name, holds, detail)

    def eventually(self, name: str, holds: object, detail: object = "") -> None:
        """Fail the run unless the property holds after healing."""
        if not self._is_healed:
            raise InvalidArgument("call `await sim.heal()` before reading its values", name)
        self._check("eventually", name, holds, detail)

    def sometimes(self, name: str, holds: object = True) -> None:
        """Fail the test unless the property holds at least once, in any seed."""
        self._check("sometimes", name, holds, "")

    def _check(self, kind: str, name: str, holds: object, detail: object) -> None:
        if callable(holds) or inspect.isawaitable(holds):
            raise WrongType("expected a truth value; call or await this first", name)
        is_failure = not holds and kind != "sometimes"
        self._command("check", kind, str(name), bool(holds), str(detail) if is_failure else "")
        if is_failure:
            self._on_failure(_tracebacks.caller())

    def _known(self, node: str) -> str:
        if node not in self._network.urls:
            raise InvalidArgument(f"no node {node!r}; the nodes are {', '.join(self.nodes)}")
        return node

    def _notify(self, event: str) -> None:
        (self._healing if event == "healing" else self._converged).set()


class _Steps:
    """The times of the steps depend only on the seed and the agent's name."""

    def __init__(self, sim: Simulation, agent: str, client: int, every: float) -> None:
        self._sim = sim
        self._agent = agent
        self._client = client
        self._every = every
        self._key = f"{sim.seed}/agent {agent}"
        self._times = Random(self._key)
        self._number = self._due = 0
        self._outer = _actor.get()

    def __aiter__(self) -> _Steps:
        return self

    async def __anext__(self) -> Step:
        sim = self._sim
        if self._select_next():
            with suppress(asyncio.TimeoutError):
                await asyncio.wait_for(sim._healing.wait(), self._due / 1e6 - sim.now)
        else:
            await sim._healing.wait()
        if sim._healing.is_set():
            _actor.current.set(self._outer)
            raise StopAsyncIteration
        actor = _actor.Actor(f"{self._key}/{self._number}", self._agent)
        _actor.current.set(actor)
        sim._command("step", self._client, self._number)
        return Step(self._agent, self._number, actor.choices)

    def _select_next(self) -> bool:
        sim = self._sim
        while True:
            self._number += 1
            self._due += microseconds(self._every * self._times.uniform(0.1, 1.9))
            if self._due >= sim._duration_us:
                return False
            is_kept = sim._kept is None or (self._client, self._number) in sim._kept
            if is_kept and self._due >= sim._network.scheduler.now:
                return True


def _is_duration(seconds: object) -> bool:
    return isinstance(seconds, (int, float)) and 0 < seconds < math.inf
