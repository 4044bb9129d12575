"""Finds the steps whose runs have stopped, and continues them."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping
from contextlib import suppress
from typing import Any, NamedTuple

from langchain_core.messages import BaseMessage
from langchain_core.runnables import RunnableConfig

import rejoin
from rejoin._http import waits
from rejoin._http.waits import Waits
from rejoin.langgraph._auto_merge import options_of
from rejoin.langgraph._continuation import Recovery
from rejoin.langgraph._head import Head
from rejoin.langgraph._lease import identity_of
from rejoin.langgraph._merge.ancestry import Graph
from rejoin.langgraph._merge.branches import saver_of
from rejoin.langgraph._resume import ResumeRefused
from rejoin.langgraph._step import Stalled
from rejoin.langgraph._threads import leases
from rejoin.langgraph._threads.layout import config_of, origin_of, place_of
from rejoin.langgraph._waits import InThread, Send

Options = dict[str, Any]


def stalled(graph: Graph, config: RunnableConfig | None = None) -> list[Stalled]:
    """The steps whose leases have ended: in all threads of the graph, or in that of `config`."""
    options, saver = options_of(graph), saver_of(graph)
    if config:
        return _stalled_steps(Head(graph, options, place_of(config)[0]), None)
    steps, identity = [], identity_of(graph)
    for thread in saver._transport.run(leases.threads_with_ended(saver._catalog)):
        with suppress(rejoin.CausalTimeout):  # its last write is on a node that is down
            steps += _stalled_steps(Head(graph, options, thread), identity)
    return steps


async def astalled(graph: Graph, config: RunnableConfig | None = None) -> list[Stalled]:
    return await asyncio.to_thread(stalled, graph, config)


def recover(graph: Graph, config: RunnableConfig, **options: Any) -> bool:
    """Continues the thread if it has stalled in an idempotent step, and returns whether it did.

    The options, such as `context`, are those of `invoke`.
    """
    return waits.run(_recover(graph, config, options))


async def arecover(graph: Graph, config: RunnableConfig, **options: Any) -> bool:
    return await waits.arun(_recover(graph, config, options))


def decide(
    graph: Graph,
    config: RunnableConfig,
    outcomes: Mapping[str, Any] | None = None,
    *,
    repeat: bool = False,
    **options: Any,
) -> Any:
    """Records what a stalled step has done, or with `repeat` runs it again, and finishes the run.

    `outcomes` maps the id of a tool call to its result, and the name of a node to its update. The
    model is told that the outcome of any other call is unknown. Returns the result of `invoke`.
    """
    return _decision(graph, config, outcomes, repeat, options).block()


async def adecide(
    graph: Graph,
    config: RunnableConfig,
    outcomes: Mapping[str, Any] | None = None,
    *,
    repeat: bool = False,
    **options: Any,
) -> Any:
    return await _decision(graph, config, outcomes, repeat, options).suspend()


def send_message(
    graph: Graph, config: RunnableConfig, message: BaseMessage, **options: Any
) -> None:
    """Runs a turn. A second call with the same message id finishes that turn, or does nothing."""
    waits.run(_send(graph, config, message, options))


async def asend_message(
    graph: Graph, config: RunnableConfig, message: BaseMessage, **options: Any
) -> None:
    await waits.arun(_send(graph, config, message, options))


class _Invoke(NamedTuple):
    """Stores each checkpoint before the next step starts, so that only one step can be in doubt."""

    graph: Graph
    input: Any
    config: RunnableConfig
    options: Options

    def block(self) -> Any:
        return self.graph.invoke(self.input, self.config, **self._options())

    async def suspend(self) -> Any:
        return await self.graph.ainvoke(self.input, self.config, **self._options())

    def _options(self) -> Options:
        return {"durability": "sync", **self.options}


def _stalled_steps(head: Head, identity: str | None) -> list[Stalled]:
    saver, thread = head.saver, head.thread
    if not (ended := saver._run(leases.ended(saver._requests, thread))):
        return []
    origin, term = max(ended.items())
    if identity and term.graph != identity:  # another graph, or another version of this one
        is_namesake = term.graph.partition(" ")[2] == identity.partition(" ")[2]
        return [Stalled(thread, config_of(thread, "", origin), (), (), True)] if is_namesake else []
    pause = head.look()
    current = origin_of(pause.id) if pause.has_tasks else None
    for origin in ended.keys() - {current}:
        saver._run(head.right(origin).forget(ended[origin].end))
    seen = saver._run(head.right(pause.id).observe()) if current in ended else None
    if not seen or seen.lease is None or seen.is_running:
        return []
    doubts = head.doubts(pause, seen)
    parts = tuple(doubts.nodes), tuple(doubts.calls.values())
    return [Stalled(thread, config_of(thread, "", pause.id), *parts, doubts.needs_decision)]


def _takeover(graph: Graph, config: RunnableConfig, options: Options, **how: Any) -> _Invoke:
    """The config's checkpoint identifies the step. LangGraph would take it for time travel."""
    options_of(graph)
    at = place_of(config)[2]
    configurable = {k: v for k, v in config["configurable"].items() if k != "checkpoint_id"}
    return _Invoke(graph, Recovery(at, **how), {**config, "configurable": configurable}, options)


def _recover(graph: Graph, config: RunnableConfig, options: Options) -> Waits[bool]:
    with suppress(ResumeRefused):
        yield _takeover(graph, config, options)
        return True
    return False


def _decision(
    graph: Graph,
    config: RunnableConfig,
    outcomes: Mapping[str, Any] | None,
    repeat: bool,
    options: Options,
) -> _Invoke:
    if repeat and outcomes is not None:
        raise rejoin.InvalidArgument("pass either outcomes or repeat=True")
    if outcomes is not None and not isinstance(outcomes, Mapping):
        raise rejoin.WrongType("expected a dict by tool call id or node name", "outcomes")
    how = {"repeat": True} if repeat else {"outcomes": outcomes or {}}
    return _takeover(graph, config, options, **how)


def _send(
    graph: Graph, config: RunnableConfig, message: BaseMessage, options: Options
) -> Waits[None]:
    if not (isinstance(message, BaseMessage) and message.id):
        raise rejoin.InvalidArgument("expected a message with an id", "message")
    head = Head(graph, options_of(graph), place_of(config)[0])
    pause = yield InThread(head.look)
    state = yield InThread(lambda: graph.get_state(config_of(head.thread, "", pause.id)))
    prompts = [each.id for each in state.values.get("messages", ()) if each.type == message.type]
    if message.id not in prompts:
        yield _Invoke(graph, {"messages": [message]}, config, options)
        return
    if message.id != prompts[-1] or not pause.has_tasks or pause.interrupts or pause.is_breakpoint:
        return
    try:
        yield _Invoke(graph, None, config, options)
    except ResumeRefused as refusal:
        if refusal.reason != "held_elsewhere":
            raise
        seen = yield Send(head.saver, head.right(pause.id).observe())
        doubts = yield InThread(lambda: head.doubts(pause, seen))
        # The failed node holds the right. A second one must not be able to approve anything.
        may_approve = pause.calls or doubts.waiting or doubts.has_subgraph
        if may_approve or not (doubts.nodes and doubts.is_repeatable):
            raise
        yield Send(head.saver, head.saver._take_over(config_of(head.thread, "", pause.id)))
        yield _Invoke(graph, None, config, options)
