"""Describes the LangGraph saver's requests as threads (docs/internals/formats.md).

It looks only at paths, so that a run is the same whether or not LangGraph is imported yet.
"""

from __future__ import annotations

import json
import re
import uuid
from urllib.parse import unquote

from rejoin._link.wire import Json

PARTS = (
    *("checkpoints", "writes", "ends", "values", "stamps"),
    *("reruns", "resumes", "labels", "summaries"),
)
_PATH = re.compile(rf"/({'|'.join(PARTS)})/map:([^/]*)(/.*)?", re.DOTALL)
_ROOT_PREFIX = "0  "  # of the keys of the root graph's checkpoints
_UUID_EPOCH_US = -12_219_292_800_000_000


def thread_at(path: str) -> str | None:
    """The name of the thread to which the path belongs, as the timeline shows it."""
    match = _PATH.fullmatch(path)
    return match and f"thread {json.dumps(unquote(match[2]), ensure_ascii=False)}"


def describe_ends(path: str, result: Json | None, start_us: int) -> str | None:
    """Summarizes a read of a thread's ends. Other reads of a thread give None."""
    match = _PATH.fullmatch(path)
    if not match or match[1] != "ends" or match[3]:
        return None
    value = (result or {}).get("value")
    keys = value if isinstance(value, (dict, list)) else ()
    ids = sorted(key[len(_ROOT_PREFIX) :] for key in keys if key.startswith(_ROOT_PREFIX))
    if not ids:
        return "is empty"
    times = " and ".join(_time_of(each, start_us) for each in ids)
    return f"ends at the checkpoint{'s' * (len(ids) > 1)} of {times}"


def _time_of(checkpoint_id: str, start_us: int) -> str:
    try:
        number = uuid.UUID(checkpoint_id).int  # of version 6, which begins with its time
    except ValueError:
        return checkpoint_id
    ticks = number >> 80 << 12 | number >> 64 & 0xFFF
    return f"{(ticks // 10 + _UUID_EPOCH_US - start_us) / 1e6:.3f} s"
