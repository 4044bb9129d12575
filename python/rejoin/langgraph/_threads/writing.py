"""Writing checkpoints and the results of tasks."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from langgraph.checkpoint.base import WRITES_IDX_MAP, ChannelVersions, Checkpoint
from langgraph.checkpoint.serde.types import RESUME

import rejoin
from rejoin import Steps
from rejoin.langgraph._requests import Json, assign, remove, unless_there, when
from rejoin.langgraph._threads import rights
from rejoin.langgraph._threads.cache import Known, Parent
from rejoin.langgraph._threads.labels import Labels
from rejoin.langgraph._threads.layout import (
    COMMAND_TASK,
    MERGE_TASK,
    Entry,
    Paths,
    Record,
    key_of,
    parts_of,
    rank_after,
)
from rejoin.langgraph._threads.reading import Reader
from rejoin.langgraph._threads.run_state import RunState
from rejoin.langgraph._threads.values import Splitter

_BATCH_BYTES = 1 << 20  # others wait while the node works on a request
_BYTES_BESIDE_VALUE = 200
_NO_PARENT = Parent("", {}, {}, [], [], "", [])


@dataclass
class Writer:
    reader: Reader
    name: str
    labels: Labels
    ttl_ms: int | None = None
    creates_rights: bool = False
    wait: bool = True

    def put(
        self,
        thread: str,
        namespace: str,
        parents: list[str],
        checkpoint: Checkpoint,
        metadata: Mapping[str, Any],
        new_versions: ChannelVersions,
        abandoned: Sequence[str] = (),
        *,
        needs_parent: bool = True,
        run: RunState | None = None,
    ) -> Steps[None]:
        """The checkpoint becomes an end, in place of its parents and the keys in `abandoned`.

        The first of the parents is the newest. With `needs_parent`, nothing is written if it has
        been deleted.
        """
        keys = [key_of(namespace, parent) for parent in parents]
        name = run.name if run else self.name
        loaded = run.loaded if run else {}
        lease = run.lease if run and not namespace else None
        if lease:
            lease.note_results(checkpoint["channel_values"].values())
        while True:
            known = self.reader.cache.get(thread)
            if keys and not (known and keys[0] in known.parents):
                found = yield from self.reader.find(thread, namespace, parents[0])
                if not found and needs_parent:
                    return
                known = found.known if found else None
            known = known or (yield from self.refresh(thread))
            if run and (yield from run.was_deleted(self.reader, known)):
                return
            if (yield from self._restamp(thread, known)):
                continue
            parent = known.parents.get(keys[0], _NO_PARENT) if keys else _NO_PARENT
            seen = loaded.get(keys[0], parent.entries) if keys else []
            splitter = Splitter(self.reader.codec, known.names, known.under_way)
            record = Record(
                namespace,
                rank_after(parent.rank, checkpoint["id"]),
                parents,
                name,
                [entry for entry in seen if entry[0] != name],
                {field: value for field, value in checkpoint.items() if field != "channel_values"},
                dict(metadata),
                _refs(checkpoint, new_versions, parent, splitter.split),
            )
            # `update_state` stores a copy beside its original, so both result from the same writes.
            is_copy = not run and metadata.get("source") == "fork"
            if is_copy and (original := known.original_of(record)):
                record = record._replace(writer=original.writer, saw=original.saw)
            # A run without `auto_merge` creates rights too, so that one with it can continue.
            right = [rights.creation(known.paths, record.id)] if run or self.creates_rights else []
            held = None
            if lease:
                right, held = lease.right_of(record)
            operations = self._operations(known.paths, record, keys, abandoned, right)
            if (yield from self._commit(thread, known, splitter, operations)):
                known.note(record, [])
                for key in keys:
                    loaded.pop(key, None)
                loaded[record.key] = []
                if run and not namespace:
                    run.note(known, record.id)
                if lease:
                    lease.held = held
                return

    def _operations(
        self,
        paths: Paths,
        record: Record,
        parents: list[str],
        abandoned: Sequence[str],
        right: list[Json],
    ) -> list[Json]:
        try:
            cell = self.reader.codec.encode(record)
        except TypeError:
            for name, value in record.metadata.items():  # to name the one
                Splitter(self.reader.codec, {}, {}).split(value, f"metadata[{name!r}]")
            raise
        key = record.key
        place = paths.checkpoint(key)
        ends = [remove(paths.end(former)) for former in (*parents, *abandoned)]
        ends.append(assign(paths.end(key), record.rank))
        if len(parents) > 1:
            mark = Entry(self.name, MERGE_TASK, "", [])
            ends += (self._push(paths, parent, mark) for parent in parents)
        elif right and not record.namespace:
            ends += (remove(paths.resume(parts_of(each)[1])) for each in (*parents, *abandoned))
            ends += right
        if not record.namespace:
            ends += self.labels.summarizing(paths, record)
        return [
            unless_there(place, *ends),
            assign(place, cell),
            self.labels.labelling(paths, record),
        ]

    def put_writes(
        self,
        thread: str,
        key: str,
        writes: Sequence[tuple[str, Any]],
        task: str,
        task_path: str,
        run: RunState | None = None,
    ) -> Steps[None]:
        if run and run.lease:
            run.lease.note_results(value for _, value in writes)
        while True:
            known = self.reader.cache.get(thread) or (yield from self.refresh(thread))
            if run and (yield from run.was_deleted(self.reader, known)):
                return
            if (yield from self._restamp(thread, known)):
                continue
            splitter = Splitter(self.reader.codec, known.names, known.under_way)
            written = [
                (WRITES_IDX_MAP.get(channel, index), channel, splitter.split(value, channel))
                for index, (channel, value) in enumerate(writes)
            ]
            entry = Entry(run.name if run else self.name, task, task_path, written)
            operations = [self._push(known.paths, key, entry)]
            if _is_rerun(entry, known.parents.get(key, _NO_PARENT)):
                operations.append(assign(known.paths.rerun(key), True))
            if (yield from self._commit(thread, known, splitter, operations)):
                return

    def _push(self, paths: Paths, key: str, entry: Entry) -> Json:
        return {"op": "push", "path": paths.entries(key), "value": self.reader.codec.encode(entry)}

    def refresh(self, thread: str) -> Steps[Known]:
        (stamp,) = yield from self.reader.requests.read(Paths(thread).stamp)
        return self.reader.cache.under(thread, stamp)

    def _restamp(self, thread: str, known: Known) -> Steps[bool]:
        """Values that were read without a stamp may be gone: writes one and drops the cache."""
        if known.is_born or not known.values:
            return False
        yield from self.reader.requests.apply([_birth(known), *self.expiry(known)], wait=False)
        self.reader.cache.under(thread, None)
        yield from self.refresh(thread)
        return True

    def expiry(self, known: Known) -> list[Json]:
        """Renews the thread's TTL. Without a TTL, the first write clears any earlier one."""
        parts = known.paths.parts
        if self.ttl_ms:
            return [{"op": "expire", "path": part, "in_ms": self.ttl_ms} for part in parts]
        if known.was_written:
            return []
        never = {"path": known.paths.checkpoints, "as": "expiry", "equals": None}
        return [{**when(never), "else": [{"op": "persist", "path": part} for part in parts]}]

    def _commit(
        self, thread: str, known: Known, splitter: Splitter, operations: list[Json]
    ) -> Steps[bool]:
        """False where what was known holds no more."""
        values = (assign(known.paths.value(name), cell) for name, cell in splitter.cells.items())
        try:
            yield from self.apply(known, values, operations)
        except rejoin.Conflict:
            yield from self.refresh(thread)
            return False
        self.reader.cache.add(known, {name: plain for plain, name in splitter.names.items()})
        for plain in splitter.names:
            known.under_way.pop(plain, None)
        return True

    def apply(self, known: Known, cells: Iterable[Json], last: list[Json]) -> Steps[None]:
        """Writes the cells, in several commits where they are many, and then `last` in one."""
        *early, final = _batches(cells)
        final += last
        for batch in (*early, final):
            conditions = []
            if known.is_born:
                conditions.append({"path": known.paths.stamp, "equals": known.stamp})
            else:
                batch.append(_birth(known))
            batch += self.expiry(known)
            wait = self.wait and batch is final
            yield from self.reader.requests.apply(batch, conditions, wait=wait)
            known.is_born = known.was_written = True


