"""Sessions of the OpenAI Agents SDK.

`/openai/<session id>` is a list, with each item as JSON text. A list keeps together what one
region appended during a cut, so a tool's answer still follows its call.
"""

from __future__ import annotations

import json
from datetime import timedelta
from typing import Any

import rejoin
from rejoin._adapters import checked_space, checked_ttl, needs
from rejoin._data.values import record

with needs("openai-agents"):
    from agents import TResponseInputItem
    from agents.memory import (
        SessionABC,
        SessionSettings,
        await_session_mutation,
        coerce_session_settings,
        resolve_session_limit,
    )

__all__ = ["RejoinSession"]


class RejoinSession(SessionABC):
    """One conversation. With `ttl` it expires so many seconds after items were last added.

    A caller that is cancelled during a write learns so when the write is over, as the SDK expects.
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

    async def get_items(self, limit: int | None = None) -> list[TResponseInputItem]:
        limit = resolve_session_limit(limit, self.session_settings)
        if limit is not None and limit <= 0:
            return []
        return [json.loads(text) for text in await self._items.slice(-(limit or 0))]

    async def add_items(self, items: list[TResponseInputItem]) -> None:
        if texts := [record(item, f"items[{index}]") for index, item in enumerate(items)]:
            await await_session_mutation(self._add(texts))

    async def pop_item(self) -> TResponseInputItem | None:
        try:
            item: TResponseInputItem = json.loads(await await_session_mutation(self._items.pop()))
        except rejoin.OutOfRange:
            return None
        return item

    async def clear_session(self) -> None:
        await await_session_mutation(self._items.delete())

    async def _add(self, texts: list[str]) -> None:
        async with self._space.transaction() as t:
            items = t["openai"].list(self.session_id)
            items.extend(texts)
            if self._ttl:
                items.expire(self._ttl)
