"""The checkpoints of one namespace of a thread as a graph, and what happened along its edges."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from functools import lru_cache
from itertools import groupby
from typing import Any, TypeAlias

from langgraph.channels.delta import DeltaChannel
from langgraph.checkpoint.base import CheckpointTuple
from langgraph.constants import START
from langgraph.pregel import Pregel
from langgraph.pregel._checkpoint import channels_from_checkpoint, empty_checkpoint

import rejoin
from rejoin.langgraph._merge.updates import Channel
from rejoin.langgraph._saver import RejoinSaver
from rejoin.langgraph._threads.layout import COMMAND_TASK, Entry, Paths, Record, key_of, leading_to
from rejoin.langgraph._threads.reading import Found

Graph: TypeAlias = Pregel[Any, Any, Any, Any]


class Ancestry:
    def __init__(self, graph: Graph, saver: RejoinSaver, thread: str, namespace: str) -> None:
        self._graph = graph
        self._saver = saver
        self._thread = thread
        self._namespace = namespace
        query = {"path": Paths(thread).checkpoints, "prefix": key_of(namespace)}
        (cells,) = saver._run(saver._requests.read(query))
        self.records = {each.id: each for each in map(saver._reader.record, (cells or {}).values())}
        self.channels = lru_cache(maxsize=8)(self._channels)

    def up_to(self, ends: Iterable[str]) -> dict[str, None]:
        """The ids of the ends and their ancestors: parents first, a branch in one piece."""
        order: dict[str, None] = {}
        seen: set[str] = set()
        rest = [(end, False) for end in ends]
        while rest:
            at, has_parents = rest.pop()
            if has_parents:
                order[at] = None
            elif at not in seen:
                seen.add(at)
                rest.append((at, True))
                if at in self.records:
                    rest += ((parent, False) for parent in self.records[at].parents)
        return order

    def steps(self, ids: Iterable[str]) -> list[Record] | None:
        """Without merges, which add nothing of their own. None where a checkpoint was deleted."""
        steps = []
        for at in ids:
            record = self.records.get(at)
            if not record or not all(parent in self.records for parent in record.parents):
                return None
            if len(record.parents) < 2:
                steps.append(record)
        return steps

    def changes(self, step: Record, channel: str) -> bool:
        before = self.records[step.parents[0]].checkpoint if step.parents else {}
        version = step.checkpoint["channel_versions"].get(channel)
        return bool(version != before.get("channel_versions", {}).get(channel))

    def updates(self, step: Record, channel: str) -> list[tuple[object, Any]]:
        """Those that are stored. Each has the same name in all steps that it went into."""
        if not step.parents:
            return []
        parent = self._find(step.parents[0])
        join = self._saver._reader.codec.join
        updates: list[tuple[object, Any]] = []
        for task, group in groupby(leading_to(step, parent.entries), key=lambda write: write.task):
            writes = [write for write in group if write.position >= 0]
            if not any(write.channel == channel for write in writes):
                continue
            # A task that came to the same result in two places counts once. What two callers have
            # given counts twice, although LangGraph has one id for it.
            result = [(write.channel, join(write.value, parent.known.values)) for write in writes]
            origin: object = result
            if step.metadata.get("source") != "loop" or self._began_anew(step, channel):
                origin = step.id
            elif task == COMMAND_TASK or not writes[0].task_path:
                origin = writes[0].writer
            elif _has_several_results(parent.entries, writes[0].writer, task):
                origin = step.id
            updates += (
                ((step.parents[0], task, position, origin), value)
                for position, (name, value) in enumerate(result)
                if name == channel
            )
        return updates

    def load(self, at: str) -> CheckpointTuple:
        record, entries, _, known = self._find(at)
        return self._saver._reader.tuple_of(self._thread, record, entries, known.values)

    def _began_anew(self, step: Record, channel: str) -> bool:
        """With `durability="exit"` and a new input, which drops the tasks of the parent."""
        if isinstance(self._graph.channels[channel], DeltaChannel):
            return False  # it consists of what is stored at the parent
        before = self.records[step.parents[0]].metadata.get("step", -1)
        return step.metadata.get("step", -1) > before + 1 and self.changes(step, START)

    def _channels(self, at: str | None) -> Mapping[str, Channel]:
        if at is None:
            return channels_from_checkpoint(self._graph.channels, empty_checkpoint())[0]
        config, checkpoint, *_ = self.load(at)
        return channels_from_checkpoint(
            self._graph.channels, checkpoint, saver=self._saver, config=config
        )[0]

    def _find(self, at: str) -> Found:
        found = self._saver._run(self._saver._reader.find(self._thread, self._namespace, at))
        if not found:
            raise rejoin.NotFound(f"checkpoint {at} was deleted during the merge", self._thread)
        return found


def _has_several_results(entries: list[Entry], writer: str, task: str) -> bool:
    results = (
        [write for write in entry.writes if write[0] >= 0]
        for entry in entries
        if (entry.writer, entry.task) == (writer, task)
    )
    return len({repr(result) for result in results if result}) > 1
