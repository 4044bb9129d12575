"""Delays the spending of a right until a run is about to do something, and tells if it has."""

from __future__ import annotations

import asyncio
import threading
from collections.abc import AsyncIterator, Callable
from copy import copy
from functools import partial
from typing import Any

from langchain_core.runnables import Runnable
from langchain_core.runnables.config import run_in_executor
from langgraph._internal._runnable import RunnableCallable
from langgraph.errors import GraphBubbleUp
from langgraph.pregel._read import PregelNode

from rejoin import Steps
from rejoin._http import waits
from rejoin.langgraph._nodes import WITHOUT_EFFECTS, G, rebound, runs_like, with_nodes


class Stopped(GraphBubbleUp):
    """LangGraph neither retries nor stores this kind of error, nor passes it to a handler."""


class Gate:
    """Every node and every checkpoint of a run first opens the gate, and then enters it.

    `spend` runs once, when the gate is first opened. Until something has entered, the run has had
    no effect, because the saver holds back its writes.
    """

    def __init__(self, spend: Callable[[], waits.Waits[None]]) -> None:
        self._spend = spend
        self._opening = threading.Lock()
        self._entering = threading.Lock()
        self._held: list[Steps[None]] = []
        self.task: asyncio.Task[None] | None = None
        self.was_opened = False
        self.failure: Exception | None = None
        self._is_open = False
        self.is_closed = False
        self.was_entered = False
        self.may_have_acted = False
        self.has_checkpoint = False
        """Whether the run has begun to write a root checkpoint."""

    def open(self) -> None:
        with self._opening:
            if not self.was_opened:
                self.was_opened = True
                waits.run(self._open())

    async def aopen(self) -> None:
        if not self.was_opened:
            self.was_opened = True
            self.task = asyncio.ensure_future(waits.arun(self._open()))
        if self.task and not self.task.done():
            await asyncio.shield(self.task)  # the outcome decides whether to give the right back

    def enter(self, *, has_effects: bool = True) -> None:
        with self._entering:
            if not self.was_entered and (self.is_closed or not self._is_open):
                raise Stopped
            self.was_entered = True
            self.may_have_acted |= has_effects

    def close(self) -> None:
        """From now on, `was_entered` does not change."""
        with self._entering:
            self.is_closed = True

    def after_held(self, write: Steps[None]) -> Steps[None]:
        """Holds the write back, or sends it after those that were held back."""
        with self._entering:
            self._held.append(write)
            if not self.was_entered:
                return
            writes, self._held = self._held, []
        for each in writes:
            yield from each

    def _open(self) -> waits.Waits[None]:
        try:
            yield from self._spend()
        except Stopped:  # the run has ended for another reason
            pass
        except Exception as error:
            self.failure = error
        else:
            self._is_open = True


def gated(graph: G, gate: Gate) -> G:
    """Returns a copy of the graph with the gate as close to each node's own code as possible."""

    def gate_node(name: str, node: PregelNode) -> PregelNode:
        bound: Any = node.bound
        if runs_like(bound, RunnableCallable):
            return rebound(node, _gated_function(bound, gate, name not in WITHOUT_EFFECTS))
        if runnable := node.node:
            node = copy(node)
            vars(node)["node"] = _GatedRunnable(runnable, gate)
        return node

    return with_nodes(graph, gate_node)


def _gated_function(original: RunnableCallable, gate: Gate, has_effects: bool) -> RunnableCallable:
    function: Any = original.func
    coroutine: Any = original.afunc

    def entering(*args: Any, **kwargs: Any) -> Any:
        gate.enter(has_effects=has_effects)
        return function(*args, **kwargs)

    def call(*args: Any, **kwargs: Any) -> Any:
        gate.open()
        return entering(*args, **kwargs)

    async def acall(*args: Any, **kwargs: Any) -> Any:
        await gate.aopen()
        if not coroutine:
            return entering(*args, **kwargs)
        if isinstance(coroutine, partial) and coroutine.func is run_in_executor:
            # The function has not started while it waits for a thread.
            return await run_in_executor(None, entering, *args, **kwargs)
        gate.enter(has_effects=has_effects)
        return await coroutine(*args, **kwargs)

    result = copy(original)
    result.func, result.afunc = call if function else None, acall
    return result


class _GatedRunnable:
    """Has the methods with which LangGraph runs a task."""

    def __init__(self, runnable: Runnable[Any, Any], gate: Gate) -> None:
        self._runnable = runnable
        self._gate = gate

    def invoke(self, *args: Any) -> Any:
        self._gate.open()
        self._gate.enter()
        return self._runnable.invoke(*args)

    async def ainvoke(self, *args: Any) -> Any:
        await self._gate.aopen()
        self._gate.enter()
        return await self._runnable.ainvoke(*args)

    async def astream(self, *args: Any) -> AsyncIterator[Any]:
        await self._gate.aopen()
        self._gate.enter()
        async for chunk in self._runnable.astream(*args):
            yield chunk
