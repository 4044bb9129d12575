"""Converts between histories and the framework's records and entries."""

from __future__ import annotations

import json
from collections.abc import Collection, Sequence
from dataclasses import replace
from typing import Any

from pydantic import TypeAdapter
from pydantic_ai import DeferredToolRequests, RunUsage
from pydantic_ai.conversation_store import ConversationEntry, ConversationRecord
from pydantic_ai.messages import (
    ModelMessage,
    ModelRequest,
    ModelResponse,
    ToolReturnPart,
    repair_messages,
)

from rejoin.pydantic_ai._merge import History, Item
from rejoin.pydantic_ai._saves import Pause, Save, outline
from rejoin.pydantic_ai._storage import Stored

_USAGE = TypeAdapter(RunUsage)
_REQUESTS = TypeAdapter(DeferredToolRequests)


def split_id(entry_id: str) -> tuple[str, str]:
    """An entry's ID names its conversation too, because the framework reads it by the ID alone."""
    item_id, _, conversation_id = entry_id.partition(":")
    return item_id, conversation_id


def head_of(stored: Stored) -> str | None:
    return f"{stored.base.items[-1].id}:{stored.id}" if stored.base.items else None


def record_of(stored: Stored) -> ConversationRecord | None:
    history = stored.base
    if not history.saves:
        return None
    branches = history.branches
    paused = {tip: _requests(history.before(s)) for tip, s in branches.items() if s.left_paused}
    details = {name: json.loads(text) for name, text in stored.details.items()}
    forked_from, forked_at = next((s.fork for s in history.saves if s.fork), (None, None))
    return ConversationRecord(
        conversation_id=stored.id,
        head_id=head_of(stored),
        usage=_usage(history),
        deferred_tool_requests=_requests(history),
        scope=history.scope,
        forked_from=forked_from,
        forked_at=forked_at,
        title=details.get("title", details.get("default_title")),
        metadata=details.get("metadata"),
        branches=[f"{tip}:{stored.id}" for tip in branches],
        branch_deferred_tool_requests={f"{tip}:{stored.id}": r for tip, r in paused.items() if r},
        revision=history.revision,
        updated_at=max(save.time for save in history.saves),
    )


def entries_of(
    conversation_id: str, path: Sequence[Item], messages: Sequence[ModelMessage]
) -> list[ConversationEntry]:
    """The entries at the end of `path`, given their stored messages."""
    ids = [None, *(f"{item.id}:{conversation_id}" for item in path)]
    return [
        ConversationEntry(id=str(ids[n + 1]), parent_id=ids[n], message=_shown(path[n], message))
        for n, message in enumerate(messages, len(path) - len(messages))
    ]


