"""Copying threads into Rejoin and out of it."""

from __future__ import annotations

import logging
from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import Any

from langgraph.checkpoint.base import BaseCheckpointSaver

import rejoin
from rejoin.langgraph._copy.databases import Database
from rejoin.langgraph._copy.history import read_history
from rejoin.langgraph._copy.savers import DatabaseTarget, Deleted, RejoinTarget
from rejoin.langgraph._saver import RejoinSaver

_log = logging.getLogger("rejoin.langgraph")


def copy_threads(
    source: BaseCheckpointSaver[Any],
    target: BaseCheckpointSaver[Any],
    thread_ids: Iterable[str] | None = None,
    *,
    restore_deleted: bool = False,
) -> int:
    """Copies these threads, or all, with their history. Returns the number of new checkpoints.

    Either the target is a `RejoinSaver`, or the source is one and the target is a `SqliteSaver` or
    `PostgresSaver`. A second call adds what is new, and omits what was deleted or pruned in the
    target, unless `restore_deleted` is set. If a copy would hide a branch, `Conflict` is raised
    after all other threads have been copied.
    """
    if isinstance(thread_ids, str):
        raise rejoin.InvalidArgument(f"expected a list of ids, such as [{thread_ids!r}]")
    copy = ThreadCopy(source, target, restore_deleted)
    for thread in all_threads(source) if thread_ids is None else thread_ids:
        copy.add(str(thread))
    if copy.deleted:
        _log.info("%d threads were not copied again, since the target deleted them", copy.deleted)
    copy.finish()
    return copy.checkpoints


def all_threads(saver: BaseCheckpointSaver[Any]) -> list[str]:
    if isinstance(saver, RejoinSaver):
        return saver.threads()
    try:
        database = Database(saver, "Saver")
    except rejoin.WrongType:
        return sorted({str(each.config["configurable"]["thread_id"]) for each in saver.list(None)})
    rows = database.query("SELECT DISTINCT thread_id FROM checkpoints")
    return sorted(row["thread_id"] for row in rows)


@dataclass
class ThreadCopy:
    source: BaseCheckpointSaver[Any]
    target: BaseCheckpointSaver[Any]
    restore_deleted: bool
    checkpoints: int = 0
    deleted: int = 0
    refused: dict[str, str] = field(default_factory=dict)  # the reasons, by thread

    def __post_init__(self) -> None:
        self._target: RejoinTarget | DatabaseTarget
        if isinstance(self.target, RejoinSaver):
            self._target = RejoinTarget(self.target)
        elif isinstance(self.source, RejoinSaver):
            self._target = DatabaseTarget(self.target, self.source)
        else:
            raise rejoin.WrongType("the source or the target must be a RejoinSaver")

    def add(self, thread: str) -> None:
        try:
            history = read_history(self.source, thread)
            if history.parents:
                self.checkpoints += self._target.write(
                    thread, history, restore_deleted=self.restore_deleted
                )
        except Deleted:
            self.deleted += 1
        except rejoin.Conflict as error:
            self.refused[thread] = error.message

    def finish(self) -> None:
        self._target.finish()
        if self.refused:
            lines = (f"\n  {thread!r}: {reason}" for thread, reason in self.refused.items())
            raise rejoin.Conflict("all threads were copied, except:" + "".join(lines))
