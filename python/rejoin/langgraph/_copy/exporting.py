"""The current state of threads as JSON."""

from __future__ import annotations

from base64 import b64encode
from collections import deque
from collections.abc import Iterable, Iterator
from contextlib import suppress
from typing import Any

import orjson
from langgraph.channels.delta import DeltaChannel
from langgraph.checkpoint.base import DeltaChannelHistory
from langgraph.checkpoint.serde.types import INTERRUPT, _DeltaSnapshot
from langgraph.graph.message import add_messages

from rejoin import Steps
from rejoin.langgraph._merge.pending import open_interrupts
from rejoin.langgraph._merge.updates import listed
from rejoin.langgraph._requests import Json
from rejoin.langgraph._saver import RejoinSaver
from rejoin.langgraph._threads.labels import Labels
from rejoin.langgraph._threads.layout import Paths, newest_first, parts_of
from rejoin.langgraph._threads.reading import Reader, actual_ends
from rejoin.langgraph._threads.upkeep import finished_calls

_SCHEDULING = ("__", "branch:", "join:", "start:")  # LangGraph's own channels


def export_threads(saver: RejoinSaver, thread_ids: Iterable[str] | None = None) -> Iterator[bytes]:
    """One line of JSON for each of these threads, or for all."""
    for thread in saver.threads() if thread_ids is None else thread_ids:
        if exported := saver._run(_thread(saver._reader, str(thread))):
            yield orjson.dumps(_plain(exported), default=str, option=orjson.OPT_APPEND_NEWLINE)


def _thread(reader: Reader, thread: str) -> Steps[Json | None]:
    paths = Paths(thread)
    cells, ranks, summary = yield from reader.requests.read(
        paths.checkpoints, paths.ends, paths.summary
    )
    records = {key: reader.record(cell) for key, cell in (cells or {}).items()}
    ends = actual_ends(records, ranks or {})
    finished = finished_calls(records, ends)
    counters = (each.metadata.get("counters_since_delta_snapshot") for each in records.values())
    deltas = {channel for channels in counters for channel in channels or ()}
    branches: list[Json] = []
    subgraphs: list[Json] = []
    for namespace, at in map(parts_of, newest_first(ends)):
        if namespace not in finished and (
            state := (yield from _state(reader, thread, namespace, at, deltas))
        ):
            if namespace:
                subgraphs.append({"namespace": namespace, **state})
            else:
                branches.append(state)
    if not branches:
        return None
    roots = (record for record in records.values() if not record.namespace)
    return {
        "thread_id": thread,
        "metadata": Labels(None).summary(thread, roots, summary)["metadata"],
        **branches[0],
        "other_branches": branches[1:],
        "subgraphs": subgraphs,
    }


def _state(
    reader: Reader, thread: str, namespace: str, at: str, deltas: set[str]
) -> Steps[Json | None]:
    if not (saved := (yield from reader.load(thread, namespace, at))):
        return None
    values = {
        name: value.value if isinstance(value, _DeltaSnapshot) else value
        for name, value in saved.checkpoint["channel_values"].items()
        if not name.startswith(_SCHEDULING)
    }
    if missing := sorted(deltas & saved.checkpoint["channel_versions"].keys() - values.keys()):
        histories = yield from reader.delta_history(thread, namespace, at, missing)
        values |= {name: _replayed(name, history) for name, history in histories.items()}
    writes = saved.pending_writes or []
    waiting = open_interrupts(writes)
    raised = (
        each for _, channel, value in writes if channel == INTERRUPT for each in listed(value)
    )
    return {
        "checkpoint_id": at,
        "updated_at": saved.checkpoint["ts"],
        "values": values,
        "interrupts": [
            {"id": each.id, "value": each.value} for each in raised if each.id in waiting
        ],
    }


def _replayed(name: str, history: DeltaChannelHistory) -> Any:
    """The reducer of a DeltaChannel is unknown, but that of messages is standard."""
    seed = history.get("seed")
    if name == "messages":
        channel: DeltaChannel[Any] = DeltaChannel(_add_messages).from_checkpoint(seed)
        with suppress(ValueError, NotImplementedError):  # they are not messages
            channel.replay_writes(history["writes"])
            return channel.get()
    return {
        "snapshot": seed.value if isinstance(seed, _DeltaSnapshot) else seed,
        "updates": [value for _, _, value in history["writes"]],
    }


def _add_messages(messages: Any, updates: Iterable[Any]) -> Any:
    for update in updates:
        messages = add_messages(messages, update)
    return messages


def _plain(value: Any) -> Any:
    if hasattr(value, "model_dump"):
        return _plain(value.model_dump())
    if isinstance(value, dict):
        return {str(key): _plain(each) for key, each in value.items()}
    if isinstance(value, (list, set, frozenset, deque, tuple)):
        return [_plain(each) for each in value]
    if isinstance(value, (bytes, bytearray)):
        return {"$bytes": b64encode(value).decode()}
    return value.tolist() if hasattr(value, "tolist") else value