def change(
    stored: Stored, record: ConversationRecord, after: str | None, messages: Sequence[ModelMessage]
) -> tuple[Save, dict[str, str], list[Item]]:
    """The save that makes `messages` follow the entry `after`, its new texts, and the new path."""
    base = stored.base
    kept = base.path_to(split_id(after)[0]) if after else []
    added = outline([item.entry for item in kept if not item.notes], messages)
    path = kept + [Item(entry) for entry, _ in added]
    ids = [item.id for item in path]
    shared = 0
    while shared < min(len(path), len(base.items)) and path[shared].id == base.items[shared].id:
        shared += 1
    line = [item.id for item in path[shared:] if not item.notes]
    visible = {entry.id for entry in base.visible}
    is_rewrite = shared < len(base.items)
    hidden = visible - set(ids) if is_rewrite else set()

    pauses: dict[str, Pause | None] = {base.waiting: None} if base.waiting else {}
    last = next((item.entry for item in reversed(path) if item.entry.key), None)
    if last and last.key and (requests := record.deferred_tool_requests):
        approvals = tuple(call.tool_call_id for call in requests.approvals)
        pauses[last.key] = Pause(
            approvals=approvals, requests=_REQUESTS.dump_json(requests).decode()
        )
        for item in path[ids.index(last.id) + 1 :]:
            item.entry.turn = last.turn  # a prompt that was queued at the pause
    elif last and last.key and hidden and not any(i.notes and i.entry is last for i in path):
        pauses[last.key] = None  # going back does not ask for the approval again

    runs = {entry.run for entry, _ in added if entry.id not in base.entries} - {None}
    own = [save.id for save in stored.history.saves if save.run in runs]
    tip = split_id(record.head_id or "")[0]
    save = Save(
        id=record.revision,
        parents=tuple(dict.fromkeys((*base.heads, *own))),
        time=record.updated_at,
        origin=stored.origin if stored.history.saves else record.scope,
        scope=record.scope,
        is_move=bool(base.saves) and record.scope != base.scope,
        fork=None if base.saves else (record.forked_from, record.forked_at),
        usage=_stored_usage(record.usage),
        added_usage=_stored_usage(record.usage - _usage(base)),
        to_end=tuple(entry.id for entry in base.displaced),
        after=path[shared - 1].entry.id if shared else None,
        line=tuple(line),
        new=tuple(entry for entry, _ in added if entry.id not in base.entries),
        shows=tuple(each for each in line if each not in visible),
        hides=tuple(sorted(hidden)),
        pauses={key: pause for key, pause in pauses.items() if pause != base.pauses.get(key)},
        left=base.items[-1].id if is_rewrite else None,
        left_paused=bool(is_rewrite and base.waiting),
        resumes=base.branches[tip].id if tip in base.branches else None,
        run=added[-1][0].run if added else None,
    )
    return save, {entry.id: text for entry, text in added if entry.id not in base.entries}, path


def additions(stored: list[ModelMessage], saved: list[ModelMessage]) -> list[ModelMessage]:
    """What `saved` adds to `stored`, if `repair_messages` explains all other differences.

    That function joins adjacent requests, which the framework takes for an edit.
    """
    responses = [index for index, m in enumerate(stored) if isinstance(m, ModelResponse)]
    if not responses or stored[responses[-1]] not in saved:
        return []
    old, new = responses[-1] + 1, saved.index(stored[responses[-1]]) + 1
    if repair_messages(stored[:old]) != repair_messages(saved[:new]):
        return []
    known = [part for request in stored[old:] for part in request.parts]
    added = []
    for message in saved[new:]:
        shared = [index for index, part in enumerate(message.parts) if part in known]
        known = [part for part in known if part not in message.parts]
        if not shared or len(shared) < len(message.parts):
            added.append(_without(message, shared))
    return [] if known else added


def _without(message: Any, indexes: Collection[int]) -> ModelMessage:
    parts = [part for index, part in enumerate(message.parts) if index not in indexes]
    shown: ModelMessage = replace(message, parts=parts) if indexes else message
    return shown


def _shown(item: Item, message: ModelMessage) -> ModelMessage:
    if item.notes and isinstance(message, ModelResponse):
        results = [
            ToolReturnPart(
                call.tool_name,
                text,
                call.tool_call_id,
                tool_kind=call.tool_kind,
                ui_visibility=call.ui_visibility,
                timestamp=message.timestamp,
                outcome="interrupted",
            )
            for number, text in item.notes
            for call in [message.tool_calls[number]]
        ]
        return ModelRequest(results, conversation_id=message.conversation_id)
    return _without(message, item.omitted)


def _requests(history: History) -> DeferredToolRequests | None:
    pause = history.open_pause(history.waiting)
    return _REQUESTS.validate_json(pause.requests) if pause else None


def _stored_usage(usage: RunUsage) -> Any:
    return _USAGE.dump_python(usage, mode="json", exclude_defaults=True)


def _usage(history: History) -> RunUsage:
    """The last total, and what concurrent saves have added."""
    saves = [save for save in history.saves if save.usage is not None]
    concurrent = [save.added_usage for save in saves if not history.has_seen(saves[-1], save)]
    total = _USAGE.validate_python(saves[-1].usage if saves else {})
    return sum(map(_USAGE.validate_python, concurrent), total)
