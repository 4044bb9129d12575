"""Replicated state for agents. Start with `rejoin.open`; see docs/how-to/python.md."""

from rejoin import aio
from rejoin._data.agents import Budget, Claim, Session
from rejoin._data.attachments import Attachments, AttachmentStatus
from rejoin._data.cells import BoundedCounter, Counter, Flag, FloatCounter, Register, Rights, Set
from rejoin._data.commit import Exclusivity, Kept, Receipt, Reverted, Safety
from rejoin._data.containers import Place
from rejoin._data.history import MISSING, Difference, Event, Reason, Superseded, Version
from rejoin._data.paths import escape, path
from rejoin._data.ref import Ref
from rejoin._data.search import Hit, Hits, Index, embedding
from rejoin._data.sequences import List, Log
from rejoin._data.sorted_set import SortedSet
from rejoin._data.text import Span, Text
from rejoin._data.tree import Tree, TreeNode
from rejoin._data.watch import Appended, Change, Follower, Watch
from rejoin._link.modes import Async, Batch, Sync
from rejoin._link.wire import Steps
from rejoin._node import AsyncNode, Node, connect, open
from rejoin._offload import offload_large_values
from rejoin._space import AnySpace, AsyncSpace, Space, Transaction
from rejoin.errors import (
    Busy,
    CausalTimeout,
    Closed,
    Conflict,
    ConnectionLost,
    Error,
    Expired,
    Forbidden,
    InvalidArgument,
    LimitExceeded,
    NotFound,
    OutcomeUnknown,
    OutOfRange,
    OutOfReach,
    Timeout,
    Unauthorized,
    Unavailable,
    Unsupported,
    WrongType,
)

__all__ = [
    "MISSING",
    "AnySpace",
    "Appended",
    "Async",
    "AsyncNode",
    "AsyncSpace",
    "AttachmentStatus",
    "Attachments",
    "Batch",
    "BoundedCounter",
    "Budget",
    "Busy",
    "CausalTimeout",
    "Change",
    "Claim",
    "Closed",
    "Conflict",
    "ConnectionLost",
    "Counter",
    "Difference",
    "Error",
    "Event",
    "Exclusivity",
    "Expired",
    "Flag",
    "FloatCounter",
    "Follower",
    "Forbidden",
    "Hit",
    "Hits",
    "Index",
    "InvalidArgument",
    "Kept",
    "LimitExceeded",
    "List",
    "Log",
    "Node",
    "NotFound",
    "OutOfRange",
    "OutOfReach",
    "OutcomeUnknown",
    "Place",
    "Reason",
    "Receipt",
    "Ref",
    "Register",
    "Reverted",
    "Rights",
    "Safety",
    "Session",
    "Set",
    "SortedSet",
    "Space",
    "Span",
    "Steps",
    "Superseded",
    "Sync",
    "Text",
    "Timeout",
    "Transaction",
    "Tree",
    "TreeNode",
    "Unauthorized",
    "Unavailable",
    "Unsupported",
    "Version",
    "Watch",
    "WrongType",
    "aio",
    "connect",
    "embedding",
    "escape",
    "offload_large_values",
    "open",
    "path",
]