def _birth(known: Known) -> Json:
    born = known.paths.stamp + "/multi_register:born"
    return unless_there(born, assign(born, known.stamp["born"][0]))


def _is_rerun(entry: Entry, checkpoint: Parent) -> bool:
    """Whether a task finishes after an interrupt or error, which another node may also retry."""
    if entry.task == COMMAND_TASK or all(index < 0 for index, _, _ in entry.writes):
        return False
    was_resumed = any(channel == RESUME for _, channel, _ in entry.writes)
    return was_resumed or any(task == entry.task for _, task in checkpoint.entries)


def _refs(
    checkpoint: Checkpoint,
    new_versions: ChannelVersions,
    parent: Parent,
    split: Callable[[Any, str], Any],
) -> dict[str, Any]:
    """The parent's for the channels that have not changed."""
    versions = checkpoint["channel_versions"]
    refs = {
        name: ref
        for name, ref in parent.values.items()
        if name not in new_versions
        and name in versions
        and versions[name] == parent.versions.get(name)
    }
    for name, value in checkpoint["channel_values"].items():
        if name not in refs:
            refs[name] = split(value, name)
    return refs


def _batches(cells: Iterable[Json]) -> Iterator[list[Json]]:
    batch: list[Json] = []
    total = 0
    for operation in cells:
        size = len(operation["value"]["$bytes"]) + _BYTES_BESIDE_VALUE
        if batch and total + size > _BATCH_BYTES:
            yield batch
            batch, total = [], 0
        batch.append(operation)
        total += size
    yield batch
