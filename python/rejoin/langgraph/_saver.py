"""LangGraph's interface for checkpoints."""

from __future__ import annotations

import asyncio
import builtins
import logging
import os
from collections.abc import AsyncIterator, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from contextvars import ContextVar
from datetime import timedelta
from secrets import token_hex
from typing import Any, cast

from langchain_core.runnables import RunnableConfig
from langgraph.checkpoint.base import (
    BaseCheckpointSaver,
    ChannelVersions,
    Checkpoint,
    CheckpointMetadata,
    CheckpointTuple,
    DeltaChannelHistory,
    get_serializable_checkpoint_metadata,
)
from langgraph.checkpoint.serde.base import SerializerProtocol
from langgraph.checkpoint.serde.jsonplus import JsonPlusSerializer
from langgraph.checkpoint.serde.types import ERROR, RESUME

import rejoin
from rejoin import Steps
from rejoin._adapters import checked_space, checked_ttl
from rejoin._data.ref import duration_ms
from rejoin.langgraph._gate import Gate
from rejoin.langgraph._merge.report import unmerged
from rejoin.langgraph._requests import Requests
from rejoin.langgraph._store.erasing import checked_prefixes
from rejoin.langgraph._store.store import RejoinStore
from rejoin.langgraph._threads import erasing, paused, run_state, summaries, upkeep
from rejoin.langgraph._threads.cache import Cache
from rejoin.langgraph._threads.catalog import Catalog
from rejoin.langgraph._threads.labels import Labels, unsetting
from rejoin.langgraph._threads.layout import (
    Paths,
    config_of,
    key_of,
    newest_first,
    parts_of,
    place_of,
    root_checkpoint,
)
from rejoin.langgraph._threads.listing import Listing
from rejoin.langgraph._threads.reading import Reader
from rejoin.langgraph._threads.rights import Right
from rejoin.langgraph._threads.scopes import ByThread
from rejoin.langgraph._threads.summaries import ThreadPage
from rejoin.langgraph._threads.travel import Travel, leaving
from rejoin.langgraph._threads.values import Codec
from rejoin.langgraph._threads.writing import Writer

_log = logging.getLogger("rejoin.langgraph")

# Time travel leaves a branch on purpose; a run that another has overtaken does not. `put` is told
# the same in both cases, but only the traveller has asked for an old checkpoint by its id, and
# LangGraph calls `put` in a copy of the context in which it did. Runs use their `RunState` instead.
_travel: ContextVar[tuple[object, Travel] | None] = ContextVar("travel", default=None)  # by place
_REPLAYING = "__pregel_replay_state"  # in the config of a subgraph whose parent has travelled


class _Branched(Exception):
    """A run without `auto_merge` is about to continue one of several branches."""


