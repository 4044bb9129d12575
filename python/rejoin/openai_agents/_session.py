"""The SDK's session protocol, including its optional hooks for windows and compaction."""

from __future__ import annotations

import json
from collections import OrderedDict
from collections.abc import Callable, Sequence
from contextlib import suppress
from datetime import timedelta
from itertools import groupby, takewhile
from typing import Any

import rejoin
from rejoin._adapters import checked_space, checked_ttl, names_ever_used, needs
from rejoin._data.ref import duration_ms
from rejoin._data.values import record
from rejoin._link.wire import Json
from rejoin.openai_agents import _hooks, _tagging
from rejoin.openai_agents._entries import Entry, parse, tagged
from rejoin.openai_agents._merge import conversation

with needs("openai-agents"):
    from agents import TResponseInputItem
    from agents.memory import (
        SessionABC,
        SessionSettings,
        await_session_mutation,
        coerce_session_settings,
        resolve_session_limit,
    )

_REMOVALS_MAX = 1024
_COMPARED_CHARACTERS_MAX = 16_384  # a node with `memory_max` accepts only small requests

# By session, not by object: applications often create a session object for each call.
_removals: OrderedDict[object, _tagging.Removal] = OrderedDict()

_Selection = Callable[[list[Entry]], list[Entry] | None]


