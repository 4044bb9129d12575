"""One checkpoint that has all ends of a thread as its parents."""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Collection
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from langchain_core.runnables import RunnableConfig
from langgraph.channels import AnyValue, BaseChannel, EphemeralValue, LastValue, Topic
from langgraph.channels.delta import DeltaChannel
from langgraph.checkpoint.serde.types import _DeltaSnapshot
from langgraph.pregel import Pregel
from langgraph.pregel._checkpoint import create_checkpoint

import rejoin
from rejoin.langgraph._merge.ancestry import Ancestry, Graph
from rejoin.langgraph._merge.updates import (
    Channel,
    NotRepeatable,
    explains,
    same,
    told_from,
    updated,
    value_of,
)
from rejoin.langgraph._saver import RejoinSaver
from rejoin.langgraph._threads.layout import Paths, Record, config_of, parts_of, place_of


@dataclass(frozen=True)
class Unjoined:
    """Something of a branch that the merged state lacks. It can still be read at `config`."""

    channel: str | None
    """None where the branch had not finished; `value` then names the nodes that were next."""
    value: Any
    reason: str
    config: RunnableConfig


@dataclass
class Merged:
    """What `merge` did. Both lists are empty where there was nothing to join."""

    ends: list[RunnableConfig] = field(default_factory=list)
    unjoined: list[Unjoined] = field(default_factory=list)


def merge(graph: Graph, config: RunnableConfig) -> Merged:
    """Joins the branches of a thread, and of its subgraphs that keep state between calls.

    A channel with a reducer gets the updates of all branches, each once. Of another that several
    have set, the newest branch's value stays. The thread goes on where the newest branch was.
    Any node may merge at any time. Where there is one end it costs one read.
    """
    saver = graph.checkpointer
    if not isinstance(saver, RejoinSaver):
        raise rejoin.InvalidArgument("merge needs a graph that was compiled with a RejoinSaver")
    thread = place_of(config)[0]
    (keys,) = saver._run(saver._requests.read({"path": Paths(thread).ends, "as": "names"}))
    counts = Counter(parts_of(key)[0] for key in keys or ())
    merged = Merged()
    for namespace in (name for name, count in counts.items() if count > 1):
        # The namespace of a single call of a subgraph is not found: its result is in the parent's.
        owner = dict(graph.get_subgraphs(recurse=True)).get(namespace) if namespace else graph
        ends = saver.ends(config_of(thread, namespace, None))
        if isinstance(owner, Pregel) and len(ends) > 1:
            merged.ends += ends
            merged.unjoined += [] if namespace else _unfinished(graph, ends)
            merged.unjoined += _join(owner, saver, ends)
    return merged


async def amerge(graph: Graph, config: RunnableConfig) -> Merged:
    """`merge`, without holding up the event loop."""
    return await asyncio.to_thread(merge, graph, config)


class _Side(NamedTuple):
    """A channel on a branch."""

    channel: Channel
    ancestors: Collection[str]
    steps: list[Record]  # those that the other branch lacks


def _unfinished(graph: Graph, ends: list[RunnableConfig]) -> list[Unjoined]:
    unjoined = []
    for end in ends:
        tasks, reason = graph.get_state(end).tasks, "the branch had not finished"
        if end is ends[0]:  # its tasks stay, but under the ids of the new checkpoint
            tasks = tuple(task for task in tasks if task.interrupts or task.result or task.state)
            reason = "these nodes had begun, and begin anew"
        if tasks:
            unjoined.append(Unjoined(None, tuple(task.name for task in tasks), reason, end))
    return unjoined


def _state_channels(graph: Graph) -> list[str]:
    """Not those that only say what runs next."""
    return [
        name
        for name, channel in graph.channels.items()
        if isinstance(channel, BaseChannel)
        and not isinstance(channel, EphemeralValue)
        and not (isinstance(channel, Topic) and not channel.accumulate)
        and (name not in graph.trigger_to_nodes or name in graph.stream_channels_list)
    ]


