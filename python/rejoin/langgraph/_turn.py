"""Prepares a thread for new input, which discards its pending tasks. It blocks."""

from __future__ import annotations

import time
from collections.abc import Mapping
from functools import cache, partial
from typing import Any

import rejoin
from rejoin._adapters import CANCELLED, UNKNOWN_OUTCOME
from rejoin._http import waits
from rejoin.langgraph._claim import at_holder
from rejoin.langgraph._head import Head
from rejoin.langgraph._lease import Lease
from rejoin.langgraph._merge.ancestry import Graph
from rejoin.langgraph._merge.branches import Merger
from rejoin.langgraph._merge.pending import may_have_tasks
from rejoin.langgraph._merge.tool_calls import field
from rejoin.langgraph._merge.updates import listed
from rejoin.langgraph._resume import ResumeRefused
from rejoin.langgraph._threads.layout import config_of
from rejoin.langgraph._threads.rights import Recorded, Start

_CANCEL_SECONDS = 1.0


def close_calls(graph: Graph, head: Head, lease: Lease, given: Any) -> str:
    """Gives the open tool calls results. Returns the checkpoint to start from, or "" if none."""
    values = (
        given.values()
        if isinstance(given, Mapping)
        else [given, *getattr(given, "__dict__", {}).values()]
    )
    saver, closed = head.saver, None
    while found := saver._run(saver._reader.find(head.thread, "", None)):
        newest = found.record.id
        if (
            newest == closed
            or not may_have_tasks(graph, found.record)
            or not graph.get_state(config_of(head.thread, "", newest)).tasks
        ):
            return newest
        answered = {field(each, "tool_call_id") for value in values for each in listed(value)}
        text = cache(partial(_cancel, head, lease, newest))
        Merger(graph, head.thread).close_calls(answered, text)
        closed = newest
    return ""


def _cancel(head: Head, lease: Lease, at: str) -> str:
    """The result of the open calls. They are cancelled only if no node can still approve them."""
    right = head.right(at)
    seen = head.saver._run(right.observe())
    pause = head.pause(at)
    is_waiting = pause.is_breakpoint or (pause.interrupts and not head.doubts(pause, seen).nodes)
    if not is_waiting or seen.used_by or seen.is_approved or not seen.has_end(at):
        return UNKNOWN_OUTCOME
    if seen.amount and head.options.resume_once:
        node = head.saver._run(head.saver._requests.node_name())
        start = Start(node, "cancelled", lease.term(), is_approved=False)
        deadline = time.monotonic() + min(_CANCEL_SECONDS, head.options.resume_timeout)
        spend = partial(right.spend, seen, Recorded(), start)
        try:
            waits.run(at_holder(lease, right, False, spend, deadline))
        except (rejoin.Conflict, rejoin.Forbidden, ResumeRefused):
            return UNKNOWN_OUTCOME
    return CANCELLED
