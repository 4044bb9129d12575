"""A session store for the Claude Agent SDK."""

from rejoin.claude_agent._store import RejoinSessionStore

__all__ = ["RejoinSessionStore"]
