"""The unfinished work at a checkpoint: next nodes, interrupts and unanswered tool calls."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from langgraph.checkpoint.base import WRITES_IDX_MAP, PendingWrite
from langgraph.checkpoint.serde.types import INTERRUPT, TASKS

import rejoin
from rejoin import Steps
from rejoin.langgraph._merge.ancestry import Ancestry, Graph
from rejoin.langgraph._merge.tool_calls import Call, Results, field, is_conversation, open_calls
from rejoin.langgraph._merge.updates import listed
from rejoin.langgraph._threads.layout import (
    MERGE_TASK,
    Paths,
    Record,
    alias_prefix,
    config_of,
    key_of,
    origin_of,
    parts_of,
)
from rejoin.langgraph._threads.writing import Writer


class Pending(NamedTuple):
    id: str
    nodes: tuple[str, ...]
    interrupts: frozenset[str]
    calls: list[Call]  # with no result in the state, nor in the writes of finished tasks

    def can_continue(self, results: Results) -> bool:
        """False if nothing is pending, or another branch has answered one of the calls."""
        return bool(self.nodes or self.calls) and not any(map(results.of, self.calls))


def pending_at(root: Graph, ancestry: Ancestry, at: str) -> Pending:
    tasks = root.get_state(config_of(ancestry.thread, ancestry.namespace, at)).tasks
    writes = ancestry.load(at).pending_writes or []
    answered = {field(each, "tool_call_id") for _, _, value in writes for each in listed(value)}
    calls = [
        call
        for channel, value in ancestry.values(at).items()
        if is_conversation(channel, value)
        for call in open_calls(channel, value)
        if call.id not in answered
    ]
    return Pending(at, tuple(task.name for task in tasks), open_interrupts(writes), calls)


def finished_tasks(writes: Sequence[PendingWrite]) -> set[str]:
    return {task for task, channel, _ in writes if channel not in WRITES_IDX_MAP}


def open_interrupts(writes: Sequence[PendingWrite]) -> frozenset[str]:
    finished = finished_tasks(writes)
    return frozenset(
        each.id
        for task, channel, value in writes
        if channel == INTERRUPT and task not in finished
        for each in (value if isinstance(value, Sequence) else [value])
    )


def may_have_tasks(graph: Graph, record: Record) -> bool:
    """A quick test that decodes no value. False means that the run has finished."""
    return any(
        ref != ["l"] if name == TASKS else name in graph.trigger_to_nodes
        for name, ref in record.values.items()
    )


def adopt_writes(writer: Writer, thread: str, namespace: str, alias: str) -> Steps[None]:
    """Copies to an alias the task writes that exist under other ids of the same origin."""
    paths, key = Paths(thread), key_of(namespace, alias)
    query = {"path": paths.writes, "prefix": key_of(namespace, alias_prefix(alias))}
    stamp, logs = yield from writer.reader.requests.read(paths.stamp, query)
    logs = {
        k: log for k, log in (logs or {}).items() if origin_of(parts_of(k)[1]) == origin_of(alias)
    }
    own = {cell["$bytes"] for cell in logs.get(key, ())}
    cells = {cell["$bytes"]: cell for log in logs.values() for cell in log}
    pushes = [
        {"op": "push", "path": paths.entries(key), "value": cell}
        for data, cell in cells.items()
        if data not in own and writer.reader.entries([cell])[0].task != MERGE_TASK
    ]
    if pushes:
        try:
            yield from writer.apply(writer.reader.cache.under(thread, stamp), pushes, [])
        except rejoin.Conflict:  # the thread was pruned meanwhile
            yield from adopt_writes(writer, thread, namespace, alias)
