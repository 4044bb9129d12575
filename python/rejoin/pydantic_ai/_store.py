"""Pydantic AI's `ConversationStore`, on the layout in `_saves.py`."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from copy import copy
from dataclasses import replace
from datetime import timedelta
from typing import Any

from pydantic_ai import AgentRunResult, Conversation
from pydantic_ai.conversation_store import (
    ConversationConflict,
    ConversationDetails,
    ConversationEntry,
    ConversationRecord,
    ConversationStore,
)
from pydantic_ai.exceptions import UserError
from pydantic_ai.messages import ModelMessage

import rejoin
from rejoin._adapters import checked_space, checked_ttl
from rejoin.pydantic_ai._approvals import is_unguarded
from rejoin.pydantic_ai._records import additions, change, entries_of, head_of, record_of, split_id
from rejoin.pydantic_ai._storage import Storage, Stored


class RejoinConversationStore(ConversationStore):
    """A `ConversationStore` that is replicated between regions, and merges concurrent runs.

    With `ttl`, a conversation expires that many seconds after its last change. With
    `require_approve_once`, `save` refuses a new request for approval unless it comes from a run in
    this process that has the `ApproveOnce` capability.
    """

    def __init__(
        self,
        space: rejoin.AnySpace,
        *,
        ttl: float | timedelta | None = None,
        require_approve_once: bool = True,
    ) -> None:
        self._storage = Storage(checked_space(space), checked_ttl(ttl))
        self._require_approve_once = require_approve_once
        self._snapshot: Stored | None = None  # see `_at`
        self._saved: list[ModelMessage] = []
        self._written: list[ConversationEntry] = []

    async def load(
        self, conversation_id: str, *, limit: int | None = None, scope: str | None = None
    ) -> Conversation | None:
        """Return the merged conversation, or None if this node does not have it."""
        view = self._at(await self._storage.read(conversation_id))
        try:
            return await ConversationStore.load(view, conversation_id, limit=limit, scope=scope)
        except rejoin.NotFound:  # deleted meanwhile, or raised again
            return await super().load(conversation_id, limit=limit, scope=scope)

    async def save(
        self, conversation: Conversation | AgentRunResult[Any], *, scope: str | None = None
    ) -> list[ConversationEntry]:
        """Store the changes since the conversation's revision, and keep those of other runs.

        Raises `ConversationConflict` if this node lacks that revision, as after a deletion, or if
        the conversation belongs to another scope.
        """
        saved = (
            conversation.conversation if isinstance(conversation, AgentRunResult) else conversation
        )
        stored = await self._storage.read(saved.conversation_id)
        if (base := stored.history.at(saved.revision)) is None:
            raise ConversationConflict(saved.conversation_id)
        if self._require_approve_once and is_unguarded(saved, base):
            raise UserError(
                "This conversation waits for an approval, which two requests could both act on. "
                "Pass `capabilities=[ApproveOnce(store)]` to the agent."
            )
        view = self._at(replace(stored, base=base))
        view._saved = list(saved.messages)
        await ConversationStore.save(view, conversation, scope=scope)
        return view._written

    async def erase_conversation(self, conversation_id: str) -> None:
        """Destroy a conversation and its history, attachments and search entries everywhere.

        Forks are separate copies. Turns that another region saves concurrently remain.
        """
        await self._storage.erase(await self._storage.read(conversation_id))

    async def erase_scope(self, scope: str) -> list[str]:
        """Erase every conversation of a scope, such as a user, and return the IDs.

        That includes deleted and expired conversations that are still in this node's history.
        """
        if not isinstance(scope, str):
            raise rejoin.WrongType(f"expected a string, got a {type(scope).__name__}", "scope")
        return await self._storage.erase_scope(scope)

    # The base class builds all other methods on the following ones.

    async def read_record(self, conversation_id: str) -> ConversationRecord | None:
        return record_of(await self._stored(conversation_id))

    async def read_records(
        self, *, scope: str | None = None, limit: int | None = None
    ) -> Sequence[ConversationRecord]:
        found = await self._storage.latest(scope, limit)
        return [record for record in map(record_of, found) if record]

    async def read_history(
        self, head_id: str | None, *, limit: int | None = None
    ) -> list[ConversationEntry]:
        if head_id is None:
            return []
        item_id, conversation_id = split_id(head_id)
        path = (await self._stored(conversation_id)).base.path_to(item_id)
        start = 0 if limit is None else max(len(path) - limit, 0)
        messages = await self._storage.messages(conversation_id, path[start:])
        entries = entries_of(conversation_id, path, messages)
        return [*entries[:-1], *(replace(tip, id=head_id) for tip in entries[-1:])]

    async def read_entry(self, entry_id: str) -> ConversationEntry:
        return (await self.read_history(entry_id, limit=1))[0]

    async def write_record(
        self,
        record: ConversationRecord,
        *,
        new_entries: Sequence[ConversationEntry] = (),
        expected_revision: str | None,
    ) -> None:
        stored = await self._expect(record.conversation_id, expected_revision)
        after = new_entries[0].parent_id if new_entries else record.head_id
        messages = [entry.message for entry in new_entries]
        if after and split_id(after)[1] != record.conversation_id:  # a fork gets its own copy
            try:
                messages[:0] = [entry.message for entry in await self.read_history(after)]
            except LookupError as error:
                raise ConversationConflict(record.conversation_id) from error
            after = None
        elif self._saved and after != (head := head_of(stored)):
            before = [entry.message for entry in await self.read_history(head)]
            if added := additions(before, self._saved):
                after, messages = head, added
        owner = stored.base.scope if stored.base.saves else record.scope
        while True:
            is_stale = stored.history.saves and stored.history.scope != owner
            if is_stale or (expected_revision and not stored.history.saves):
                raise ConversationConflict(record.conversation_id)
            save, texts, path = change(stored, record, after, messages)
            try:
                await self._storage.append(stored, save, texts, merge=bool(self._snapshot))
                break
            except rejoin.Conflict as error:
                if not self._snapshot:
                    raise ConversationConflict(record.conversation_id) from error
                stored = replace(await self._storage.read(stored.id), base=stored.base)
        if self._snapshot:
            self._written = entries_of(record.conversation_id, path, messages)

    async def write_details(
        self,
        conversation_id: str,
        details: ConversationDetails,
        *,
        expected_revision: str,
        expected: ConversationDetails | None = None,
    ) -> ConversationRecord:
        stored = await self._expect(conversation_id, expected_revision)
        record = record_of(stored)
        if record and all(getattr(record, name) == v for name, v in (expected or {}).items()):
            with suppress(rejoin.Conflict):
                is_default = expected == {"title": None}
                await self._storage.write_details(stored, details, is_default=is_default)
                return replace(record, **details)
        raise ConversationConflict(conversation_id)

    async def delete_record(self, conversation_id: str, *, expected_revision: str) -> None:
        """Remove the conversation and its messages. Concurrent turns of other regions remain."""
        stored = await self._expect(conversation_id, expected_revision)
        try:
            await self._storage.delete(stored)
        except rejoin.Conflict as error:
            raise ConversationConflict(conversation_id) from error

    def _at(self, snapshot: Stored) -> RejoinConversationStore:
        """A store in which the conversation stays as it is, whatever other writers do."""
        view = copy(self)
        view._snapshot = snapshot
        return view

    async def _stored(self, conversation_id: str) -> Stored:
        return self._snapshot or await self._storage.read(conversation_id)

    async def _expect(self, conversation_id: str, revision: str | None) -> Stored:
        stored = await self._stored(conversation_id)
        if (stored.base.revision or None) != revision:
            raise ConversationConflict(conversation_id)
        return stored
