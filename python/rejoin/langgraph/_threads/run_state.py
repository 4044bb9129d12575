"""What the saver remembers of one run. It travels in the run's config."""

from __future__ import annotations

import logging
from secrets import token_hex
from typing import TYPE_CHECKING

from langchain_core.runnables import RunnableConfig

from rejoin import Steps
from rejoin.langgraph._threads.cache import Known
from rejoin.langgraph._threads.reading import Reader
from rejoin.langgraph._threads.travel import Travel

if TYPE_CHECKING:
    from rejoin.langgraph._lease import Lease

KEY = "__pregel_rejoin_run"  # LangGraph omits keys with this prefix from its debug output
_RUNTIME = "__pregel_runtime"  # in the config of a run, and not in that of `get_state`

_log = logging.getLogger("rejoin.langgraph")


class RunState:
    def __init__(self, thread: str, pinned: str | None = None) -> None:
        self.thread = thread
        self.needs_merge = True
        """False if `auto_merge` has prepared the run, or its config names a checkpoint."""
        self.lease: Lease | None = None
        self.pinned = pinned
        """The root checkpoint that the run follows, or "" if the thread had none."""
        self.last: str | None = None
        """The root checkpoint that the run has loaded or written last."""
        self.name = token_hex(6)
        """The writer of the run's checkpoints and entries. Overlapping runs may share a saver."""
        self.loaded: dict[str, list[list[str]]] = {}
        """By checkpoint key, the writer and task of the entries that the run has received."""
        self.travels: dict[str, Travel | None] = {}
        """By checkpoint key, whether the run has loaded the checkpoint by time travel."""
        self._born: list[str] | None = None
        self._was_deleted = False

    def note(self, known: Known, checkpoint_id: str) -> None:
        self.last, self._born = checkpoint_id, known.stamp["born"] if known.is_born else None

    def was_deleted(self, reader: Reader, known: Known) -> Steps[bool]:
        """Whether the thread was deleted during the run. Its next checkpoint would restore it."""
        if self.last and not self._was_deleted and known.stamp["born"] != self._born:
            # A full node and a concurrent first write change the stamp too.
            if (yield from reader.find(self.thread, "", self.last)):
                self._born = known.stamp["born"]
            else:
                self._was_deleted = True
                _log.warning(
                    "thread %r was deleted or has expired; the rest of its run is not stored",
                    self.thread,
                )
        return self._was_deleted


def run_of(config: RunnableConfig, thread: str) -> RunState | None:
    run = config["configurable"].get(KEY)
    return run if isinstance(run, RunState) and run.thread == thread else None


def attach(config: RunnableConfig, thread: str) -> RunState | None:
    """LangGraph loads a run's checkpoint with a config from which it derives all later ones."""
    if not run_of(config, thread) and _RUNTIME in config["configurable"]:
        config["configurable"][KEY] = RunState(thread)
    return run_of(config, thread)
