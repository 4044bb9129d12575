"""A conversation store for Pydantic AI."""

from rejoin._adapters import needs

with needs("pydantic-ai-slim"):
    from rejoin.pydantic_ai._approvals import ApprovalRefused, ApproveOnce
    from rejoin.pydantic_ai._store import RejoinConversationStore

__all__ = ["ApprovalRefused", "ApproveOnce", "RejoinConversationStore"]
