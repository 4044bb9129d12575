"""What a step whose run has stopped may have done, and whether it is safe to repeat."""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass, field
from typing import Any

from langchain_core.runnables import RunnableConfig
from langgraph.prebuilt import ToolNode
from langgraph.pregel import Pregel
from langgraph.types import StateSnapshot

from rejoin.langgraph._merge.ancestry import Graph
from rejoin.langgraph._merge.branches import saver_of
from rejoin.langgraph._merge.pending import finished_tasks
from rejoin.langgraph._merge.tool_calls import last_results, open_requests
from rejoin.langgraph._nodes import WITHOUT_EFFECTS
from rejoin.langgraph._threads.layout import place_of
from rejoin.langgraph._threads.rights import Observed

_ATTEMPTS_MAX = 5  # a step may fail, or kill its worker, every time


@dataclass(frozen=True)
class Stalled:
    """A step whose run has stopped without storing the result."""

    thread_id: str
    config: RunnableConfig
    """Identifies the step, for `recover` and `decide`."""
    nodes: tuple[str, ...]
    """The graph nodes that may have started."""
    tool_calls: tuple[dict[str, Any], ...]
    """The calls that may have taken effect."""
    needs_decision: bool
    """False if `recover` continues it."""


@dataclass
class Doubts:
    """The parts of a step that may have taken effect. The unsafe ones are not idempotent."""

    nodes: list[str] = field(default_factory=list)
    unsafe_nodes: list[str] = field(default_factory=list)
    calls: dict[str, dict[str, Any]] = field(default_factory=dict)  # by id
    unsafe_calls: set[str] = field(default_factory=set)
    has_custom_tools: bool = False  # no ToolNode runs one of the unsafe calls
    waiting: set[str] = field(default_factory=set)  # the tasks whose interrupts had no answer
    all_nodes: set[str] = field(default_factory=set)
    has_subgraph: bool = False  # all of its steps share the right
    needs_caller: bool = False  # it is at a breakpoint, or has been tried too often

    @property
    def is_repeatable(self) -> bool:
        return not (self.unsafe_nodes or self.unsafe_calls)

    @property
    def needs_decision(self) -> bool:
        return self.needs_caller or not self.is_repeatable


def doubts_at(
    root: Graph, config: RunnableConfig, seen: Observed, idempotent: Collection[str]
) -> Doubts:
    """This node may lack the last checkpoints of the run, which another node has stored.

    So the tool calls of an approved step are in doubt even if their own step has not begun here.
    """
    saver, doubts = saver_of(root), Doubts(needs_caller=seen.attempts >= _ATTEMPTS_MAX)
    answered = saver._reader.codec.decode(seen.recorded.answer) if seen.recorded.answer else {}
    covers_all = seen.is_approved and not answered and not seen.amount

    def visit(graph: Graph, state: StateSnapshot) -> None:
        saved = saver._run(saver._reader.load(*place_of(state.config)))
        writes = (saved and saved.pending_writes) or []
        finished = finished_tasks(writes)
        tools = {k: n.bound for k, n in graph.nodes.items() if isinstance(n.bound, ToolNode)}
        runs_tools = is_waiting = False
        doubts.all_nodes.update(graph.nodes)
        is_unasked = graph is not root or not seen.attempts
        doubts.needs_caller |= is_unasked and is_at_breakpoint(root, graph, state)
        for task in (each for each in state.tasks if each.id not in finished):
            bound, inner = graph.nodes[task.name].bound, task.state
            doubts.has_subgraph |= inner is not None
            if isinstance(bound, Pregel) and isinstance(inner, StateSnapshot) and inner.metadata:
                visit(bound, inner)
            elif task.interrupts and not (
                covers_all or any(each.id in answered for each in task.interrupts)
            ):
                doubts.waiting.add(task.id)
                is_waiting = True
            else:
                doubts.nodes.append(task.name)
                runs_tools |= task.name in tools
                if not (task.name in tools or _is_idempotent(graph, task.name, idempotent)):
                    doubts.unsafe_nodes.append(task.name)
        if not (runs_tools or (seen.is_approved and not is_waiting)):
            return
        results = {key for _, _, value in writes for key in last_results(value)}
        for call in open_requests(state.values if isinstance(state.values, dict) else {}):
            name = call.get("name") or call.get("function", {}).get("name")
            owners = [key for key, each in tools.items() if name in each.tools_by_name]
            if call["id"] not in results:
                doubts.calls[call["id"]] = call
                if {name, *owners}.isdisjoint(idempotent):
                    doubts.unsafe_calls.add(call["id"])
                    doubts.has_custom_tools |= not tools

    if not (seen.amount and answered):  # otherwise the answer is recorded, and nothing has started
        visit(root, root.get_state(config, subgraphs=True))
    return doubts


def is_at_breakpoint(root: Graph, graph: Graph, state: StateSnapshot) -> bool:
    def stops_at(nodes: Collection[str], at: StateSnapshot) -> bool:
        return any(nodes == "*" or task.name in nodes for task in at.tasks)

    after, parent = graph.interrupt_after_nodes, state.parent_config
    return stops_at(graph.interrupt_before_nodes, state) or bool(
        after and parent and stops_at(after, root.get_state(parent))
    )


def _is_idempotent(graph: Graph, node: str, idempotent: Collection[str]) -> bool:
    origin = (graph.config or {}).get("metadata", {}).get("ls_integration")
    is_model = node == "model" and origin == "langchain_create_agent"
    return is_model or node in WITHOUT_EFFECTS or node in idempotent
