"""Writes the `History` of a thread to a saver."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace
from itertools import groupby
from typing import Any, cast

from langgraph.checkpoint.base import (
    WRITES_IDX_MAP,
    BaseCheckpointSaver,
    ChannelVersions,
    Checkpoint,
    CheckpointTuple,
)
from langgraph.checkpoint.serde.types import RESUME

import rejoin
from rejoin import Steps
from rejoin.langgraph._copy.databases import Database, digest, read_ledger, write_ledger
from rejoin.langgraph._copy.history import History, in_order_of_ids
from rejoin.langgraph._requests import remove
from rejoin.langgraph._saver import RejoinSaver
from rejoin.langgraph._threads import paused
from rejoin.langgraph._threads.layout import UNSET_KEYS, Paths, config_of, key_of, parts_of

_VERSION_DIGITS = 32  # in the SQLite and Postgres savers; versions are compared as text


class Deleted(Exception):
    """The target no longer has any of the checkpoints that it received."""


class RejoinTarget:
    def __init__(self, saver: RejoinSaver) -> None:
        self._saver = saver
        self._writer = replace(saver._writer, wait=False, creates_rights=False)
        self._without_right: list[str] = []

    def write(self, thread: str, history: History, *, restore_deleted: bool) -> int:
        return self._saver._transport.scoped(thread).run(
            self._write(thread, history, restore_deleted)
        )

    def finish(self) -> None:
        if self._without_right:
            steps = paused.create_exclusively(self._writer.reader, self._without_right)
            try:
                self._saver._transport.run(steps)
            except rejoin.Error as error:
                advice = "the threads were copied, but the paused ones cannot be resumed yet"
                raise type(error)(f"{advice}: {error.message}", error.where) from error

    def _write(self, thread: str, history: History, restore_deleted: bool) -> Steps[int]:
        writer, paths, name = self._writer, Paths(thread), digest("thread", thread)
        requests = writer.reader.requests
        (entry,) = yield from read_ledger(requests, [name])
        names, former_ends = yield from requests.read(
            {"path": paths.checkpoints, "as": "names"}, {"path": paths.ends, "as": "names"}
        )
        there, received = set(names or ()), set((entry or "").split())
        new = _new_keys(history, there, () if restore_deleted else received)
        for key, parent in history.parents.items():
            is_new = key in new
            if not is_new and key not in (former_ends or ()):
                continue
            saved, (namespace, at) = history.load(key), parts_of(key)
            old = None if is_new else (yield from writer.reader.load(thread, namespace, at))
            for task, task_path, writes in _new_writes(saved, old):
                yield from writer.put_writes(thread, key, writes, task, task_path)
            if is_new:
                yield from writer.put(
                    thread,
                    namespace,
                    [parts_of(parent)[1]] if parent else [],
                    saved.checkpoint,
                    saved.metadata,
                    saved.checkpoint["channel_versions"],
                    needs_parent=False,
                )
        (ends,) = yield from requests.read({"path": paths.ends, "as": "names"})
        left: set[str] = set()
        if not received.issuperset(digests := {digest(key) for key in history.parents}):
            received |= digests
            left = {key for key in ends or () if digest(key) in received} - {
                *history.heads.values()
            }
        passed = left | set(former_ends or ()).difference(ends or ())
        removals = [remove(paths.end(key)) for key in sorted(left)]
        removals += (remove(paths.resume(at)) for ns, at in map(parts_of, sorted(passed)) if not ns)
        if removals:
            yield from requests.apply(removals, wait=False)
        yield from write_ledger(requests, {name: " ".join(sorted(received))})
        if (yield from paused.without_right(writer.reader, [thread])):
            self._without_right.append(thread)
        return len(new)


class DatabaseTarget:
    def __init__(self, saver: BaseCheckpointSaver[Any], source: RejoinSaver) -> None:
        self._saver = saver
        self._source = source
        self._database = Database(saver, "Saver")
        self._database.set_up()

    def write(self, thread: str, history: History, *, restore_deleted: bool) -> int:
        name = digest("thread", thread)
        received = set((self._database.read_ledger([name])[0] or "").split())
        rows = self._database.query(
            "SELECT checkpoint_ns, checkpoint_id FROM checkpoints WHERE thread_id = ?", thread
        )
        there = {key_of(row["checkpoint_ns"], row["checkpoint_id"]) for row in rows}
        original, history = history, in_order_of_ids(history)
        new = _new_keys(history, there, () if restore_deleted else received)
        # The source may have received checkpoints from the target, and pruned them since.
        (sent,) = self._source._run(read_ledger(self._source._requests, [name]))
        received.update(map(digest, history.parents))
        known = received.union(map(digest, original.parents), (sent or "").split())
        latest = dict(map(parts_of, sorted(there)))
        if "" in latest and digest(key_of("", latest[""])) not in known:
            if new:
                raise rejoin.Conflict(
                    "both sides have continued it; copy it into Rejoin and merge it there first"
                )
            return 0
        if any(latest.get(ns, "") > at for ns, at in map(parts_of, history.heads.values())):
            # An earlier copy would hide the head. The ledger must not list what is deleted here.
            self._database.write_ledger({name: ""})
            self._saver.delete_thread(thread)
            new, received, latest = set(history.parents), set(map(digest, history.parents)), {}
        self._put(thread, history, new, {key_of(*each) for each in latest.items()})
        self._database.write_ledger({name: " ".join(sorted(received))})
        return len(new)

    def finish(self) -> None:
        pass

    def _put(self, thread: str, history: History, new: set[str], former_heads: set[str]) -> None:
        stored: set[tuple[str, str, object]] = set()
        for key, parent in history.parents.items():
            if key not in new and key not in former_heads:
                continue
            saved, (namespace, at) = history.load(key), parts_of(key)
            config = config_of(thread, namespace, at)
            old = None if key in new else self._saver.get_tuple(config)
            for task, task_path, writes in _new_writes(saved, old):
                self._saver.put_writes(config, writes, task, task_path)
            if key not in new:
                continue
            checkpoint = _for_database(saved.checkpoint, at)
            versions = {
                channel: version
                for channel, version in checkpoint["channel_versions"].items()
                if channel in checkpoint["channel_values"]
                and (namespace, channel, version) not in stored
            }
            stored.update((namespace, *each) for each in versions.items())
            before = config_of(thread, namespace, parent and parts_of(parent)[1])
            self._saver.put(before, checkpoint, saved.metadata, versions)


def _new_keys(history: History, there: Collection[str], received: Collection[str]) -> set[str]:
    """Excludes the checkpoints that the target has received and pruned."""
    new = {key for key in history.parents if key not in there and digest(key) not in received}
    is_continued = bool(there) and not new
    if received and not is_continued and not any(digest(key) in received for key in there):
        raise Deleted
    return new


def _new_writes(
    saved: CheckpointTuple, old: CheckpointTuple | None
) -> Iterator[tuple[str, str, list[tuple[str, Any]]]]:
    """The task, task path and writes for each call of `put_writes`."""
    there = {(task, channel): value for task, channel, value in (old and old.pending_writes) or ()}
    by_task = groupby(saved.pending_writes or (), key=lambda write: write[0])
    for position, (task, group) in enumerate(by_task):
        writes = [(channel, value) for _, channel, value in group]
        if not any(
            (task, channel) not in there
            or (channel == RESUME and _count(value) > _count(there[task, channel]))
            for channel, value in writes
        ):
            continue
        # A saver numbers the results by their position, and overwrites only the other writes.
        for is_special in True, False:
            if some := [write for write in writes if (write[0] in WRITES_IDX_MAP) == is_special]:
                # A saver returns the order of tasks, and not the paths by which it has sorted them.
                yield task, f"{position:06}", some


def _count(answers: object) -> int:
    return len(answers) if isinstance(answers, Sequence) else 1


def _for_database(checkpoint: Checkpoint, checkpoint_id: str) -> Checkpoint:
    fields = {name: value for name, value in checkpoint.items() if name != UNSET_KEYS}
    fields["id"] = checkpoint_id
    fields["channel_versions"] = _widened(checkpoint["channel_versions"])
    fields["versions_seen"] = {k: _widened(v) for k, v in checkpoint["versions_seen"].items()}
    return cast(Checkpoint, fields)


def _widened(versions: ChannelVersions) -> ChannelVersions:
    def widened(version: str) -> str:
        number, dot, rest = version.partition(".")
        return number.zfill(_VERSION_DIGITS) + dot + rest

    return {name: widened(v) if isinstance(v, str) else v for name, v in versions.items()}
