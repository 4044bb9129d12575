"""Runs a stalled step with recorded outcomes in place of the code that may have run."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from langchain_core.messages import ToolMessage
from langchain_core.runnables import RunnableConfig
from langgraph._internal._constants import CONFIG_KEY_TASK_ID
from langgraph._internal._runnable import RunnableCallable
from langgraph.config import get_config
from langgraph.pregel._read import PregelNode

import rejoin
from rejoin._adapters import UNKNOWN_OUTCOME
from rejoin.langgraph._nodes import G, rebound, with_nodes
from rejoin.langgraph._step import Doubts
from rejoin.langgraph._tools import with_guarded_tools


def check_outcomes(outcomes: Mapping[str, Any], doubts: Doubts) -> None:
    for key, outcome in outcomes.items():
        if key in doubts.calls and not isinstance(outcome, str):
            raise rejoin.WrongType(f"the result of call {key} must be a string", "outcomes")
        if key not in doubts.calls and key not in doubts.all_nodes:
            raise rejoin.InvalidArgument(f"{key!r} is no open tool call and no node", "outcomes")
    missing = [f"node {name!r}" for name in doubts.unsafe_nodes if name not in outcomes]
    if doubts.has_custom_tools and doubts.all_nodes.isdisjoint(outcomes):
        missing.append("the node that runs the tools")
    if missing:
        raise rejoin.InvalidArgument(f"expected the update of {missing[0]}", "outcomes")


def with_outcomes(graph: G, outcomes: Mapping[str, Any], doubts: Doubts) -> G:
    used: set[str] = set()  # a model can reuse a call id

    def is_waiting(config: RunnableConfig) -> bool:
        return config["configurable"][CONFIG_KEY_TASK_ID] in doubts.waiting

    def answer(call: Any, config: RunnableConfig) -> ToolMessage | None:
        key = call["id"]
        if is_waiting(config) or key in used or not (key in outcomes or key in doubts.unsafe_calls):
            return None
        used.add(key)
        status = "success" if key in outcomes else "error"
        text = outcomes.get(key, UNKNOWN_OUTCOME)
        return ToolMessage(text, tool_call_id=key, name=call["name"], status=status)

    def replace(name: str, node: PregelNode) -> PregelNode:
        steps: list[int] = []

        def is_recorded() -> bool:
            if is_waiting(config := get_config()):
                return False
            steps.append(config["metadata"]["langgraph_step"])
            return steps[0] == steps[-1]

        def run(state: Any) -> Any:
            return outcomes[name] if is_recorded() else node.bound.invoke(state, get_config())

        async def arun(state: Any) -> Any:
            if is_recorded():
                return outcomes[name]
            return await node.bound.ainvoke(state, get_config())

        replacement = RunnableCallable(run, arun, name=name, trace=False, recurse=False)
        return rebound(node, replacement) if name in outcomes else node

    return with_nodes(with_guarded_tools(graph, answer), replace, whole=outcomes)
