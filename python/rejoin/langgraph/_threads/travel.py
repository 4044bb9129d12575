"""Time travel: a run or an update that starts from a checkpoint that is not an end."""

from __future__ import annotations

from typing import NamedTuple, cast

from langgraph.checkpoint.base import Checkpoint

from rejoin import Steps
from rejoin.langgraph._threads.layout import LEFT_ENDS, Paths, Record, key_of, parts_of
from rejoin.langgraph._threads.reading import Reader
from rejoin.langgraph._threads.values import Cell

_CHECKPOINTS_PER_READ = 32


class Travel(NamedTuple):
    rank: str  # of the checkpoint that it starts from
    ends: list[str]  # the keys of the ends that it leaves

    def abandoned(self, reader: Reader, thread: str) -> Steps[list[str]]:
        """The end, if it has nothing that the travel keeps. A merge sorts out all other cases."""
        if len(self.ends) != 1:
            return []
        (key,) = self.ends
        cells: dict[str, Cell] = {}
        namespace = parts_of(key)[0]
        while True:
            if key not in cells:  # its ancestors are mostly those with the ids before
                page = {"prefix": key_of(namespace), "before": key + " "}
                query = {"path": Paths(thread).checkpoints, "from": -_CHECKPOINTS_PER_READ, **page}
                cells = (yield from reader.requests.read(query))[0] or {}
            record = reader.record(cells[key]) if key in cells else None
            if not record or record.rank <= self.rank or not record.parents:
                return self.ends
            if len(record.parents) > 1:
                return []
            key = key_of(namespace, record.parents[0])


def leaving(checkpoint: Checkpoint, ends: list[str], parent: str | None) -> Checkpoint:
    """Adds the ids of the ends that the checkpoint leaves, if there are any."""
    ids = [at for _, at in map(parts_of, ends) if at != parent]
    return cast(Checkpoint, {**checkpoint, LEFT_ENDS: ids}) if ids else checkpoint


def ends_left_by(record: Record) -> list[str]:
    return list(record.checkpoint.get(LEFT_ENDS, ()))
