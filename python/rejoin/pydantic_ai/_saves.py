"""The stored form of conversations.

```
/pydantic_ai/conversations/<id>/saves                   list          JSON text: a `Save`
                               /messages/<entry>        register      JSON text: one message
                               /details/<origin>/<name> register      JSON text: title or metadata
/pydantic_ai/scopes/<scope>/<id>                        max_register  the time of the last save
```

`<origin>` and `<scope>` are scopes as JSON. Saves and messages never change. The saves contain all
that a merge needs, so only the messages that a caller asks for are read.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from datetime import datetime
from typing import Any, NamedTuple

from pydantic import BaseModel, Field
from pydantic_ai.messages import (
    ModelMessage,
    ModelMessagesTypeAdapter,
    ModelRequest,
    ModelResponse,
    ToolReturnPart,
)

from rejoin._adapters import digest, unused_digest

_RANKS = {"success": 3, "failed": 2, "retried": 2, "denied": 1, "skipped": 1}  # others are 0


class Result(NamedTuple):
    part: int
    response: str  # its key
    call: int  # an index, because some models repeat call IDs
    rank: int


class Outline(BaseModel):
    """A message without its content."""

    id: str  # derived from the content, so a message that is saved twice is one entry
    turn: str  # the ID of the entry that began the turn
    run: str | None = None
    parts: int
    key: str | None = None  # of a response
    calls: tuple[str, ...] = ()
    results: tuple[Result, ...] = ()
    summaries: tuple[int, ...] = ()  # the indexes of compaction parts


class Pause(BaseModel):
    approvals: tuple[str, ...]  # call IDs
    requests: str  # `DeferredToolRequests` as JSON


class Save(BaseModel):
    """One change of a conversation."""

    id: str
    parents: tuple[str, ...] = ()  # the latest saves that it has seen
    time: datetime
    origin: str | None = None  # the scope with which the conversation was created
    scope: str | None = None
    is_move: bool = False
    fork: tuple[str | None, str | None] | None = None  # `forked_from` and `forked_at`
    usage: Any = None  # the total, including its ancestors
    added_usage: Any = None

    to_end: tuple[str, ...] = ()  # entries that its writer saw at the end, because they waited
    after: str | None = None  # the entry that `line` follows
    line: tuple[str, ...] = ()
    new: tuple[Outline, ...] = ()
    shows: tuple[str, ...] = ()
    hides: tuple[str, ...] = ()

    pauses: dict[str, Pause | None] = Field(default_factory=dict)  # by response; None ends one
    left: str | None = None  # the former last entry, if the save does not merely append
    left_paused: bool = False
    resumes: str | None = None  # the save that left the branch to which this one returns
    run: str | None = None
    claims: tuple[tuple[str, str], ...] = ()  # a response's key and a call ID
    releases: tuple[tuple[str, str], ...] = ()  # claims of its only parent


def key_of(response: ModelResponse) -> str:
    """Identifies a response even after a run has copied or annotated it."""
    return digest(*_identity(response))


def _identity(response: ModelResponse) -> tuple[object, ...]:
    calls = [call.tool_call_id for call in response.tool_calls]
    return response.timestamp.timestamp(), response.run_id, calls


def text_of(message: ModelMessage) -> str:
    return ModelMessagesTypeAdapter.dump_json([message]).decode()[1:-1]


def messages_of(texts: Iterable[str]) -> list[ModelMessage]:
    return ModelMessagesTypeAdapter.validate_json(f"[{','.join(texts)}]")


def outline(
    before: Sequence[Outline], messages: Iterable[ModelMessage]
) -> list[tuple[Outline, str]]:
    """Return the outline and the text of each message, as a continuation of `before`."""
    line, texts = list(before), []
    taken = {name for entry in line for name in (entry.id, entry.key) if name}
    for message in messages:
        texts.append(text_of(message))
        kinds = [part.part_kind for part in message.parts]
        entry = Outline(
            id=unused_digest(taken, texts[-1]),
            turn="",
            run=message.run_id,
            parts=len(kinds),
            summaries=tuple(index for index, kind in enumerate(kinds) if kind == "compaction"),
        )
        if isinstance(message, ModelResponse):
            entry.key = unused_digest(taken, *_identity(message))
            entry.calls = tuple(call.tool_call_id for call in message.tool_calls)
        else:
            entry.results = tuple(_results(line, message))
        is_same_run = line and entry.run and entry.run == line[-1].run
        is_prompt = "user-prompt" in kinds and not entry.results and not is_same_run
        entry.turn = line[-1].turn if line and not is_prompt else entry.id
        line.append(entry)
    return list(zip(line[len(before) :], texts, strict=True))


def _results(line: Sequence[Outline], request: ModelRequest) -> Iterator[Result]:
    """Match a request's results with the unanswered calls of the last response."""
    answered: set[int] = set()
    for response in reversed(line):
        if response.key:
            break
        answered.update(result.call for result in response.results)
    else:
        return
    unanswered = [None if n in answered else call for n, call in enumerate(response.calls)]
    for index, part in enumerate(request.parts):
        if isinstance(part, ToolReturnPart) and part.tool_call_id in unanswered:
            number = unanswered.index(part.tool_call_id)
            unanswered[number] = None
            yield Result(index, response.key, number, _RANKS.get(part.outcome, 0))
