"""Merging all branches of a thread."""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Callable, Collection

from langchain_core.runnables import RunnableConfig
from langgraph.pregel import Pregel

import rejoin
from rejoin.langgraph._merge.ancestry import Ancestry, Graph
from rejoin.langgraph._merge.namespace import Namespace
from rejoin.langgraph._merge.pending import Pending, adopt_writes, open_interrupts
from rejoin.langgraph._merge.report import Merged, Unjoined
from rejoin.langgraph._merge.stand_in import StandIn
from rejoin.langgraph._requests import Json, remove
from rejoin.langgraph._saver import RejoinSaver
from rejoin.langgraph._threads.layout import (
    Paths,
    Record,
    config_of,
    is_alias,
    is_single_call,
    key_of,
    newest_first,
    origin_of,
    parts_of,
    place_of,
)


def merge(graph: Graph, config: RunnableConfig) -> Merged:
    """Joins the branches of a thread and of its subgraphs.

    A channel with a reducer gets each update of each branch once. In a conversation, each tool call
    gets exactly one result or stays pending. The thread continues with an unfinished branch if
    there is one, and otherwise with the newest; that branch wins conflicts. Any node can merge
    at any time. A thread with one branch usually costs one read.
    """
    return Merger(graph, place_of(config)[0]).run()


async def amerge(graph: Graph, config: RunnableConfig) -> Merged:
    """Runs `merge` without blocking the event loop."""
    return await asyncio.to_thread(merge, graph, config)


def merge_without_graph(saver: RejoinSaver, thread: str) -> Merged:
    """Raises `UnmergedBranches`, and writes nothing, if the merge needs the graph."""
    return Merger(StandIn.of(saver, thread), thread).run()


def saver_of(graph: Graph) -> RejoinSaver:
    saver = getattr(graph, "checkpointer", None)
    if not isinstance(saver, RejoinSaver):
        raise rejoin.InvalidArgument(
            "expected a graph compiled with a RejoinSaver: builder.compile(checkpointer=saver)"
        )
    return saver


