"""The checkpoints of one namespace of a thread as a graph, and what happened along its edges."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from copy import copy
from functools import lru_cache
from itertools import groupby
from typing import Any, TypeAlias

from langgraph.channels.delta import DeltaChannel
from langgraph.checkpoint.base import CheckpointTuple
from langgraph.checkpoint.serde.types import _DeltaSnapshot
from langgraph.constants import START
from langgraph.pregel import Pregel
from langgraph.pregel._checkpoint import channels_from_checkpoint, empty_checkpoint

import rejoin
from rejoin.langgraph._merge.foreign import channel_for, is_state
from rejoin.langgraph._merge.updates import Channel, value_of
from rejoin.langgraph._saver import RejoinSaver
from rejoin.langgraph._threads.layout import (
    COMMAND_TASK,
    Entry,
    Paths,
    Record,
    key_of,
    leading_to,
    origin_of,
)
from rejoin.langgraph._threads.reading import Found, Reader

Graph: TypeAlias = Pregel[Any, Any, Any, Any]


class Ancestry:
    """The graph is None for a subgraph that LangGraph cannot discover: it has no `channels`."""

    def __init__(
        self, graph: Graph | None, saver: RejoinSaver, thread: str, namespace: str
    ) -> None:
        self._saver = saver
        self.thread = thread
        self.namespace = namespace
        codec = copy(saver._reader.codec)  # checkpoints share most values, so decode each once
        codec.loads = lru_cache(maxsize=None)(codec.loads)
        self._decoder = Reader(saver._requests, codec, saver._cache)
        query = {"path": Paths(thread).checkpoints, "prefix": key_of(namespace)}
        (cells,) = saver._run(saver._requests.read(query))
        self.records = {each.id: each for each in map(saver._reader.record, (cells or {}).values())}
        self._find = lru_cache(maxsize=None)(self._read)
        self.foreign = self._foreign_channels(graph) if graph else {}
        """The stored state channels that the graph lacks, such as those of a newer version."""
        self._specs = {**graph.channels, **self.foreign} if graph else {}
        self.channels = lru_cache(maxsize=32)(self._channels)

    def up_to(self, ends: Iterable[str], rank: str = "") -> dict[str, None]:
        """The ids of the ends and their ancestors: parents first, a branch in one piece.

        It does not go back from a checkpoint whose rank is `rank` or lower.
        """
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
                if at in self.records and self.records[at].rank > rank:
                    parents = self.records[at].parents  # the one that it continues comes last
                    own = [each for each in parents if origin_of(each) == origin_of(at)]
                    rest += ((parent, False) for parent in own + parents)
        return order

    def descendants(self, ids: Iterable[str], history: Iterable[str]) -> list[str]:
        """Those of `history`, which lists parents first, that descend from one of `ids`."""
        reached, found = set(ids), []
        for at in history:
            if at in self.records and not reached.isdisjoint(self.records[at].parents):
                reached.add(at)
                found.append(at)
        return found

    def tips(self, ids: Iterable[str]) -> list[str]:
        """Those of the checkpoints that are not a parent of any of the others."""
        records = [self.records[at] for at in ids if at in self.records]
        parents = {parent for record in records for parent in record.parents}
        return [record.id for record in records if record.id not in parents]

    def continued(self, ids: Iterable[str]) -> set[str]:
        """The origins from which one of these checkpoints continues, other than by a merge."""
        parents = (self.records[at].parents for at in ids if at in self.records)
        return {origin_of(each[0]) for each in parents if len(each) == 1}

    def values(self, at: str | None) -> dict[str, Any]:
        """The state at a checkpoint. The values are shared: do not modify them."""
        if at is None or self._specs:
            return {name: value_of(channel) for name, channel in self.channels(at).items()}
        values = self.load(at).checkpoint["channel_values"]
        return {k: v.value if isinstance(v, _DeltaSnapshot) else v for k, v in values.items()}

    def written(self, at: str) -> Iterator[tuple[tuple[str, str], str, Any]]:
        """Writer and task, channel and value of each write by every attempt at a checkpoint."""
        _, entries, _, known = self._find(at)
        for entry in entries:
            for _, channel, ref in entry.writes:
                yield (
                    (entry.writer, entry.task),
                    channel,
                    self._decoder.codec.join(ref, known.values),
                )

    def is_single_step(self, step: Record) -> bool:
        """Whether the step is one superstep or `update_state`, and involves no run's input."""
        before = self.records[step.parents[0]].metadata.get("step", -1) if step.parents else -2
        return bool(step.metadata.get("step", -1) <= before + 1 and not self.changes(step, START))

    def starts_run(self, step: Record) -> bool:
        """Whether the step has new input. With `durability="exit"`, a whole run is one step."""
        return step.metadata.get("source") == "input" or self._is_whole_run(step)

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
                ((origin_of(step.parents[0]), task, position, origin), value)
                for position, (name, value) in enumerate(result)
                if name == channel
            )
        return updates

    def load(self, at: str) -> CheckpointTuple:
        record, entries, _, known = self._find(at)
        versions = dict(record.checkpoint["channel_versions"])  # the caller may modify them
        record = record._replace(checkpoint={**record.checkpoint, "channel_versions": versions})
        return self._decoder.tuple_of(self.thread, record, entries, known.values)

    def _foreign_channels(self, graph: Graph) -> dict[str, Channel]:
        holders: dict[str, Record] = {}  # the newest with a value, if there is any
        deltas: set[str] = set()
        for record in sorted(self.records.values(), key=lambda each: each.rank):
            deltas.update(record.metadata.get("counters_since_delta_snapshot", ()))
            holders |= {name: record for name, ref in record.values.items() if ref != ["l"]}
        channels = {}
        for name in sorted((holders.keys() | deltas) - graph.channels.keys()):
            if is_state(name):
                value = None
                with suppress(KeyError, rejoin.NotFound):
                    value = self.load(holders[name].id).checkpoint["channel_values"][name]
                channels[name] = channel_for(value, is_delta=name in deltas)
        return channels

    def _began_anew(self, step: Record, channel: str) -> bool:
        """With `durability="exit"` and a new input, which drops the tasks of the parent."""
        if isinstance(self._specs[channel], DeltaChannel):
            return False  # it consists of what is stored at the parent
        return self._is_whole_run(step)

    def _is_whole_run(self, step: Record) -> bool:
        before = self.records[step.parents[0]].metadata.get("step", -1) if step.parents else -2
        return step.metadata.get("step", -1) > before + 1 and self.changes(step, START)

    def _channels(self, at: str | None) -> Mapping[str, Channel]:
        if at is None:
            return channels_from_checkpoint(self._specs, empty_checkpoint())[0]
        config, checkpoint, *_ = self.load(at)
        return channels_from_checkpoint(self._specs, checkpoint, saver=self._saver, config=config)[
            0
        ]

    def _read(self, at: str) -> Found:
        found = self._saver._run(self._saver._reader.find(self.thread, self.namespace, at))
        if not found:
            raise rejoin.NotFound(f"checkpoint {at} was deleted during the merge", self.thread)
        return found


def _has_several_results(entries: list[Entry], writer: str, task: str) -> bool:
    results = (
        [write for write in entry.writes if write[0] >= 0]
        for entry in entries
        if (entry.writer, entry.task) == (writer, task)
    )
    return len({repr(result) for result in results if result}) > 1
