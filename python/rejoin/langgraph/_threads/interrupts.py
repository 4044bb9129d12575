"""The interrupts that a thread's history contains, whether or not they are still pending."""

from __future__ import annotations

from collections.abc import Sequence

from langgraph.checkpoint.serde.types import INTERRUPT

from rejoin import Steps
from rejoin.langgraph._threads.layout import Paths, key_of
from rejoin.langgraph._threads.reading import Reader
from rejoin.langgraph._threads.values import Cell


def of_thread(reader: Reader, thread: str) -> Steps[set[str]]:
    paths, root = Paths(thread), {"prefix": key_of("")}
    stamp, keys, logs = yield from reader.requests.read(
        paths.stamp,
        {"path": paths.checkpoints, "as": "names", **root},
        {"path": paths.writes, **root},
    )
    # An interrupt can be stored before its checkpoint, and is not pending until then.
    cells = [cell for key in keys or () for cell in (logs or {}).get(key, ())]
    known, refs = reader.cache.under(thread, stamp), _refs(reader, cells)
    if not (yield from reader.fetch(known, refs)):
        return set()
    values = (reader.codec.join(ref, known.values) for ref in refs)
    return {each.id for v in values for each in (v if isinstance(v, Sequence) else [v])}


def of_turn(reader: Reader, thread: str, checkpoint_id: str) -> Steps[bool]:
    """Whether there is any at this checkpoint, or at its ancestors since the last input."""
    paths, root = Paths(thread), {"prefix": key_of("")}
    cells, logs = yield from reader.requests.read(
        {"path": paths.checkpoints, **root}, {"path": paths.writes, **root}
    )
    key = key_of("", checkpoint_id)
    while cell := (cells or {}).pop(key, None):
        if _refs(reader, (logs or {}).get(key, ())):
            return True
        record = reader.record(cell)
        if not record.parents or record.metadata.get("source") == "input":
            break
        key = key_of("", record.parents[0])
    return False


def _refs(reader: Reader, cells: Sequence[Cell]) -> list[object]:
    writes = (write for entry in reader.entries(cells) for write in entry.writes)
    return [ref for _, channel, ref in writes if channel == INTERRUPT]
