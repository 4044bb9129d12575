"""Pairing each tool call with exactly one result, as model APIs require.

Messages are LangChain objects or dicts in OpenAI's format. Some models reuse call ids, so a call
is identified by its id together with the message that makes it.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence
from itertools import takewhile
from typing import Any, NamedTuple

from langchain_core.messages import BaseMessage, ToolMessage

import rejoin
from rejoin._adapters import CANCELLED, UNKNOWN_OUTCOME
from rejoin.langgraph._merge.ancestry import Ancestry
from rejoin.langgraph._merge.updates import listed

_PLACEHOLDERS = (
    UNKNOWN_OUTCOME,
    CANCELLED,
    # Threads of 0.3.0 contain this one.
    "No result was recorded for this tool call: the conversation continued before it completed.",
)


class Call(NamedTuple):
    channel: str
    message: object  # the identity of the message that makes the call
    id: str


class Result(NamedTuple):
    message: Any
    at: str  # a checkpoint that has it in its state or its writes


def field(message: Any, name: str) -> Any:
    if isinstance(message, dict):
        return message.get(name)
    # Pydantic's getattr is slow for a missing field.
    return vars(message).get(name) if isinstance(message, BaseMessage) else None


def is_conversation(channel: str, value: Any) -> bool:
    """Excludes other lists of messages, such as a log of tool results."""
    return isinstance(value, list) and (
        channel == "messages"
        or any(field(each, "type") == "human" or field(each, "role") == "user" for each in value)
    )


def is_placeholder(message: Any) -> bool:
    return field(message, "content") in _PLACEHOLDERS


def _requests(message: Any, kind: str = "tool_calls") -> list[Any]:
    return [
        each for each in field(message, kind) or () if isinstance(each, dict) and each.get("id")
    ]


def _annotated(
    channel: str, messages: Sequence[Any]
) -> Iterator[tuple[Any, list[Call], Call | None]]:
    """Yields each message, the calls that it makes, and the nearest call that it answers."""
    latest: dict[str, Call] = {}
    occurrences: Counter[str] = Counter()
    for message in messages:
        calls = []
        if requests := _requests(message) + _requests(message, "invalid_tool_calls"):
            identity = field(message, "id")
            if not identity:
                occurrences[repr(requests)] += 1
                identity = repr(requests), occurrences[repr(requests)]
            calls = list(dict.fromkeys(Call(channel, identity, each["id"]) for each in requests))
            latest.update((call.id, call) for call in calls)
        yield message, calls, latest.get(field(message, "tool_call_id"))


def open_calls(channel: str, messages: Sequence[Any]) -> list[Call]:
    """The unanswered calls of the last message that is not a result."""
    unanswered: list[Call] = []
    for message, calls, answered in _annotated(channel, messages):
        if not field(message, "tool_call_id"):
            valid = {each["id"] for each in _requests(message)}
            unanswered = [call for call in calls if call.id in valid]
        elif answered in unanswered:
            unanswered.remove(answered)
    return unanswered


def open_requests(values: Mapping[str, Any]) -> list[dict[str, Any]]:
    """The unanswered tool calls in a state, as the model made them."""
    found = []
    for channel, value in values.items():
        if is_conversation(channel, value) and (ids := {c.id for c in open_calls(channel, value)}):
            message = next(each for each in reversed(value) if not field(each, "tool_call_id"))
            found += [each for each in _requests(message) if each["id"] in ids]
    return found


def last_results(value: Any) -> Iterator[str]:
    """The ids of the calls that the messages at the end of a list, or a single one, answer."""
    return takewhile(bool, (field(each, "tool_call_id") for each in reversed(listed(value))))


class Results:
    """The distinct results that some checkpoints have for each call."""

    def __init__(
        self, ancestry: Ancestry, states: Collection[str], writes: Collection[str]
    ) -> None:
        """Collects from the state of the checkpoints in `states`, and the writes at all of them."""
        self._found: dict[Call, dict[object, Result]] = defaultdict(dict)
        self._owners: dict[tuple[str, str], Call] = {}
        for at in dict.fromkeys((*writes, *states)):
            try:
                values, written = ancestry.values(at), list(ancestry.written(at))
            except rejoin.NotFound:  # the remains of a thread that was deleted elsewhere
                continue
            for channel, value in values.items():
                if is_conversation(channel, value):
                    self._add(channel, value, 0 if at in states else len(value), at, None)
            for attempt, channel, update in written:
                value = values.get(channel)
                has_results = any(field(each, "tool_call_id") for each in listed(update))
                if has_results and value is not None and is_conversation(channel, value):
                    self._add(channel, value + listed(update), len(value), at, attempt)

    def _add(self, channel: str, messages: list[Any], start: int, at: str, attempt: object) -> None:
        for index, (message, _, call) in enumerate(_annotated(channel, messages)):
            if not call:
                continue
            if identity := field(message, "id"):
                call = self._owners.setdefault((channel, identity), call)
            if index < start or is_placeholder(message):
                continue
            found = self._found[call]
            if not identity:  # equal results differ only in the attempt that wrote them
                identity = repr(message), attempt
                found.pop((identity[0], None), None)
                if not attempt and any(known.message == message for known in found.values()):
                    continue
            found.setdefault(identity, Result(message, at))

    def of(self, call: Call) -> list[Result]:
        return list(self._found.get(call, {}).values())

    def repeated(self) -> list[Call]:
        return [call for call, found in self._found.items() if len(found) > 1]

    def paired(
        self,
        channel: str,
        messages: list[Any],
        paused: Sequence[Any] = (),
        text: str = UNKNOWN_OUTCOME,
    ) -> tuple[list[Any], list[Result]]:
        """Returns the messages with one result directly after each call, and the orphaned results.

        `paused` is the conversation of a branch that goes on. If it ends in unanswered calls, these
        are moved to the end and stay unanswered. Any other call without a result gets `text`.
        """
        pending = open_calls(channel, paused)
        others: list[tuple[Any, list[Call]]] = []
        answers: dict[Call, list[Any]] = {}
        for message, calls, nearest in _annotated(channel, messages):
            if call := self._owners.get((channel, field(message, "id")), nearest):
                answers.setdefault(call, []).append(message)
            else:
                others.append((message, calls))
        order = {call: index for index, call in enumerate(answers)}
        paired: list[Any] = []
        for message, calls in others:
            if pending and pending[0] in calls:
                continue
            paired.append(message)
            for call in sorted(calls, key=lambda call: order.get(call, len(order))):
                shown = sorted(answers.pop(call, []), key=_identity)
                found = sorted((each.message for each in self.of(call)), key=_identity)
                paired += sorted(shown + found, key=_rank)[:1] or _placeholder(message, call, text)
        if pending:
            start = max(i for i, each in enumerate(paused) if not field(each, "tool_call_id"))
            paired += paused[start:]
        resumed = {call.message for call in pending}
        orphans = [
            each for call in answers if call.message not in resumed for each in self.of(call)
        ]
        return paired, orphans


def _rank(result: Any) -> tuple[bool, bool]:
    """Prefers a success to an error, and both to a placeholder."""
    return is_placeholder(result), field(result, "status") == "error"


def _identity(result: Any) -> str:
    """Breaks ties, so that concurrent merges choose the same result."""
    return str(field(result, "id"))


def _placeholder(message: Any, call: Call, text: str) -> list[Any]:
    """The id is deterministic, so concurrent merges produce the same message."""
    request = next((each for each in _requests(message) if each["id"] == call.id), None)
    if not request:
        return []
    if isinstance(message, dict):
        return [{"role": "tool", "tool_call_id": call.id, "content": text}]
    identity = f"{message.id}:{call.id}" if message.id else None
    name = request.get("name")
    return [ToolMessage(text, tool_call_id=call.id, name=name, status="error", id=identity)]
