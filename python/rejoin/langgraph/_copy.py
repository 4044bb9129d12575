"""Moving over from another saver."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace
from itertools import groupby
from typing import Any

from langgraph.checkpoint.base import BaseCheckpointSaver, CheckpointTuple

from rejoin import Steps
from rejoin.langgraph._requests import remove
from rejoin.langgraph._saver import RejoinSaver
from rejoin.langgraph._threads.layout import Paths, key_of, place_of
from rejoin.langgraph._threads.writing import Writer


def copy_threads(
    source: BaseCheckpointSaver[Any], target: RejoinSaver, thread_ids: Iterable[str]
) -> int:
    """Copies all checkpoints and writes of these threads, and says how many checkpoints were new.

    It may be repeated, and then adds what the source has got since.
    """
    writer = replace(target._writer, wait=False)
    return sum(
        target._run(
            _copy(writer, str(thread), source.list({"configurable": {"thread_id": thread}}))
        )
        for thread in thread_ids
    )


def _copy(writer: Writer, thread: str, checkpoints: Iterable[CheckpointTuple]) -> Steps[int]:
    requests, paths = writer.reader.requests, Paths(thread)
    ordered = _parents_first(checkpoints)
    names, ends = yield from requests.read({"path": paths.checkpoints, "as": "names"}, paths.ends)
    there = set(names or ())
    for key, saved in ordered.items():
        if key not in there or key in (ends or ()):
            by_task = groupby(saved.pending_writes or (), key=lambda write: write[0])
            # A saver tells the order of tasks, and not the paths by which it has sorted them.
            for position, (task, writes) in enumerate(by_task):
                written = [write[1:] for write in writes]
                yield from writer.put_writes(thread, key, written, task, f"{position:06}")
        if key not in there:
            parents = [str(place_of(saved.parent_config)[2])] if saved.parent_config else []
            namespace = place_of(saved.config)[1]
            versions = saved.checkpoint["channel_versions"]
            yield from writer.put(
                thread,
                namespace,
                parents,
                saved.checkpoint,
                saved.metadata,
                versions,
                needs_parent=False,
            )
    # The source does not know which branches were left on purpose. They all stay history.
    newest = {place_of(saved.config)[1]: key for key, saved in ordered.items()}
    (ends,) = yield from requests.read(paths.ends)
    left = ordered.keys() & set(ends or ()) - set(newest.values())
    yield from requests.apply([remove(paths.end(key)) for key in sorted(left)])
    return len(ordered.keys() - there)


def _parents_first(checkpoints: Iterable[CheckpointTuple]) -> dict[str, CheckpointTuple]:
    """By key. In the order of their ids, but for those whose writers' clocks were behind."""
    by_key = {key_of(place_of(c.config)[1], c.checkpoint["id"]): c for c in checkpoints}
    ordered: dict[str, CheckpointTuple] = {}
    waiting: dict[str, list[str]] = {}
    for key, saved in sorted(by_key.items()):
        _, namespace, parent_id = place_of(saved.parent_config or saved.config)
        parent = key_of(namespace, str(parent_id))
        if parent != key and parent in by_key and parent not in ordered:
            waiting.setdefault(parent, []).append(key)
            continue
        ready = [key]
        for each in ready:
            ordered[each] = by_key[each]
            ready += waiting.pop(each, ())
    return ordered
