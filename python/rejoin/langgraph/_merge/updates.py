"""Doing to a channel on one branch what a step has done to it on another.

LangGraph does not always store a step's updates: with `durability="exit"` it stores none. Then
they are told from the values before and after. Stored or told, updates are used only where the
channel's own reducer makes the one value from the other with them.
"""

from __future__ import annotations

import math
from collections.abc import Iterator
from contextlib import suppress
from copy import deepcopy
from numbers import Number
from typing import Any, TypeAlias

from langchain_core.messages import BaseMessage, RemoveMessage
from langgraph.channels import BaseChannel
from langgraph.channels.binop import _get_overwrite
from langgraph.channels.delta import DeltaChannel
from langgraph.graph.message import REMOVE_ALL_MESSAGES

Channel: TypeAlias = BaseChannel[Any, Any, Any]


class NotRepeatable(Exception):
    """Says why."""


def value_of(channel: Channel) -> Any:
    return channel.get() if channel.is_available() else None


def same(one: Any, other: Any) -> bool:
    try:
        return bool(one == other)
    except (TypeError, ValueError):  # arrays, for one
        return False


def explains(updates: list[Any], before: Channel, after: Channel) -> bool:
    """Whether they make `after` of `before`, and would spare what another branch has added."""
    if any(map(_replaces_all, updates)):
        return False
    with suppress(NotRepeatable):
        made, wanted = value_of(updated(before, updates)), value_of(after)
        if isinstance(made, float) and isinstance(wanted, float):
            return math.isclose(made, wanted, rel_tol=1e-15)
        return same(made, wanted)
    return False


def told_from(before: Channel, after: Channel) -> list[Any]:
    for updates in _differences(value_of(before), value_of(after)):
        if explains(updates, before, after):
            return updates
    raise NotRepeatable("both branches changed it, and its reducer cannot replay the changes")


def updated(channel: Channel, updates: list[Any]) -> Channel:
    """A copy: reducers may change their arguments."""
    value = value_of(channel) if isinstance(channel, DeltaChannel) else channel.checkpoint()
    copy = channel.from_checkpoint(deepcopy(value)) if channel.is_available() else channel.copy()
    try:
        for update in deepcopy(updates):
            copy.update([_without_done_removals(update, value_of(copy))])
    except Exception as error:
        raise NotRepeatable(f"its reducer raised {error!r}") from error
    return copy


def _differences(old: Any, new: Any) -> Iterator[list[Any]]:
    yield []
    if isinstance(new, (list, tuple, str)) and type(old) is type(new):
        yield [new[len(old) :]]
    if isinstance(new, list) and isinstance(old, list):
        yield new[len(old) :]
        added = [each for each in new if not any(same(each, former) for former in old)]
        yield [[RemoveMessage(id=gone) for gone in sorted(_ids(old) - _ids(new))] + added]
    elif isinstance(new, dict) and isinstance(old, dict):
        yield [{key: new[key] for key in new if key not in old or not same(old[key], new[key])}]
    elif all(isinstance(each, (Number, set, frozenset)) for each in (old, new)):
        with suppress(TypeError):
            if not isinstance(new, bool):
                yield [new - old]
    yield [new]


def listed(value: Any) -> list[Any]:
    return value if isinstance(value, list) else [value]


def _ids(value: Any) -> set[str]:
    return {each.id for each in listed(value) if isinstance(each, BaseMessage) and each.id}


def _replaces_all(update: Any) -> bool:
    return _get_overwrite(update)[0] or REMOVE_ALL_MESSAGES in _ids(update)


def _without_done_removals(update: Any, value: Any) -> Any:
    """`add_messages` refuses to remove a message that the other branch has removed too."""
    if not any(isinstance(each, RemoveMessage) for each in listed(update)):
        return update
    there = _ids(value) | _ids([m for m in listed(update) if not isinstance(m, RemoveMessage)])
    return [m for m in listed(update) if not isinstance(m, RemoveMessage) or m.id in there]
