"""The responses to show for tool calls that concurrent runs have answered, or left unanswered."""

from __future__ import annotations

import json
from collections import defaultdict
from contextlib import suppress
from itertools import permutations
from typing import NamedTuple

from google.adk.events import Event
from google.genai.types import Content, FunctionCall, FunctionResponse, Part

from rejoin._adapters import UNKNOWN_OUTCOME
from rejoin.google_adk._history import History

_CONFIRMATION = "adk_request_confirmation"
_REJECTED = "This tool call is rejected."
_NOT_CONFIRMED = "This tool call requires confirmation, please approve or reject."
_ORIGIN = {"invocation_id", "author", "branch", "isolation_scope", "node_info", "timestamp"}

_Call = tuple[str, str]  # its ID and that of its event, because some models reuse call IDs


class _Answer(NamedTuple):
    event: Event
    response: FunctionResponse

    @property
    def is_placeholder(self) -> bool:
        """Whether the tool only asks for confirmation."""
        asks = self.response.id in self.event.actions.requested_tool_confirmations
        return asks or (self.response.response or {}).get("error") == _NOT_CONFIRMED

    @property
    def rank(self) -> int:
        """A success outranks the error of a tool, and both outrank a call that did not run."""
        if self.response.name == _CONFIRMATION:
            return 2 if _is_approval(self.response) else 0
        error = (self.response.response or {}).get("error")
        return 0 if self.is_placeholder or error == _REJECTED else 1 if error else 2


class Responses:
    """Adjusts the responses in the events that no rewind has annulled."""

    def __init__(self, events: list[Event], history: History) -> None:
        self.winners: list[Event] = []
        """The events whose responses outrank a concurrent one."""
        self._history = history
        self._contested = {event.id for event in history.contested}
        self._changes: dict[str, dict[str | None, FunctionResponse | None]] = defaultdict(dict)
        self._calls: dict[str | None, list[tuple[Event, FunctionCall]]] = defaultdict(list)
        self._answers: dict[_Call, list[_Answer]] = defaultdict(list)
        self._approvals: dict[_Call, list[Event]] = defaultdict(list)
        for event in events:
            self._add(event)
        for call, answers in self._answers.items():
            self._settle(answers, self._approvals[call])
        self._last_of_runs = {event.invocation_id: event.id for event in events}

    def shown_for(self, event: Event) -> list[Event]:
        """The event as it is shown, and the responses that stand in for missing ones."""
        if event.id in self._changes:
            return [_with_responses(event, self._changes[event.id])]
        if not (calls := self._interrupted_calls(event)):
            return [event]
        content = Content(role="user", parts=[Part(function_response=_unknown(c)) for c in calls])
        origin = event.model_dump(include=_ORIGIN)
        return [event, Event(id=f"{event.id}-unknown", content=content, **origin)]

    def _add(self, event: Event) -> None:
        for call in event.get_function_calls():
            self._calls[call.id].append((event, call))
        for response in event.get_function_responses():
            if not response.id:
                continue
            key, request = self._call_seen_by(event, response.id)
            self._answers[key].append(_Answer(event, response))
            if request and event.id in self._contested and _is_approval(response):
                match request.args:
                    case {"originalFunctionCall": {"id": str(approved)}}:
                        self._approvals[self._call_seen_by(event, approved)[0]].append(event)

    def _call_seen_by(self, event: Event, call_id: str) -> tuple[_Call, FunctionCall | None]:
        for other, call in reversed(self._calls[call_id]):
            if self._history.has_seen(event, other):
                return (call_id, other.id), call
        return (call_id, ""), None

    def _settle(self, answers: list[_Answer], approvals: list[Event]) -> None:
        """Decide what to show for the answers to one call."""
        history, call_id = self._history, answers[0].response.id
        placeholders = [answer for answer in answers if answer.is_placeholder]
        results = [answer for answer in answers if not answer.is_placeholder]
        started = [
            approval
            for approval in approvals
            if not any(history.has_seen(asked.event, approval) for asked in placeholders)
        ]
        outcome = None
        if started and not any(answer.rank for answer in answers):
            hidden, outcome = {answer.event.id for answer in results}, _unknown(answers[0].response)
            self.winners += started
        else:
            hidden = set()
            for answer, other in permutations(answers, 2):
                if answer.rank < other.rank and history.are_concurrent(answer.event, other.event):
                    hidden.add(answer.event.id)
                    self.winners.append(other.event)
            shown = [answer for answer in results if answer.event.id not in hidden]
            if shown and shown[-1].event.id in self._contested:
                outcome = shown[-1].response
        # Since 2.18, the ADK keeps a placeholder if another turn separates it from the result. The
        # result also stays where it is, because the ADK would otherwise accept the approval again.
        if outcome:
            for placeholder in placeholders:
                self._changes[placeholder.event.id][call_id] = outcome
        for event_id in hidden:
            self._changes[event_id][call_id] = None

    def _interrupted_calls(self, event: Event) -> list[FunctionCall]:
        """The calls at which a run has stopped, or is still working. The ADK would drop them."""
        is_last = self._last_of_runs.get(event.invocation_id) == event.id
        if not (is_last and event.id in self._contested):
            return []
        return [
            call
            for call in event.get_function_calls()
            if call.id
            and call.id not in (event.long_running_tool_ids or ())
            and (call.id, event.id) not in self._answers
        ]


def has_approval_without_request(suffix: History) -> bool:
    """Only the request for confirmation identifies the call that an approval concerns."""
    requests = {call.id for event in suffix.events for call in event.get_function_calls()}
    responses = (each for event in suffix.contested for each in event.get_function_responses())
    return any(_is_approval(each) and each.id not in requests for each in responses)


def _is_approval(response: FunctionResponse) -> bool:
    if response.name != _CONFIRMATION:
        return False
    result = response.response or {}
    with suppress(KeyError, TypeError, ValueError):  # the ADK's web client sends JSON text
        result = dict(json.loads(result["response"]))
    return bool(result.get("confirmed"))


def _unknown(call: FunctionCall | FunctionResponse) -> FunctionResponse:
    return FunctionResponse(id=call.id, name=call.name, response={"error": UNKNOWN_OUTCOME})


def _with_responses(event: Event, changes: dict[str | None, FunctionResponse | None]) -> Event:
    """`None` removes a response. An event without content stays, for its changes to the state."""
    assert event.content and event.content.parts
    parts = []
    for part in event.content.parts:
        if not (part.function_response and part.function_response.id in changes):
            parts.append(part)
        elif response := changes[part.function_response.id]:
            parts.append(Part(function_response=response))
    content = event.content.model_copy(update={"parts": parts}) if parts else None
    return event.model_copy(update={"content": content})
