"""Lets only one run answer a request for approval."""

from __future__ import annotations

from collections import deque
from contextlib import suppress
from datetime import datetime, timezone
from typing import TYPE_CHECKING, Any, Literal

import anyio
from pydantic_ai import (
    AgentRunResult,
    CallToolsNode,
    Conversation,
    DeferredToolRequests,
    ModelRequestNode,
    RunContext,
    ToolApproved,
    ToolDenied,
    UserPromptNode,
)
from pydantic_ai.capabilities import AbstractCapability, WrapRunHandler
from pydantic_ai.conversation_store import ConversationConflict
from pydantic_ai.messages import ModelRequest, ModelResponse, ToolReturnPart

import rejoin
from rejoin._adapters import new_id
from rejoin.pydantic_ai._merge import History
from rejoin.pydantic_ai._saves import Save, key_of, outline
from rejoin.pydantic_ai._storage import Stored

if TYPE_CHECKING:
    from rejoin.pydantic_ai._store import RejoinConversationStore

_RETRY_SECONDS = 0.1
_REASONS = {
    "answered": "has already been answered or cancelled. Load the conversation again",
    "not_stored": "is not stored on this node. Save a paused conversation before you answer it",
    "unreachable": "cannot be answered while the owner of the space is unreachable. Retry later",
}

_guarded_runs: deque[str | None] = deque(maxlen=20_000)


class ApprovalRefused(ConversationConflict):
    """A run may not answer a request for approval. It has run no tool and called no model."""

    def __init__(
        self, conversation_id: str, reason: Literal["answered", "not_stored", "unreachable"]
    ) -> None:
        message = f"The request for approval in {conversation_id!r} {_REASONS[reason]}."
        super().__init__(conversation_id, message=message)
        self.reason = reason
        self.retryable = reason != "answered"


class ApproveOnce(AbstractCapability[Any]):
    """An agent capability that lets each stored request for approval be answered once.

    Any other run that approves or denies the same calls, on any node, raises `ApprovalRefused`.
    So does a run that has tried for `timeout` seconds to reach the owner of the space.
    """

    def __init__(self, store: RejoinConversationStore, *, timeout: float = 5) -> None:
        super().__init__()
        self._store = store
        self._timeout = timeout
        self._storage = store._storage
        self._claim: tuple[Stored, Save] | None = None
        self._has_started = False

    @classmethod
    def get_serialization_name(cls) -> None:
        return None

    async def for_run(self, ctx: RunContext[Any]) -> ApproveOnce:
        return ApproveOnce(self._store, timeout=self._timeout)

    async def after_node_run(self, ctx: RunContext[Any], *, node: Any, result: Any) -> Any:
        # A streamed `CallToolsNode` runs its tools before its own hooks, so the claim precedes it.
        if isinstance(node, UserPromptNode) and isinstance(result, CallToolsNode):
            await self._take(ctx, result)
        elif isinstance(node, CallToolsNode) and isinstance(result, ModelRequestNode):
            await self._keep_results(node.model_response, result.request)
        return result

    async def before_tool_execute(self, ctx: RunContext[Any], *, args: Any, **_: Any) -> Any:
        self._has_started = True
        return args

    async def wrap_run(
        self, ctx: RunContext[Any], *, handler: WrapRunHandler
    ) -> AgentRunResult[Any]:
        result = None
        _guarded_runs.append(ctx.run_id)  # a streamed run can be saved before it ends
        try:
            return (result := await handler())
        finally:
            _guarded_runs.append(ctx.run_id)
            with anyio.CancelScope(shield=True):
                await self._release(result)

    async def _take(self, ctx: RunContext[Any], node: CallToolsNode[Any, Any]) -> None:
        """Claim the approvals that the response waits for. A handler may answer them later."""
        given = node.tool_call_results or {}
        answers = {c for c, r in given.items() if isinstance(r, (ToolApproved, ToolDenied))}
        key, conversation_id = key_of(node.model_response), ctx.conversation_id or ""
        deadline = anyio.current_time() + self._timeout
        while True:
            stored = await self._storage.read(conversation_id)
            history = stored.history
            if not answers and not any(asked == key for asked, _ in history.approvals):
                return
            if key not in history.pauses:
                raise ApprovalRefused(conversation_id, "not_stored")
            pause = history.open_pause(key)
            calls = answers.union(pause.approvals if pause else ())
            is_taken = any((key, call) in history.claimed for call in calls)
            if not pause or is_taken or not calls <= {*history.unanswered(key).values()}:
                raise ApprovalRefused(conversation_id, "answered")
            to_end = history.displaced if history.waiting == key else ()
            claim = Save(
                id=new_id(),
                parents=tuple(save.id for save in history.saves if key in save.pauses),
                time=datetime.now(timezone.utc),
                origin=stored.origin,
                scope=history.scope,
                to_end=tuple(entry.id for entry in to_end),
                run=ctx.run_id,
                claims=tuple((key, call) for call in sorted(calls)),
            )
            self._claim = stored, claim  # also if the outcome of the write is unknown
            try:
                return await self._storage.append(stored, claim)
            except rejoin.Conflict:
                self._claim = None
            except rejoin.Busy as error:
                self._claim = None
                if anyio.current_time() >= deadline:
                    raise ApprovalRefused(conversation_id, "unreachable") from error
                await anyio.sleep(_RETRY_SECONDS)

    async def _keep_results(self, response: ModelResponse, request: ModelRequest) -> None:
        """Store the results at once, because the run may fail before it is saved."""
        if not (self._claim and self._has_started and (key := key_of(response)) == self._key):
            return
        asked = [entry for entry in self._claim[0].history.visible if entry.key == key]
        parts = [part for part in request.parts if isinstance(part, ToolReturnPart)]
        ((entry, text),) = outline(asked, [ModelRequest(parts)])
        ids = (entry.id,)
        await self._follow({entry.id: text}, after=asked[-1].id, new=(entry,), line=ids, shows=ids)

    async def _release(self, result: AgentRunResult[Any] | None) -> None:
        """Reopen the approvals that had no effect, or that the run has asked for again."""
        if not self._claim:
            return
        claims = self._claim[1].claims
        if not result:
            reopened = () if self._has_started else claims
        elif isinstance(result.output, DeferredToolRequests):
            again = {(key_of(result.response), c.tool_call_id) for c in result.output.approvals}
            reopened = tuple(call for call in claims if call in again)
        else:
            return
        if reopened:
            await self._follow({}, releases=reopened)

    @property
    def _key(self) -> str | None:
        return self._claim[1].claims[0][0] if self._claim and self._claim[1].claims else None

    async def _follow(self, texts: dict[str, str], **fields: object) -> None:
        """If this write fails, the calls keep an unknown outcome, and the run goes on."""
        assert self._claim
        stored, claim = self._claim
        fields |= {"id": new_id(), "parents": (claim.id,), "claims": (), "to_end": ()}
        with suppress(rejoin.Error):
            await self._storage.append(stored, claim.model_copy(update=fields), texts, merge=True)


def is_unguarded(conversation: Conversation, base: History) -> bool:
    """Whether a run without `ApproveOnce` has added a request for approval."""
    requests = conversation.deferred_tool_requests
    responses = (m for m in reversed(conversation.messages) if isinstance(m, ModelResponse))
    if not (requests and requests.approvals and (last := next(responses, None))):
        return False
    return key_of(last) not in base.pauses and last.run_id not in _guarded_runs
