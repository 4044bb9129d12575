"""Checking that a model API would accept a conversation's tool calls and results."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import Any, NamedTuple

from rejoin.errors import WrongType


class _Item(NamedTuple):
    calls: list[str]
    results: list[str]
    is_turn: bool  # every earlier call must have its result before this item
    id: str | None = None


def check_messages(messages: Iterable[object], *, allow_pending: bool = False) -> None:
    """Assert that each tool call has exactly one result before the conversation continues.

    Accepts LangChain and Pydantic AI messages, OpenAI Agents SDK items, and the message dicts of
    the OpenAI and Anthropic APIs. A result without a call and a repeated LangChain message id fail
    too. With `allow_pending`, the last calls may be unanswered, as they are at an interrupt.
    """
    __tracebackhide__ = True
    if problems := list(_problems(map(_parse, messages), allow_pending)):
        raise AssertionError("\n  ".join(["the message history is invalid:", *problems]))


def _problems(items: Iterable[_Item], allow_pending: bool) -> Iterator[str]:
    pending: dict[str, int] = {}
    closed: dict[str, str] = {}
    ids: dict[str, int] = {}
    for index, item in enumerate(items):
        if item.id and ids.setdefault(item.id, index) != index:
            yield f"message {index} has the same id as message {ids[item.id]}: {item.id!r}"
        for call in item.results:
            if pending.pop(call, None) is None:
                reason = closed.get(call, "a result without a call")
                yield f"message {index} is {reason}: {call!r}"
            closed[call] = "a second result for its call"
        if item.is_turn:
            for call, at in pending.items():
                yield f"call {call!r} of message {at} has no result before message {index}"
                closed[call] = "a result that is separated from its call"
            pending.clear()
        for call in item.calls:
            if call in pending:
                yield f"message {index} repeats the unanswered call {call!r}"
            pending[call] = index
    if not allow_pending:
        for call, at in pending.items():
            yield f"call {call!r} of message {at} has no result; allow_pending=True accepts that"


def _parse(message: Any) -> _Item:
    if isinstance(message, Mapping) and "role" in message:
        return _chat_item(message, None)
    if isinstance(message, Mapping) and "type" in message and "message" not in message:
        if message["type"] in ("human", "ai", "system", "tool"):  # a serialized LangChain message
            fields = message.get("data", message)
            return _chat_item(fields, fields.get("id"))
        return _responses_item(dict(message))
    if hasattr(message, "additional_kwargs"):  # LangChain's BaseMessage
        return _chat_item(vars(message), message.id)
    if getattr(message, "kind", None) in ("request", "response"):
        return _pydantic_ai_item(message)
    raise WrongType(
        "expected a list of LangChain or Pydantic AI messages, Agents SDK items or dicts with a "
        f"role; it contains {message!r:.80}"
    )


def _chat_item(message: Mapping[str, Any], identity: str | None) -> _Item:
    if result := message.get("tool_call_id"):
        return _Item([], [result], False, identity)
    content = message.get("content")
    parts = content if isinstance(content, list) else []
    blocks = [part for part in parts if isinstance(part, Mapping)]
    requests = [*(message.get("tool_calls") or ()), *(message.get("invalid_tool_calls") or ())]
    requests = requests or [block for block in blocks if block.get("type") == "tool_use"]
    results = [block["tool_use_id"] for block in blocks if block.get("type") == "tool_result"]
    # In the Responses API, one model response may have text between its calls and their outputs.
    is_output = message.get("type") == "message" and message.get("role") == "assistant"
    calls = [request["id"] for request in requests if request.get("id")]
    return _Item(calls, results, bool(calls) or not is_output, identity)


def _pydantic_ai_item(message: Any) -> _Item:
    calls, results = (
        [part.tool_call_id for part in message.parts if part.part_kind == kind]
        for kind in ("tool-call", "tool-return")
    )
    is_prompt = any(part.part_kind == "user-prompt" for part in message.parts)
    return _Item(calls, results, is_prompt or message.kind == "response")


def _responses_item(item: dict[str, Any]) -> _Item:
    from rejoin.openai_agents._entries import call_answered, call_made  # imports the SDK

    call, result = call_made(item), call_answered(item)
    return _Item([call] if call else [], [result] if result else [], False)
