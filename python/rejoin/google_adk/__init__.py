"""A session service for the Google Agent Development Kit (ADK)."""

from rejoin._adapters import needs

with needs("google-adk"):
    from rejoin.google_adk._service import RejoinSessionService

__all__ = ["RejoinSessionService"]