class RejoinSaver(BaseCheckpointSaver[str]):
    """Stores LangGraph threads in a space. Safe to share between threads and event loops.

    A write is as durable as the space's `wait` specifies: by default, on the local disk. Concurrent
    runs of one thread leave it with several `ends`, which `merge` joins. With `ttl`, in seconds or
    as a timedelta, a thread expires that long after its last write.

    `indexed_metadata` names the metadata keys that are also stored as plain text, for listings. The
    default is all of them, or none with a custom `serde`, which may encrypt.
    """

    def __init__(
        self,
        space: rejoin.AnySpace,
        *,
        serde: SerializerProtocol | None = None,
        ttl: float | timedelta | None = None,
        indexed_metadata: Iterable[str] | None = None,
    ) -> None:
        super().__init__(serde=serde)
        self._ttl_ms = duration_ms(checked_ttl(ttl))
        is_plain = type(self.serde) is JsonPlusSerializer
        self._labels = Labels(() if indexed_metadata is None and not is_plain else indexed_metadata)
        # `auto_merge` sets these two in the copy that it makes for each run.
        self._creates_rights = False
        self._gate: Gate | None = None
        self._requests = Requests(space)
        self._transport = checked_space(space)._mode.pool
        by_thread = ByThread(self._transport)
        self._run = by_thread.run
        self._arun = by_thread.arun
        self._name = token_hex(4)
        self._cache = Cache()

    @property
    def _reader(self) -> Reader:  # LangGraph copies savers, and gives the copies other serializers
        return Reader(self._requests, Codec(self.serde), self._cache)

    @property
    def _writer(self) -> Writer:
        name = f"{self._name}{os.getpid():x}"
        return Writer(self._reader, name, self._labels, self._ttl_ms, self._creates_rights)

    @property
    def _catalog(self) -> Catalog:
        return Catalog(self._reader, self._labels)

    def get_tuple(self, config: RunnableConfig) -> CheckpointTuple | None:
        """The checkpoint that the config names, or else the newest end of its thread.

        For a run, it first merges the branches, or raises `UnmergedBranches`.
        """
        while True:
            with suppress(_Branched):
                return self._run(self._get(config))
            self._merge(config)

    async def aget_tuple(self, config: RunnableConfig) -> CheckpointTuple | None:
        while True:
            with suppress(_Branched):
                return await self._arun(self._get(config))
            await asyncio.to_thread(self._merge, config)

    def put(
        self,
        config: RunnableConfig,
        checkpoint: Checkpoint,
        metadata: CheckpointMetadata,
        new_versions: ChannelVersions,
    ) -> RunnableConfig:
        if self._gate:
            self._gate.open()
        return self._run(self._put(config, checkpoint, metadata, new_versions))

    async def aput(
        self,
        config: RunnableConfig,
        checkpoint: Checkpoint,
        metadata: CheckpointMetadata,
        new_versions: ChannelVersions,
    ) -> RunnableConfig:
        if self._gate:
            await self._gate.aopen()
        return await self._arun(self._put(config, checkpoint, metadata, new_versions))

    def put_writes(
        self,
        config: RunnableConfig,
        writes: Sequence[tuple[str, Any]],
        task_id: str,
        task_path: str = "",
    ) -> None:
        self._run(self._put_writes(config, writes, task_id, task_path))

    async def aput_writes(
        self,
        config: RunnableConfig,
        writes: Sequence[tuple[str, Any]],
        task_id: str,
        task_path: str = "",
    ) -> None:
        await self._arun(self._put_writes(config, writes, task_id, task_path))

    def get_delta_channel_history(
        self, *, config: RunnableConfig, channels: Sequence[str]
    ) -> Mapping[str, DeltaChannelHistory]:
        return self._run(self._reader.delta_history(*place_of(config), channels))

    async def aget_delta_channel_history(
        self, *, config: RunnableConfig, channels: Sequence[str]
    ) -> Mapping[str, DeltaChannelHistory]:
        return await self._arun(self._reader.delta_history(*place_of(config), channels))

    def ends(self, config: RunnableConfig) -> builtins.list[RunnableConfig]:
        """The last checkpoint of each branch of the thread, the newest first."""
        return self._run(self._ends(config))

    async def aends(self, config: RunnableConfig) -> builtins.list[RunnableConfig]:
        return await self._arun(self._ends(config))

    def take_over(self, config: RunnableConfig) -> None:
        """Gives this node a new right to resume the thread, overriding `resume_once`.

        Use it when the holder is lost. If another node has resumed the thread, or does so before it
        receives this write, it is resumed twice.
        """
        self._run(self._take_over(config))

    async def atake_over(self, config: RunnableConfig) -> None:
        await self._arun(self._take_over(config))

    def create_rights(self) -> builtins.list[str]:
        """Creates the right to resume each paused thread that never had one, and returns their ids.

        It is safe to repeat on any node. It raises `Timeout` while a member is unreachable.
        """
        return self._transport.run(paused.create_rights(self._reader))

    async def acreate_rights(self) -> builtins.list[str]:
        return await self._transport.arun(paused.create_rights(self._reader))

    def threads(self) -> builtins.list[str]:
        """The ids of all threads, sorted."""
        return self._run(upkeep.thread_ids(self._reader))

    async def athreads(self) -> builtins.list[str]:
        return await self._arun(upkeep.thread_ids(self._reader))

    def list_threads(
        self, filter: Mapping[str, Any] | None = None, *, limit: int = 20, cursor: str | None = None
    ) -> ThreadPage:
        """A page of the threads with this metadata, the most recently written first."""
        return self._transport.run(summaries.list_threads(self._catalog, filter, limit, cursor))

    async def alist_threads(
        self, filter: Mapping[str, Any] | None = None, *, limit: int = 20, cursor: str | None = None
    ) -> ThreadPage:
        steps = summaries.list_threads(self._catalog, filter, limit, cursor)
        return await self._transport.arun(steps)

    def reindex(self) -> None:
        """Updates the listings after writes by release 0.2.0, or a change of `indexed_metadata`."""
        self._run(self._catalog.repair_all())

    async def areindex(self) -> None:
        await self._arun(self._catalog.repair_all())

    def copy_thread(self, source_thread_id: str, target_thread_id: str) -> None:
        self._run(upkeep.copy_thread(self._writer, str(source_thread_id), str(target_thread_id)))

    async def acopy_thread(self, source_thread_id: str, target_thread_id: str) -> None:
        await self._arun(
            upkeep.copy_thread(self._writer, str(source_thread_id), str(target_thread_id))
        )

    def delete_thread(self, thread_id: str) -> None:
        """A run of the thread that is still active stores nothing more."""
        self._run(upkeep.delete_thread(self._reader, str(thread_id)))

    async def adelete_thread(self, thread_id: str) -> None:
        await self._arun(upkeep.delete_thread(self._reader, str(thread_id)))

    def erase_thread(self, thread_id: str) -> None:
        """Deletes the thread, and makes all members destroy its history and attachments."""
        self._run(erasing.erase_thread(self._reader, str(thread_id)))

    async def aerase_thread(self, thread_id: str) -> None:
        await self._arun(erasing.erase_thread(self._reader, str(thread_id)))

    def erase_user(
        self,
        user_id: str | int,
        *,
        key: str = "user_id",
        store: RejoinStore | None = None,
        namespaces: Iterable[tuple[str, ...]] = (),
    ) -> builtins.list[str]:
        """Erases the threads whose metadata `key` is `user_id`, and these namespaces of the store.

        Returns the ids of the threads.
        """
        erasing.check_owner(key, user_id)
        for prefix in checked_prefixes(store, namespaces):
            cast(RejoinStore, store).erase(prefix)
        threads = self._transport.run(erasing.threads_of(self._reader, key, user_id))
        for thread in threads:
            self.erase_thread(thread)
        return threads

    async def aerase_user(
        self,
        user_id: str | int,
        *,
        key: str = "user_id",
        store: RejoinStore | None = None,
        namespaces: Iterable[tuple[str, ...]] = (),
    ) -> builtins.list[str]:
        erasing.check_owner(key, user_id)
        for prefix in checked_prefixes(store, namespaces):
            await cast(RejoinStore, store).aerase(prefix)
        threads = await self._transport.arun(erasing.threads_of(self._reader, key, user_id))
        for thread in threads:
            await self.aerase_thread(thread)
        return threads

    def delete_for_runs(self, run_ids: Sequence[str]) -> None:
        """Looks through the checkpoints of all threads."""
        self._run(upkeep.delete_for_runs(self._reader, run_ids))

    async def adelete_for_runs(self, run_ids: Sequence[str]) -> None:
        await self._arun(upkeep.delete_for_runs(self._reader, run_ids))

    def prune(self, thread_ids: Sequence[str], *, strategy: str = "keep_latest") -> None:
        """`keep_latest` spares unmerged branches, and raises `Timeout` while a peer is away."""
        self._run(upkeep.prune(self._reader, thread_ids, strategy))

    async def aprune(self, thread_ids: Sequence[str], *, strategy: str = "keep_latest") -> None:
        await self._arun(upkeep.prune(self._reader, thread_ids, strategy))

    def list(
        self,
        config: RunnableConfig | None,
        *,
        filter: dict[str, Any] | None = None,
        before: RunnableConfig | None = None,
        limit: int | None = None,
    ) -> Iterator[CheckpointTuple]:
        """The newest first, and each before its parent whatever the clocks said."""
        listing = Listing(self._catalog, config, filter, before, limit)
        run = self._transport.run if listing.spans_threads else self._run
        while page := run(listing.page()):
            yield from page

    async def alist(
        self,
        config: RunnableConfig | None,
        *,
        filter: dict[str, Any] | None = None,
        before: RunnableConfig | None = None,
        limit: int | None = None,
    ) -> AsyncIterator[CheckpointTuple]:
        listing = Listing(self._catalog, config, filter, before, limit)
        run = self._transport.arun if listing.spans_threads else self._arun
        while page := await run(listing.page()):
            for found in page:
                yield found

    def get_next_version(self, current: str | int | float | None, channel: None = None) -> str:
        """Unique across branches. It sorts behind the longer ones of a copied thread as well."""
        return f"{int(str(current or 0).partition('.')[0]) + 1:010}.{token_hex(6)}"

    def _get(self, config: RunnableConfig) -> Steps[CheckpointTuple | None]:
        thread, namespace, checkpoint_id = place_of(config)
        reader = self._reader
        run = None if namespace else run_state.attach(config, thread)
        pinned = run.pinned if run else None
        if pinned == "" and not checkpoint_id:  # the thread was empty when the run began
            return None
        found = yield from reader.find(thread, namespace, checkpoint_id or pinned)
        if not found:
            return None
        record, entries, ends, known = found
        if run and checkpoint_id:
            run.needs_merge = False
        caller = run_state.run_of(config, thread)
        is_unmerged = len(ends) > 1 and caller and caller.needs_merge and not checkpoint_id
        if is_unmerged and len((yield from self._ends(config))) > 1:
            raise unmerged(thread, "they are in a subgraph") if namespace else _Branched
        if run and not run.last:
            run.note(known, record.id)
        travel = Travel(record.rank, ends) if checkpoint_id and record.key not in ends else None
        here = self._name, (thread, namespace, record.id)
        if run := run_state.run_of(config, thread):
            # A run loads its root checkpoint once, and that of a subgraph for each attempt.
            if namespace or record.key not in run.loaded:
                run.loaded[record.key] = [[entry.writer, entry.task] for entry in entries]
                run.travels[record.key] = travel
        elif travel:
            _travel.set((here, travel))
        elif (noted := _travel.get()) and noted[0] == here:  # an earlier read wrote nothing
            _travel.set(None)
        if len(ends) > 1 and not checkpoint_id and not namespace and not known.was_warned_of:
            _log.warning(
                "thread %r has %d branches, and only the newest is visible; join them with"
                " rejoin.langgraph.auto_merge or merge",
                thread,
                len(ends),
            )
        if not checkpoint_id and not namespace:
            known.was_warned_of = len(ends) > 1
        return reader.tuple_of(thread, record, entries, known.values)

    def _merge(self, config: RunnableConfig) -> None:
        from rejoin.langgraph._merge.branches import merge_without_graph  # it imports this module

        thread = place_of(config)[0]
        merge_without_graph(self, thread).log(thread)

    def _put(
        self,
        config: RunnableConfig,
        checkpoint: Checkpoint,
        metadata: CheckpointMetadata,
        new_versions: ChannelVersions,
    ) -> Steps[RunnableConfig]:
        thread, namespace, parent = place = place_of(config)
        if gate := self._gate:
            gate.enter()
            gate.has_checkpoint |= not namespace
        if run := run_state.run_of(config, thread):
            travel = run.travels.get(key_of(namespace, parent or ""))
        else:
            noted = _travel.get()
            travel = noted[1] if noted and noted[0] == (self._name, place) else None
        left: builtins.list[str] = []
        abandoned = left
        if namespace and config["configurable"].get(_REPLAYING):
            left = abandoned = (yield from self._end_keys(thread, namespace))[:1]
        elif travel:
            left, abandoned = travel.ends, (yield from travel.abandoned(self._reader, thread))
        stored = get_serializable_checkpoint_metadata(config, metadata)
        checkpoint = checkpoint if namespace else unsetting(checkpoint, config, stored)
        write = self._writer.put(
            thread,
            namespace,
            [parent] if parent and parent != checkpoint["id"] else [],
            leaving(checkpoint, left, parent),
            stored,
            new_versions,
            abandoned,
            needs_parent=False,
            run=run,
        )
        yield from gate.after_held(write) if gate else write
        return config_of(config["configurable"]["thread_id"], namespace, checkpoint["id"])

    def _put_writes(
        self, config: RunnableConfig, writes: Sequence[tuple[str, Any]], task: str, task_path: str
    ) -> Steps[None]:
        thread, namespace, checkpoint_id = place_of(config)
        if not checkpoint_id:
            raise rejoin.InvalidArgument("put_writes requires a config with a checkpoint_id")
        if self._gate and any(channel == ERROR for channel, _ in writes):
            # A repeat gets the recorded answer. With this one too, it would answer two interrupts.
            writes = [write for write in writes if write[0] != RESUME]
        key = key_of(namespace, checkpoint_id)
        run = run_state.run_of(config, thread)
        write = self._writer.put_writes(thread, key, writes, task, task_path, run)
        return self._gate.after_held(write) if self._gate else write

    def _end_keys(self, thread: str, namespace: str) -> Steps[builtins.list[str]]:
        query = {"path": Paths(thread).ends, "prefix": key_of(namespace)}
        return newest_first(*(yield from self._requests.read(query)))

    def _ends(self, config: RunnableConfig) -> Steps[builtins.list[RunnableConfig]]:
        thread, namespace, _ = place_of(config)
        ends: builtins.list[RunnableConfig] = []
        for list_keys in self._end_keys, self._reader.repaired_ends:
            keys = yield from list_keys(thread, namespace)
            ends = []
            for key in keys:
                if (yield from self._reader.find(thread, *parts_of(key))):
                    ends.append(config_of(thread, *parts_of(key)))
            if len(ends) == len(keys):
                break
        return ends

    def _take_over(self, config: RunnableConfig) -> Steps[None]:
        thread = place_of(config)[0]
        found = yield from self._reader.find(thread, "", root_checkpoint(config))
        if not found:
            raise rejoin.NotFound("cannot take over: no such thread or checkpoint", thread)
        renewal = Right(self._requests, thread, found.record.id).renewal()
        yield from self._requests.apply_durably(renewal + self._writer.expiry(found.known))