class Merger:
    """One merge. It prefers to continue with a branch that waits at one of `interrupts`."""

    def __init__(self, graph: Graph, thread: str, interrupts: Collection[str] = ()) -> None:
        self._graph = graph
        self._saver = saver_of(graph)
        self._thread = thread
        self._paths = Paths(thread)
        self._interrupts = interrupts
        self._namespaces: dict[str, Namespace] = {}
        self._head = ""  # the root graph's end, after it has been merged
        self._obsolete: list[str] = []  # paths
        self._report = Merged()
        self.waiting: list[Pending] = []
        """The merged root branches that can be resumed. The thread continues with the first."""

    def run(self) -> Merged:
        saver, paths = self._saver, self._paths
        ranks, reruns = saver._run(
            saver._requests.read(paths.ends, {"path": paths.reruns, "as": "names"})
        )
        ends = [parts_of(key) for key in newest_first(ranks)]
        for namespace, at in ends:
            if is_alias(at):
                saver._run(adopt_writes(saver._writer, self._thread, namespace, at))
        counts = Counter(namespace for namespace, _ in ends)
        self._head = next((at for namespace, at in ends if not namespace), "")
        if counts[""] > 1 or self._interrupts:
            self._join_root()
        for namespace in (name for name, count in counts.items() if name and count > 1):
            self._join_subgraph(namespace)
        self._check_reruns(reruns or (), ends)
        if is_alias(self._head):
            self._update_running_subgraphs([name for name in counts if name])
        if self._obsolete:
            removals: list[Json] = [remove(path) for path in self._obsolete]
            saver._run(saver._requests.apply(removals, wait=False))
        return self._report

    def close_calls(self, answered: Collection[str], text: Callable[[], str]) -> None:
        """Closes the open tool calls in the state that outlives a run: not that of single calls."""
        (ranks,) = self._saver._run(self._saver._requests.read(self._paths.ends))
        for name, at in map(parts_of, ranks or ()):
            if not is_single_call(name) and self.namespace(name).has_graph:
                self.namespace(name).close_calls(at, answered, text)

    def namespace(self, name: str) -> Namespace:
        if name not in self._namespaces:
            path = "|".join(part.partition(":")[0] for part in name.split("|"))
            found = dict(self._graph.get_subgraphs(recurse=True)).get(path) if name else self._graph
            graph = found if isinstance(found, Pregel) else None
            ancestry = Ancestry(graph, self._saver, self._thread, name)
            self._namespaces[name] = Namespace(
                self._graph, graph, self._saver, ancestry, self._report
            )
        return self._namespaces[name]

    def _ends(self, namespace: str) -> list[str]:
        ends = self._saver.ends(config_of(self._thread, namespace, None))
        return [end["configurable"]["checkpoint_id"] for end in ends]

    def _join_root(self) -> None:
        ids = self._ends("")
        if self._interrupts and ids and not any(map(self._waits_at_interrupt, ids)):
            displaced = self.namespace("").displaced(ids, self._interrupts)
            ids += [displaced] if displaced else []
        if len(ids) < 2:
            return
        root = self.namespace("")
        self._head = root.join(
            ids, lambda end: not end.interrupts.isdisjoint(self._interrupts), lambda _: True
        )
        self.waiting = root.waiting
        resumable = {origin_of(end.id) for end in root.waiting if end.nodes}
        self._obsolete += (self._paths.resume(at) for at in ids if origin_of(at) not in resumable)

    def _waits_at_interrupt(self, at: str) -> bool:
        saved = self._saver._run(self._saver._reader.load(self._thread, "", at))
        return bool(saved and open_interrupts(saved.pending_writes or []) & {*self._interrupts})

    def _join_subgraph(self, name: str) -> None:
        ids = self._ends(name)
        if len(ids) < 2:
            return
        subgraph = self.namespace(name)

        def is_running(at: str) -> bool:
            return self._is_running(subgraph.ancestry.records[at])

        is_needed = not is_single_call(name) or any(map(is_running, ids))
        if is_needed and isinstance(self._graph, StandIn):
            return  # the saver refuses the run if it calls this subgraph
        if is_needed and subgraph.has_graph:
            subgraph.join(ids, lambda _: False, lambda end: is_running(end.id))
            return
        # The result of a finished call is part of its caller's state.
        subgraph.report_repeats(subgraph.results_of_branches(ids))
        for at in ids[1:]:
            self._obsolete.append(self._paths.end(key_of(name, at)))
            if is_needed:
                reason = "LangGraph cannot discover this subgraph, so its newest branch is kept"
                self._report.unjoined.append(Unjoined(None, (), reason, subgraph.config(at)))

    def _is_running(self, record: Record) -> bool:
        caller = record.metadata.get("parents", {}).get("", "")
        return origin_of(caller) == origin_of(self._head)

    def _update_running_subgraphs(self, names: list[str]) -> None:
        self._namespaces.clear()  # they lack the checkpoints that this merge has written
        for name in names:
            found = self._saver._run(self._saver._reader.find(self._thread, name, None))
            if found and self._is_running(found.record) and self.namespace(name).has_graph:
                self.namespace(name).follow(found.record.id, self.namespace(""), self._head)

    def _check_reruns(self, keys: Collection[str], ends: list[tuple[str, str]]) -> None:
        """Two nodes can finish one task without creating a branch, if another task still waits."""
        current = {(namespace, origin_of(at)) for namespace, at in ends}
        by_namespace: dict[str, list[str]] = {}
        for namespace, at in map(parts_of, keys):
            by_namespace.setdefault(namespace, []).append(at)
            # While the checkpoint is an end, another node's result may still be on its way.
            if (namespace, origin_of(at)) not in current:
                self._obsolete.append(self._paths.rerun(key_of(namespace, at)))
        for name, ids in by_namespace.items():
            self.namespace(name).report_repeats(self.namespace(name).results_of_attempts(ids))
