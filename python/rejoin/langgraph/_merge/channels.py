"""Joining the values that two branches have for one channel."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping
from contextlib import suppress
from typing import Any, NamedTuple

from langgraph.channels import AnyValue, BinaryOperatorAggregate, LastValue
from langgraph.channels.delta import DeltaChannel

from rejoin.langgraph._merge.ancestry import Ancestry
from rejoin.langgraph._merge.foreign import NO_REDUCER, Foreign, ForeignDelta, is_settled
from rejoin.langgraph._merge.messages import (
    Branch,
    has_unique_ids,
    join_messages,
    replayed_messages,
)
from rejoin.langgraph._merge.updates import (
    Channel,
    NotRepeatable,
    explains,
    same,
    told_from,
    updated,
    value_of,
)
from rejoin.langgraph._threads.layout import Record, origin_of


class Side(NamedTuple):
    """A channel on a branch."""

    channel: Channel
    ancestors: Collection[str]
    steps: list[Record]  # those that the other branch lacks


def is_plain(channel: Channel) -> bool:
    """Whether the channel is known to have no reducer."""
    return isinstance(channel, (LastValue, AnyValue)) and not isinstance(channel, Foreign)


def join_channel(
    ancestry: Ancestry,
    name: str,
    winner: Side,
    other: Side,
    state_at: Callable[[str], Mapping[str, Channel]],
    *,
    winner_last: bool,
) -> tuple[Channel, list[Any]]:
    """Returns the joined channel, and the messages of `other` that lost a conflict.

    Raises `NotRepeatable` if the winner's value has to stay as it is.
    """
    if isinstance(winner.channel, ForeignDelta) and _changes(ancestry, name, winner, other):
        raise NotRepeatable(NO_REDUCER)
    for side, rival in (other, winner), (winner, other):
        if not _changes(ancestry, name, side):
            return rival.channel, []
    values = value_of(winner.channel), value_of(other.channel)
    shared = ancestry.tips(at for at in winner.ancestors if at in other.ancestors)
    if isinstance(winner.channel, Foreign):
        if is_settled(*values, [value_of(state_at(at)[name]) for at in shared]):
            return winner.channel, []
        raise NotRepeatable(NO_REDUCER)
    if is_plain(winner.channel):
        if same(*values):
            return winner.channel, []
        raise NotRepeatable("both branches set it, and it has no reducer")
    winner_first = not winner_last and _beginning(ancestry, winner) <= _beginning(ancestry, other)
    if _are_messages(winner, other):
        bases = [value_of(state_at(at)[name]) for at in shared]
        branches = (Branch(ancestry, name, value_of(s.channel), s.steps) for s in (winner, other))
        messages, lost = join_messages(
            bases, *branches, winner_first=winner_first, is_waiting=winner_last
        )
        return _with_messages(winner.channel, messages), lost
    first, second = (winner, other) if winner_first else (other, winner)
    try:
        return _repeat(ancestry, name, second, first), []
    except NotRepeatable:
        return _repeat(ancestry, name, first, second), []


def replayed(ancestry: Ancestry, name: str, side: Side, onto: Side) -> Channel:
    """Applies only the steps of `side`, whose own value also includes others."""
    steps = [step for step in side.steps if ancestry.changes(step, name)]
    if not steps:
        return onto.channel
    if isinstance(side.channel, Foreign):
        raise NotRepeatable(NO_REDUCER)
    if is_plain(side.channel):
        return ancestry.channels(max(steps, key=lambda step: step.rank).id)[name]
    if not _are_messages(side, onto):
        return _repeat(ancestry, name, side, onto)
    values = value_of(onto.channel), value_of(side.channel)
    return _with_messages(onto.channel, replayed_messages(ancestry, name, steps, *values))


def _changes(ancestry: Ancestry, name: str, *sides: Side) -> bool:
    return any(ancestry.changes(step, name) for side in sides for step in side.steps)


def _beginning(ancestry: Ancestry, side: Side) -> tuple[bool, bool, str]:
    """The rest of a run comes before a new run, even if that first closes the open tool calls."""
    runs = (step for step in side.steps if step.metadata.get("source") != "update")
    first = side.steps[0]
    return ancestry.starts_run(next(runs, first)), ancestry.starts_run(first), first.rank


def _are_messages(one: Side, other: Side) -> bool:
    values = value_of(one.channel), value_of(other.channel)
    is_aggregate = isinstance(one.channel, (BinaryOperatorAggregate, DeltaChannel))
    return is_aggregate and all(map(has_unique_ids, values)) and any(values)


def _with_messages(channel: Channel, messages: list[Any]) -> Channel:
    channel = channel.from_checkpoint(messages)
    with suppress(NotRepeatable):  # a reducer that bounds the list trims it now
        channel = updated(channel, [[]])
    return channel


def _repeat(ancestry: Ancestry, name: str, side: Side, onto: Side) -> Channel:
    def around(step: Record) -> tuple[Channel, Channel]:
        parent = step.parents[0] if step.parents else None
        return ancestry.channels(parent)[name], ancestry.channels(step.id)[name]

    def stored(step: Record) -> list[tuple[object, Any]]:
        updates = ancestry.updates(step, name)
        return updates if explains([value for _, value in updates], *around(step)) else []

    # Where branches part in the middle of a run, each has applied the results of the same tasks.
    forks = {origin_of(parent) for step in side.steps for parent in step.parents}
    done = [
        update
        for step in ancestry.records.values()
        if step.id in onto.ancestors
        and len(step.parents) == 1
        and origin_of(step.parents[0]) in forks
        for update in stored(step)
    ]
    missing: list[Any] = []
    for step in side.steps:
        if not ancestry.changes(step, name):
            continue
        if updates := stored(step):
            missing += (new[1] for new in updates if not any(same(new, old) for old in done))
            done += updates
        else:
            missing += told_from(*around(step))
    return updated(onto.channel, missing)