class RejoinSession(SessionABC):
    """One conversation, replicated between regions.

    With `ttl`, the session expires that many seconds after items were last added. If the caller is
    cancelled during a write, the write finishes first, as the SDK expects.
    """

    def __init__(
        self,
        session_id: str,
        space: rejoin.AnySpace,
        *,
        ttl: float | timedelta | None = None,
        session_settings: SessionSettings | dict[str, Any] | None = None,
    ) -> None:
        self.session_id = session_id
        self.session_settings = coerce_session_settings(session_settings or {})
        self._space = checked_space(space)
        self._ttl = checked_ttl(ttl)
        self._items = self._space["openai"].list(session_id)
        self._key = self._space._mode.pool.address, self._space.name, session_id
        self._being_compacted: tuple[set[str], bool] | None = None

    async def get_items(self, limit: int | None = None) -> list[TResponseInputItem]:
        """Return the conversation, or its last `limit` items."""
        # The Runner drops a tool output whose call is outside the window, if it knows the window.
        window = _hooks.take_window(self) if _hooks.take_window else None
        limit = resolve_session_limit(limit, self.session_settings)
        if window is not None:
            window.limit = limit
        if (removal := _removals.get(self._key)) and removal.was_added_to:
            _removals.pop(self._key, None)
        return [entry.item for entry in await self._last(limit)]

    _windowed_get_items = get_items

    async def add_items(self, items: list[TResponseInputItem]) -> None:
        """Append items in one commit."""
        if texts := _texts(items):
            await await_session_mutation(self._add(texts))

    async def pop_item(self) -> TResponseInputItem | None:
        """Remove and return the last item, or return None if the session is empty."""
        return await await_session_mutation(self._pop())

    async def clear_session(self) -> None:
        """Remove all items. Items that another region adds concurrently remain."""
        await await_session_mutation(self._clear())

    async def replace_items(self, items: list[TResponseInputItem]) -> None:
        """Replace the conversation with a compacted form of it, in one commit.

        Items that are not already in the conversation count as a summary of the dropped ones. If
        another region concurrently summarises at least the same items, only one summary remains.
        """
        await await_session_mutation(self._replace(lambda shown: shown, _texts(items)))

    async def erase_session(self) -> None:
        """Make all members destroy the session, with its history, attachments and search entries.

        Items that another region adds concurrently remain.
        """
        _removals.pop(self._key, None)
        await await_session_mutation(self._items.erase())

    @staticmethod
    async def erase_user(space: rejoin.AnySpace, *, prefix: str) -> list[str]:
        """Erase every session whose ID begins with `prefix`, such as "ada:", and return the IDs.

        That includes cleared and expired sessions that are still in this node's history.
        """
        if not isinstance(prefix, str) or not prefix or prefix[-1].isalnum():
            raise rejoin.InvalidArgument(
                'must end with a separator, as "user-1:" does, so that it cannot match "user-12"',
                "prefix",
            )
        checked = checked_space(space)
        ids = await names_ever_used(checked, checked["openai"], prefix)
        for session_id in ids:
            await RejoinSession(session_id, space).erase_session()
        return ids

    # The next three methods are called by the SDK's OpenAIResponsesCompactionSession.

    async def _read_compaction_items(self, limit: int | None) -> tuple[Any, ...]:
        """Keeps the SDK from caching the history, which replication changes behind its back."""
        if self._is_customised():
            items = await self.get_items(limit)
        else:
            window = resolve_session_limit(limit, self.session_settings)
            entries = await self._last(window)
            if limit is None:  # a read with a limit only verifies the input of the summary
                self._being_compacted = {e.text for e in entries}, len(entries) == window
            items = [entry.item for entry in entries]
        return items, limit is not None and len(items) < limit, *(_hooks.read_padding or ())

    async def _atomic_replace_items(self, items: list[TResponseInputItem]) -> bool:
        if self._is_customised():
            return False
        basis, self._being_compacted = self._being_compacted, None

        def summarised(shown: list[Entry]) -> list[Entry]:
            """Spares the items that arrived while the model wrote the summary."""
            if not basis:
                return shown
            texts, is_window = basis
            older = [*takewhile(lambda e: e.text not in texts, shown)] if is_window else []
            return older + [entry for entry in shown if entry.text in texts]

        return await self._replace(summarised, _texts(items))

    async def _get_compaction_snapshot(
        self, limit: int, *, prune_prefix: Callable[[TResponseInputItem], bool] | None = None
    ) -> Any:
        if not _hooks.snapshot or self._is_customised():
            return None
        entries = await self._last(limit + 1)
        window = entries[-limit:]

        async def replace_suffix(start: int, items: list[TResponseInputItem]) -> bool:
            expected = [entry.text for entry in window[start:]]

            def suffix(shown: list[Entry]) -> list[Entry] | None:
                older, tail = shown[: -len(expected)], shown[-len(expected) :]
                if [entry.text for entry in tail] != expected:
                    return None
                return [*takewhile(lambda e: prune_prefix and prune_prefix(e.item), older), *tail]

            return bool(expected) and await self._replace(suffix, _texts(items), at_end=True)

        items = [entry.item for entry in window]
        complete = len(entries) <= limit
        return _hooks.snapshot(items=items, complete=complete, replace_suffix=replace_suffix)

    # The SDK calls only the hooks that a session has.
    if _hooks.read_padding is None:
        del _read_compaction_items
    if _hooks.snapshot is None:
        del _get_compaction_snapshot

    def _is_customised(self) -> bool:
        """Whether a subclass transforms items, so that no hook may bypass its methods."""
        names = "get_items", "add_items", "clear_session"
        return any(
            getattr(getattr(self, name), "__func__", None) is not getattr(RejoinSession, name)
            for name in names
        )

    async def _stored(self) -> list[Entry]:
        return parse(await self._items.value())

    async def _last(self, limit: int | None) -> list[Entry]:
        if limit is None:
            return conversation(await self._stored())
        if limit <= 0:
            return []
        tail = parse(await self._items.slice(-limit))
        if len(tail) < limit or all(entry.is_plain for entry in tail):
            return conversation(tail)
        return conversation(await self._stored())[-limit:]

    async def _add(self, texts: list[str]) -> None:
        items = [json.loads(text) for text in texts]
        removal = _removals.pop(self._key, None)
        shown = await self._last(None) if removal or _tagging.answers_earlier_call(items) else []
        if removal:
            tags = _tagging.tags_for_rewrite(items, shown, removal, is_summary=False)
        else:
            tags = _tagging.tags_for_append(items, shown)
        push = self._op("push", values=list(map(tagged, texts, tags)))
        await self._commit([push, *self._renewal()])
        if removal:
            self._remember(removal)

    async def _pop(self) -> TResponseInputItem | None:
        while True:
            path = self._items.path
            queries = [{"path": path, "as": "size"}, {"path": path, "from": -1}]
            size, tail = (await self._space.call("read", paths=queries))["results"]
            if not size or not size["value"]:
                return None
            stored = shown = parse(tail["value"])
            stored[0].index = size["value"] - 1
            if not (stored[0].tag and stored[0].is_plain):
                stored = await self._stored()
                if not (shown := conversation(stored)):
                    return None
            with suppress(rejoin.Conflict):
                await self._commit(self._erasures(stored, shown, shown[-1:]), unchanged=stored)
                self._remember(_tagging.removal_of(shown[-1:], _removals.get(self._key)))
                item: TResponseInputItem = shown[-1].item
                return item

    async def _clear(self) -> None:
        shown = await self._last(None)
        await self._items.delete()
        self._remember(_tagging.removal_of(shown, _removals.get(self._key)))

    async def _replace(self, select: _Selection, texts: list[str], *, at_end: bool = False) -> bool:
        """Replace the selected entries. The new ones precede the others, unless `at_end`."""
        items = [json.loads(text) for text in texts]
        while True:
            stored = await self._stored()
            shown = conversation(stored)
            if (replaced := select(shown)) is None:
                return False
            gone = set(replaced)
            before = [entry for entry in shown if entry not in gone] if at_end else []
            removal = _tagging.removal_of(replaced)
            tags = _tagging.tags_for_rewrite(items, before, removal, is_summary=True)
            operations = self._erasures(stored, shown, replaced)
            if values := list(map(tagged, texts, tags)):
                add = self._op("push") if at_end else self._op("insert", index=0)
                operations += [add | {"values": values}, *self._renewal()]
            with suppress(rejoin.Conflict):
                await self._commit(operations, unchanged=stored)
                _removals.pop(self._key, None)
                return True

    def _erasures(self, stored: list[Entry], shown: list[Entry], gone: list[Entry]) -> list[Json]:
        """Erase `gone`, and the hidden entries that could reappear without it."""
        staying = set(shown) - set(gone)
        ids = {entry.id for entry in staying}
        hidden = set(stored) - set(shown)
        indexes = {entry.index for entry in gone}
        indexes |= {e.index for e in hidden if e.id not in ids or "summary" in e.tag}
        runs = groupby(enumerate(sorted(indexes)), lambda pair: pair[1] - pair[0])
        ranges = [[index for _, index in run] for _, run in runs]
        return [self._op("erase", index=run[0], count=len(run)) for run in reversed(ranges)]

    def _op(self, name: str, **fields: object) -> Json:
        return {"op": name, "path": self._items.path, **fields}

    def _renewal(self) -> list[Json]:
        return [self._op("expire", in_ms=duration_ms(self._ttl))] if self._ttl else []

    async def _commit(self, operations: list[Json], unchanged: list[Entry] | None = None) -> None:
        """Raises `Conflict` if the list no longer ends as `unchanged` does."""
        conditions: list[Json] = []
        if unchanged is not None:
            path = self._items.path
            size = unchanged[-1].index + 1 if unchanged else 0
            conditions.append({"path": path, "as": "size", "equals": size})
            if unchanged and len(last := unchanged[-1].text) <= _COMPARED_CHARACTERS_MAX:
                conditions.append({"path": path, "from": -1, "equals": [last]})
        await self._space.node.run(self._space.apply(operations, **{"if": conditions or None}))

    def _remember(self, removal: _tagging.Removal) -> None:
        _removals.pop(self._key, None)
        if removal.items:
            _removals[self._key] = removal
        if len(_removals) > _REMOVALS_MAX:
            _removals.popitem(last=False)


def _texts(items: Sequence[TResponseInputItem]) -> list[str]:
    return [record(item, f"items[{index}]") for index, item in enumerate(items)]
