"""A LangGraph checkpointer and store on a space (docs/how-to/langgraph.md)."""

from rejoin._adapters import needs

with needs("langgraph", "langgraph-checkpoint", "orjson", "ormsgpack"):
    from rejoin.langgraph._auto_merge import auto_merge
    from rejoin.langgraph._copy.exporting import export_threads
    from rejoin.langgraph._copy.store import copy_store
    from rejoin.langgraph._copy.threads import copy_threads
    from rejoin.langgraph._merge.branches import amerge, merge
    from rejoin.langgraph._merge.report import Merged, Repeated, Unjoined, UnmergedBranches
    from rejoin.langgraph._recovering import recovering
    from rejoin.langgraph._recovery import (
        adecide,
        arecover,
        asend_message,
        astalled,
        decide,
        recover,
        send_message,
        stalled,
    )
    from rejoin.langgraph._resume import ResumeRefused
    from rejoin.langgraph._saver import RejoinSaver
    from rejoin.langgraph._step import Stalled
    from rejoin.langgraph._store.store import RejoinStore
    from rejoin.langgraph._threads.summaries import ThreadPage, ThreadSummary

__all__ = [
    "Merged",
    "RejoinSaver",
    "RejoinStore",
    "Repeated",
    "ResumeRefused",
    "Stalled",
    "ThreadPage",
    "ThreadSummary",
    "Unjoined",
    "UnmergedBranches",
    "adecide",
    "amerge",
    "arecover",
    "asend_message",
    "astalled",
    "auto_merge",
    "copy_store",
    "copy_threads",
    "decide",
    "export_threads",
    "merge",
    "recover",
    "recovering",
    "send_message",
    "stalled",
]
