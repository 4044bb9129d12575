"""Copies of a compiled graph in which the code of some nodes is wrapped or replaced."""

from __future__ import annotations

from collections.abc import Callable, Container
from copy import copy
from typing import Any, TypeVar

from langgraph.constants import START
from langgraph.pregel import Pregel
from langgraph.pregel._read import PregelNode

G = TypeVar("G", bound=Pregel[Any, Any, Any, Any])

WITHOUT_EFFECTS = START, "HumanInTheLoopMiddleware.after_model"


def with_nodes(
    graph: G, change: Callable[[str, PregelNode], PregelNode], whole: Container[str] = ()
) -> G:
    """Applies `change` to the nodes, and to those of subgraphs that are not named in `whole`."""

    def changed(name: str, node: PregelNode) -> PregelNode:
        bound: Any = node.bound
        if runs_like(bound, Pregel) and name not in whole:
            return rebound(node, with_nodes(bound, change, whole))
        return change(name, node)

    graph = copy(graph)
    graph.nodes = {name: changed(name, node) for name, node in graph.nodes.items()}
    return graph


def rebound(node: PregelNode, bound: Any) -> PregelNode:
    node = copy(node)
    node.bound = bound
    vars(node).pop("node", None)  # caches the sequence of `bound` and the writers
    return node


def runs_like(runnable: Any, kind: Any) -> bool:
    return all(
        getattr(type(runnable), name) is getattr(kind, name) for name in ("invoke", "ainvoke")
    )
