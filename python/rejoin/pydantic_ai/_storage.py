"""Reads and writes the layout in `_saves.py`."""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from datetime import timedelta
from typing import Any

from pydantic_ai.messages import ModelMessage
from pydantic_core import to_json

import rejoin
from rejoin._adapters import names_ever_used
from rejoin._link.modes import Async, M
from rejoin._space import AsyncSpace, Transaction
from rejoin.pydantic_ai._merge import History, Item
from rejoin.pydantic_ai._saves import Save, messages_of

_CONVERSATIONS_PER_READ = 100


@dataclass
class Stored:
    """A conversation at one moment. It does not exist if its history has no saves."""

    id: str
    history: History
    base: History  # the part of the history that a caller has loaded
    size: int  # of the list of saves
    details: dict[str, str]

    @property
    def origin(self) -> str | None:
        return self.history.saves[0].origin


class Storage:
    """Conditional writes raise `Conflict` if the conversation has changed since it was read."""

    def __init__(self, space: AsyncSpace, ttl: float | timedelta | None) -> None:
        self._space = space
        self._ttl = ttl

    async def read(self, conversation_id: str) -> Stored:
        return (await self._read([conversation_id]))[0]

    async def latest(self, scope: str | None, limit: int | None) -> list[Stored]:
        """The conversations of a scope, or of all scopes, newest first."""
        if scope is None:
            scopes = (await self._space["pydantic_ai"]["scopes"].value({})).values()
        else:
            scopes = [await _index(self._space, scope).value({})]
        times = sorted(
            ((time, name) for each in scopes for name, time in each.items()), reverse=True
        )
        ids = list(dict.fromkeys(name for _, name in times))
        found: list[Stored] = []
        while ids and (count := len(ids) if limit is None else limit - len(found)):
            count = min(count, _CONVERSATIONS_PER_READ)
            batch, ids = await self._read(ids[:count]), ids[count:]
            # The index of a scope may still name a conversation that has moved.
            found += [s for s in batch if s.history.saves and scope in (None, s.history.scope)]
        return found

    async def messages(self, conversation_id: str, items: Sequence[Item]) -> list[ModelMessage]:
        """Raises `NotFound` if the conversation was deleted."""
        messages = _conversation(self._space, conversation_id)["messages"]
        texts = await self._values([messages[item.entry.id].path for item in items])
        if None in texts:
            raise rejoin.NotFound("a message of the conversation is missing", messages.path)
        return messages_of(texts)

    async def append(
        self,
        stored: Stored,
        save: Save,
        texts: Mapping[str, str] | None = None,
        *,
        merge: bool = False,
    ) -> None:
        """With `merge`, the conversation may have changed, as long as it still exists.

        A save with claims follows those of all other nodes, or raises `Busy`.
        """
        async with self._space.transaction(exclusive="required" if save.claims else None) as t:
            conversation = _conversation(t, stored.id)
            if merge and stored.size:
                t._mode.conditions.append({"path": conversation["saves"].path, "exists": True})
            else:
                _expect_unchanged(t, stored)
            conversation.list("saves").append(save.model_dump_json(exclude_defaults=True))
            for entry_id, text in (texts or {}).items():
                conversation["messages"].register(entry_id).put(text)
            if save.is_move:
                _index(t, stored.history.scope)[stored.id].delete()
            listed = _index(t, save.scope).register(stored.id, wins="max")
            listed.put(round(save.time.timestamp() * 1e6))
            if self._ttl:
                conversation.expire(self._ttl)
                listed.expire(self._ttl)

    async def write_details(
        self, stored: Stored, details: Mapping[str, object], *, is_default: bool
    ) -> None:
        """A default title never replaces one that another region has set concurrently."""
        async with self._space.transaction() as t:
            _expect_unchanged(t, stored)
            place = _conversation(t, stored.id)["details"][json.dumps(stored.origin)]
            for name in "title", "default_title":
                place[name].expect(stored.details.get(name, rejoin.MISSING))
            for name, value in details.items():
                if name == "title":
                    place["title" if is_default else "default_title"].delete()
                target = "default_title" if name == "title" and is_default else name
                place.register(target).put(to_json(value).decode())

    async def delete(self, stored: Stored) -> None:
        async with self._space.transaction() as t:
            _expect_unchanged(t, stored)
            _conversation(t, stored.id).delete()
            for scope in {save.scope for save in stored.history.saves}:
                _index(t, scope)[stored.id].delete()

    async def erase(self, stored: Stored) -> None:
        await _conversation(self._space, stored.id).erase()
        for scope in {save.scope for save in stored.history.saves}:
            await _index(self._space, scope)[stored.id].erase()

    async def erase_scope(self, scope: str) -> list[str]:
        index, erased = _index(self._space, scope), []
        for conversation_id in await names_ever_used(self._space, index):
            stored = await self.read(conversation_id)
            if not stored.history.saves or stored.history.scope == scope:
                await _conversation(self._space, conversation_id).erase()
                erased.append(conversation_id)
        await index.erase()
        return erased

    async def _read(self, ids: Sequence[str]) -> list[Stored]:
        places = [_conversation(self._space, each) for each in ids]
        values = await self._values([p[name].path for p in places for name in ("saves", "details")])
        found = []
        for name, texts, details in zip(ids, values[::2], values[1::2], strict=True):
            saves = list({s.id: s for s in map(Save.model_validate_json, texts or ())}.values())
            # If two scopes have created the same ID, neither may read the other's messages.
            origin = min(saves, key=lambda save: (save.time, save.id)).origin if saves else None
            history = History([save for save in saves if save.origin == origin])
            own = (details or {}).get(json.dumps(origin), {})
            found.append(Stored(name, history, history, len(texts or ()), own))
        return found

    async def _values(self, paths: list[str]) -> list[Any]:
        answer = await self._space.call("read", paths=paths)
        return [result and result["value"] for result in answer["results"]]


def _conversation(root: rejoin.Place[M], conversation_id: str) -> rejoin.Place[M]:
    return root["pydantic_ai"]["conversations"][conversation_id]


def _index(root: rejoin.Place[M], scope: str | None) -> rejoin.Place[M]:
    return root["pydantic_ai"]["scopes"][json.dumps(scope)]


def _expect_unchanged(t: Transaction[Async], stored: Stored) -> None:
    path = _conversation(t, stored.id)["saves"].path
    condition = {"as": "size", "equals": stored.size} if stored.size else {"exists": False}
    t._mode.conditions.append({"path": path, **condition})
