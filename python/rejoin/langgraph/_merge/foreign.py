"""Channels for stored values whose reducers the merging graph does not have."""

from __future__ import annotations

from numbers import Number
from typing import Any

from langchain_core.messages import BaseMessage
from langgraph.channels import BinaryOperatorAggregate, LastValue
from langgraph.checkpoint.serde.types import TASKS, _DeltaSnapshot
from langgraph.constants import START
from langgraph.graph.message import add_messages

from rejoin.langgraph._merge.updates import Channel, same

TRIGGER = "branch:to:"
NO_REDUCER = "merging it needs its reducer, and the graph does not have this channel"


class Foreign(LastValue[Any]):
    """It merges if only one branch has changed it."""


class ForeignDelta(Foreign):
    """Its value consists of the writes along one branch, so it merges only if it is unchanged."""


def is_state(name: str) -> bool:
    return name not in (START, TASKS) and not name.startswith((TRIGGER, "join:"))


def channel_for(value: Any, *, is_delta: bool) -> Channel:
    if is_delta or isinstance(value, _DeltaSnapshot):
        return ForeignDelta(object)
    if (
        isinstance(value, list)
        and value
        and all(isinstance(m, BaseMessage) and m.id for m in value)
    ):
        return BinaryOperatorAggregate(list, add_messages)
    return Foreign(object)


def is_settled(ours: Any, theirs: Any, bases: list[Any]) -> bool:
    """Whether both branches have a value that any usual reducer would keep.

    Equal numbers and sequences can be the results of two additions.
    """
    may_add = isinstance(ours, (Number, list, tuple)) and not isinstance(ours, bool)
    is_unchanged = bool(bases) and all(same(ours, base) for base in bases)
    return same(ours, theirs) and (is_unchanged or not may_add)
