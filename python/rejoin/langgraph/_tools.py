"""A `ToolNode` whose single calls the adapter can see and answer."""

from __future__ import annotations

from collections.abc import Callable
from copy import copy
from types import MethodType
from typing import Any

from langchain_core.messages import ToolMessage
from langchain_core.runnables import RunnableConfig
from langgraph._internal._constants import CONFIG_KEY_SCRATCHPAD
from langgraph.config import get_config
from langgraph.errors import GraphInterrupt
from langgraph.prebuilt import ToolNode

import rejoin
from rejoin.langgraph._nodes import G, rebound, with_nodes

Answer = Callable[[Any, RunnableConfig], ToolMessage | None]


def with_guarded_tools(graph: G, answer: Answer = lambda *_: None) -> G:
    """`answer` can supply the result of a call, in which case its tool does not run."""
    return with_nodes(
        graph,
        lambda _, node: (
            rebound(node, _guarded(node.bound, answer))
            if isinstance(node.bound, ToolNode)
            else node
        ),
    )


def _guarded(original: ToolNode, answer: Answer) -> ToolNode:
    """The calls of one task share their answers, and all run again with each answer.

    So each call runs until it ends or interrupts, and only one of them may interrupt.
    """

    def run_one(call: Any, kind: Any, runtime: Any) -> Any:
        try:
            return answer(call, runtime.config) or original._run_one(call, kind, runtime)
        except GraphInterrupt as interrupt:
            return interrupt

    async def arun_one(call: Any, kind: Any, runtime: Any) -> Any:
        try:
            return answer(call, runtime.config) or await original._arun_one(call, kind, runtime)
        except GraphInterrupt as interrupt:
            return interrupt

    def combine(outputs: list[Any], kind: Any) -> Any:
        interrupts = [each for each in outputs if isinstance(each, GraphInterrupt)]
        if not interrupts:
            return original._combine_tool_outputs(outputs, kind)
        answers = get_config()["configurable"][CONFIG_KEY_SCRATCHPAD].resume
        if len(outputs) > 1 and len(interrupts) + len(answers) > 1:
            raise rejoin.InvalidArgument(
                "the calls in one ToolNode task asked for several approvals, and each answer would"
                " run all of them again; give each call its own task with Send(node, [call]), as"
                " create_agent does",
                f"node {original.name}",
            )
        raise interrupts[0]

    node: Any = copy(original)
    node._run_one, node._arun_one, node._combine_tool_outputs = run_one, arun_one, combine
    node.func, node.afunc = (MethodType(each.__func__, node) for each in (node.func, node.afunc))
    guarded: ToolNode = node
    return guarded
