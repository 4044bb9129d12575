"""The stored layout of transcripts.

```
/claude/<project>/<session>/main              a transcript
                           /sub/<subpath>     a transcript
<transcript>/batches        list           JSON text: the `entries` of one append, its `node` and
                                           `clock`, and `after` how many batches it was written
            /clock/<node>   max_register   increases with each batch of that node
            /mtime          max_register   of the main transcript
            /summary        register       JSON text: the SDK's summary, and what it covers
```

The batches of one `node` must never be concurrent. An HTTP client can fail over to any node, so it
writes under its own id instead of a node's name.
"""

from __future__ import annotations

import asyncio
import json
import time
from contextlib import suppress
from datetime import timedelta
from typing import Any
from weakref import WeakValueDictionary

import rejoin
from rejoin._adapters import checked_space, checked_ttl, needs
from rejoin._data.values import record
from rejoin._link.modes import M
from rejoin.claude_agent._transcript import entries_of

with needs("claude-agent-sdk"):
    from claude_agent_sdk import (
        SessionKey,
        SessionListSubkeysKey,
        SessionStore,
        SessionStoreEntry,
        SessionStoreListEntry,
        SessionSummaryEntry,
        fold_session_summary,
    )


class RejoinSessionStore(SessionStore):
    """A `SessionStore` that is replicated between regions.

    With `ttl`, a session and its subagents expire that many seconds after the last append.
    """

    def __init__(self, space: rejoin.AnySpace, *, ttl: float | timedelta | None = None) -> None:
        self._space = checked_space(space)
        self._ttl = checked_ttl(ttl)
        self._appending: WeakValueDictionary[object, asyncio.Lock] = WeakValueDictionary()

    async def append(self, key: SessionKey, entries: list[SessionStoreEntry]) -> None:
        if not entries:
            return
        entries = json.loads(record(entries, "entries"))
        if not all(isinstance(entry, dict) for entry in entries):
            raise rejoin.WrongType("expected a list of dicts", "entries")
        # The lock keeps the order of this loop's calls; the condition guards against all others.
        queue = asyncio.get_running_loop(), _transcript(self._space, key).path
        async with self._appending.setdefault(queue, asyncio.Lock()):
            while True:
                with suppress(rejoin.Conflict):
                    return await self._append(key, entries)

    async def load(self, key: SessionKey) -> list[SessionStoreEntry] | None:
        return entries_of(await _transcript(self._space, key).list("batches").value()) or None

    async def list_sessions(self, project_key: str) -> list[SessionStoreListEntry]:
        (times,) = await self._of_each_session(project_key, {"path": "/main/mtime"})
        return [{"session_id": session, "mtime": mtime} for session, mtime in times.items()]

    async def list_session_summaries(self, project_key: str) -> list[SessionSummaryEntry]:
        times, *heads = await self._of_each_session(
            project_key, {"path": "/main/mtime"}, *_head("/main")
        )
        summaries = []
        for session, mtime in times.items():
            key: SessionKey = {"project_key": project_key, "session_id": session}
            summary = await self._summary(key, *(part.get(session) for part in heads))
            summary["mtime"] = mtime
            summaries.append(summary)
        return summaries

    async def delete(self, key: SessionKey) -> None:
        place = _session if key.get("subpath") is None else _transcript
        await place(self._space, key).delete()

    async def erase_session(self, key: SessionListSubkeysKey) -> None:
        """Make all members destroy a session, with its history, attachments and search entries.

        That includes its subagents. Entries that another region appends concurrently remain.
        """
        await _session(self._space, key).erase()

    async def erase_project(self, project_key: str) -> None:
        """Erase all sessions of a project, including the history of deleted and expired ones."""
        await self._space["claude"][project_key].erase()

    async def list_subkeys(self, key: SessionListSubkeysKey) -> list[str]:
        return await _session(self._space, key)["sub"].keys()

    async def _append(self, key: SessionKey, entries: list[SessionStoreEntry]) -> None:
        seen, size, stored = await self._read(_head(_transcript(self._space, key).path))
        node = self._space._mode.pool.client_id or self._space.node.name
        clock = dict(seen or {})
        # A count would start again after a deletion, and look older than concurrent batches.
        clock[node] = max(clock.get(node, 0) + 1, time.time_ns() // 1000)
        async with self._space.transaction() as t:
            transcript = _transcript(t, key)
            transcript["clock"].expect(seen or rejoin.MISSING)
            transcript["clock"].register(node, wins="max").put(clock[node])
            batch = {"node": node, "clock": clock, "after": size or 0, "entries": entries}
            transcript.list("batches").append(record(batch, "batch"))
            if key.get("subpath") is None:
                before = await self._summary(key, seen, size, stored)
                data = fold_session_summary(before, key, entries)["data"]
                covers = [clock, (size or 0) + 1]
                transcript["summary"] = record({"covers": covers, "data": data}, "summary")
                transcript.register("mtime", wins="max").put(time.time_ns() // 1_000_000)
            if self._ttl:
                _session(t, key).expire(self._ttl)

    async def _summary(
        self, key: SessionKey, clock: object, size: int | None, stored: str | None
    ) -> SessionSummaryEntry:
        """The stored one, unless it was made without what another node did at the same time."""
        if stored and (summary := json.loads(stored))["covers"] == [clock, size]:
            return {"session_id": key["session_id"], "mtime": 0, "data": summary["data"]}
        return fold_session_summary(None, key, await self.load(key) or [])

    async def _of_each_session(self, project: str, *queries: object) -> list[dict[str, Any]]:
        path = self._space["claude"][project].path
        found = await self._read([{"path": path, "each": query} for query in queries])
        return [by_session or {} for by_session in found]

    async def _read(self, queries: list[Any]) -> list[Any]:
        answer = await self._space.call("read", paths=queries)
        return [result and result["value"] for result in answer["results"]]


def _session(root: rejoin.Place[M], key: SessionListSubkeysKey) -> rejoin.Place[M]:
    return root["claude"][key["project_key"]][key["session_id"]]


def _transcript(root: rejoin.Place[M], key: SessionKey) -> rejoin.Place[M]:
    subpath = key.get("subpath")
    return _session(root, key)["main"] if subpath is None else _session(root, key)["sub"][subpath]


def _head(transcript: str) -> list[dict[str, str]]:
    """The queries for a transcript's clock, size and summary."""
    return [
        {"path": f"{transcript}/clock"},
        {"path": f"{transcript}/batches", "as": "size"},
        {"path": f"{transcript}/summary"},
    ]
