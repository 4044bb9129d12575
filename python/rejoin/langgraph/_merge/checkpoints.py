"""Writing the checkpoint that holds a merged state."""

from __future__ import annotations

from typing import Any

from langgraph.channels import BaseChannel, EphemeralValue, Topic
from langgraph.channels.delta import DeltaChannel
from langgraph.checkpoint.serde.types import _DeltaSnapshot
from langgraph.pregel._checkpoint import create_checkpoint

from rejoin.langgraph._merge.ancestry import Ancestry, Graph
from rejoin.langgraph._merge.pending import Pending, adopt_writes
from rejoin.langgraph._merge.updates import Channel, same
from rejoin.langgraph._saver import RejoinSaver
from rejoin.langgraph._threads.layout import new_alias


def state_channels(graph: Graph) -> list[str]:
    """Excludes the channels that only schedule nodes."""
    return [
        name
        for name, channel in graph.channels.items()
        if isinstance(channel, BaseChannel)
        and not isinstance(channel, EphemeralValue)
        and not (isinstance(channel, Topic) and not channel.accumulate)
        and (name not in graph.trigger_to_nodes or name in graph.stream_channels_list)
    ]


def write_state(
    saver: RejoinSaver,
    ancestry: Ancestry,
    parents: list[str],
    state: dict[str, Channel],
    head: Pending,
    *,
    keep_tasks: bool,
) -> str:
    """Writes a copy of `head` with this state, and returns its id. The newest parent comes first.

    With `keep_tasks`, the copy has the same tasks, task results and interrupts as `head`.
    """
    thread, namespace, saved = ancestry.thread, ancestry.namespace, ancestry.load(head.id)
    if keep_tasks:  # task ids depend on the checkpoint's origin and step
        step, at = saved.metadata.get("step", -1), new_alias(head.id)
        saver._run(adopt_writes(saver._writer, thread, namespace, at))
    else:
        step, at = max(ancestry.records[at].metadata.get("step", -1) for at in parents) + 1, None
    checkpoint = create_checkpoint(saved.checkpoint, None, step, id=at)
    values = checkpoint["channel_values"]
    written = {
        name for at in parents for name in ancestry.records[at].checkpoint["channel_versions"]
    }
    changed: dict[str, Any] = {}
    for name, channel in state.items():
        if name not in written or not channel.is_available():
            continue
        if isinstance(channel, DeltaChannel):  # its history follows one parent only
            changed[name] = _DeltaSnapshot(channel.get())
        elif not same(channel.checkpoint(), values.get(name, ...)):
            changed[name] = channel.checkpoint()
    cleared = values.keys() - state.keys() if head.nodes and not keep_tasks else set()  # triggers
    cleared |= {name for name in values.keys() & state.keys() if not state[name].is_available()}
    checkpoint["channel_values"] = {k: v for k, v in values.items() if k not in cleared} | changed
    version = saver.get_next_version(max(checkpoint["channel_versions"].values(), default=None))
    versions: dict[str, Any] = dict.fromkeys((*changed, *sorted(cleared)), version)
    checkpoint["channel_versions"].update(versions)
    metadata = {"source": "update", "step": step, "parents": saved.metadata.get("parents", {})}
    if len(parents) > 1:
        metadata["merged"] = parents
    saver._run(saver._writer.put(thread, namespace, parents, checkpoint, metadata, versions))
    return checkpoint["id"]
