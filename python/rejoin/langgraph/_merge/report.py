"""The result of a merge."""

from __future__ import annotations

import logging
from dataclasses import dataclass, field
from typing import Any

from langchain_core.runnables import RunnableConfig

import rejoin

_log = logging.getLogger("rejoin.langgraph")


@dataclass(frozen=True)
class Unjoined:
    """A part of a branch that is missing from the merged state. It remains readable at `config`."""

    channel: str | None
    """None if the branch had not finished. `value` then contains the names of its next nodes."""
    value: Any
    reason: str
    config: RunnableConfig


@dataclass(frozen=True)
class Repeated:
    """A tool call that was answered more than once. The merged conversation keeps one result."""

    tool_call_id: str
    name: str | None
    results: tuple[Any, ...]
    """The tool messages of all attempts, including errors and rejections."""


@dataclass
class Merged:
    """The result of `merge`. All lists are empty if there was nothing to join or report."""

    ends: list[RunnableConfig] = field(default_factory=list)
    unjoined: list[Unjoined] = field(default_factory=list)
    repeated: list[Repeated] = field(default_factory=list)

    def log(self, thread: str) -> None:
        for each in self.unjoined:  # values are user data, and stay out of the log
            _log.warning("thread %r: %s: %s", thread, each.channel or each.value, each.reason)


class UnmergedBranches(rejoin.Error):
    """The thread has branches that only its graph can merge. The run has not continued."""

    code = "unmerged_branches"


def unmerged(thread: str, cause: str) -> UnmergedBranches:
    return UnmergedBranches(
        f"the thread has concurrent branches, and {cause}; wrap the compiled graph in"
        " rejoin.langgraph.auto_merge, which merges them",
        f"thread {thread}",
    )