def _join(graph: Graph, saver: RejoinSaver, ends: list[RunnableConfig]) -> list[Unjoined]:
    thread, namespace, _ = place_of(ends[0])
    ancestry = Ancestry(graph, saver, thread, namespace)
    ids: list[str] = [end["configurable"]["checkpoint_id"] for end in ends]
    state = {name: ancestry.channels(ids[0])[name] for name in _state_channels(graph)}
    unjoined = []
    for count in range(1, len(ids)):
        newer, older = ancestry.up_to(ids[:count]), ancestry.up_to([ids[count]])
        newer_steps = ancestry.steps(at for at in newer if at not in older)
        older_steps = ancestry.steps(at for at in older if at not in newer)
        others = ancestry.channels(ids[count])
        for name, channel in state.items():
            other = others[name]
            try:
                if newer_steps is not None and older_steps is not None:
                    state[name] = _join_channel(
                        ancestry,
                        name,
                        _Side(channel, newer, newer_steps),
                        _Side(other, older, older_steps),
                    )
                elif not same(value_of(channel), value_of(other)):
                    raise NotRepeatable("checkpoints since the branches parted were deleted")
            except NotRepeatable as reason:
                unjoined.append(Unjoined(name, value_of(other), str(reason), ends[count]))
    _write(saver, ancestry, ids, state)
    return unjoined


def _join_channel(ancestry: Ancestry, name: str, newer: _Side, older: _Side) -> Channel:
    for side, other in (older, newer), (newer, older):
        if not any(ancestry.changes(step, name) for step in side.steps):
            return other.channel
    if isinstance(newer.channel, (LastValue, AnyValue)):
        if same(value_of(newer.channel), value_of(older.channel)):
            return newer.channel
        raise NotRepeatable("both branches set it, and it has no reducer")
    first, second = sorted((newer, older), key=lambda side: _beginning(side.steps[0]))
    try:
        return _repeat(ancestry, name, second, first)
    except NotRepeatable:
        return _repeat(ancestry, name, first, second)


def _beginning(step: Record) -> tuple[bool, str]:
    """The rest of a run comes before a new one, so that a tool's answer stays behind its call."""
    return step.metadata.get("source") == "input", step.rank


def _repeat(ancestry: Ancestry, name: str, side: _Side, onto: _Side) -> Channel:
    def around(step: Record) -> tuple[Channel, Channel]:
        parent = step.parents[0] if step.parents else None
        return ancestry.channels(parent)[name], ancestry.channels(step.id)[name]

    def stored(step: Record) -> list[tuple[object, Any]]:
        updates = ancestry.updates(step, name)
        return updates if explains([value for _, value in updates], *around(step)) else []

    # Where branches part in the middle of a run, each has applied the results of the same tasks.
    forks = {parent for step in side.steps for parent in step.parents}
    done = [
        update
        for step in ancestry.records.values()
        if step.id in onto.ancestors and len(step.parents) == 1 and step.parents[0] in forks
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


def _write(
    saver: RejoinSaver, ancestry: Ancestry, ids: list[str], state: dict[str, Channel]
) -> None:
    newest = ancestry.load(ids[0])
    step = max(ancestry.records[at].metadata.get("step", -1) for at in ids) + 1
    checkpoint = create_checkpoint(newest.checkpoint, None, step)
    version = saver.get_next_version(max(checkpoint["channel_versions"].values(), default=None))
    written = {name for at in ids for name in ancestry.records[at].checkpoint["channel_versions"]}
    values: dict[str, Any] = {}
    for name, channel in state.items():
        if name not in written or not channel.is_available():
            continue
        if isinstance(channel, DeltaChannel):  # its history follows one parent only
            values[name] = _DeltaSnapshot(channel.get())
        elif not same(channel.checkpoint(), checkpoint["channel_values"].get(name, ...)):
            values[name] = channel.checkpoint()
    versions: dict[str, Any] = dict.fromkeys(values, version)
    checkpoint["channel_values"].update(values)
    checkpoint["channel_versions"].update(versions)
    parents = newest.metadata.get("parents", {})
    metadata = {"source": "update", "step": step, "parents": parents, "merged": ids}
    thread, namespace, _ = place_of(newest.config)
    saver._run(saver._writer.put(thread, namespace, ids, checkpoint, metadata, versions))
