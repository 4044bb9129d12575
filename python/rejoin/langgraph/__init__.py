"""A LangGraph checkpointer and store on a space (docs/how-to/langgraph.md)."""

from rejoin._adapters import needs

with needs("langgraph", "langgraph-checkpoint", "orjson", "ormsgpack"):
    from rejoin.langgraph._auto_merge import auto_merge
    from rejoin.langgraph._copy import copy_threads
    from rejoin.langgraph._merge.branches import amerge, merge
    from rejoin.langgraph._merge.report import Merged, Repeated, Unjoined
    from rejoin.langgraph._resume import ResumeRefused
    from rejoin.langgraph._saver import RejoinSaver
    from rejoin.langgraph._store.store import RejoinStore
    from rejoin.langgraph._threads.summaries import ThreadPage, ThreadSummary

__all__ = [
    "Merged",
    "RejoinSaver",
    "RejoinStore",
    "Repeated",
    "ResumeRefused",
    "ThreadPage",
    "ThreadSummary",
    "Unjoined",
    "amerge",
    "auto_merge",
    "copy_threads",
    "merge",
]
