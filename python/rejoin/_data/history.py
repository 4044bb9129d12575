"""The results of history queries (docs/concepts/history.md)."""

from __future__ import annotations

import enum
from dataclasses import dataclass
from datetime import datetime, timezone
from typing import Any

from rejoin._data.commit import Receipt
from rejoin._data.values import unpack
from rejoin._link.wire import Json


class Missing(enum.Enum):
    MISSING = "missing"

    def __repr__(self) -> str:
        return "MISSING"


MISSING = Missing.MISSING
"""The absence of a value, as distinct from None."""


def time_of(milliseconds: int) -> datetime:
    return datetime.fromtimestamp(milliseconds / 1000, timezone.utc)


@dataclass(frozen=True)
class Event:
    """One commit. Only `history` fills in `writes` (see docs/reference/commands.md)."""

    name: str
    time: datetime
    author: str
    note: str
    writes: list[Json]


@dataclass(frozen=True)
class Reason:
    """The origin of a value. `by` is None if this node does not have the event."""

    path: str
    value: Any
    by: Event | None
    overwrote: list[Reason]
    indexes: range | None
    """The part of a list or text that the event wrote."""


@dataclass(frozen=True)
class Superseded:
    """A value that lost to a concurrent write. `by` is None if this node lacks the event."""

    path: str
    value: Any
    by: Event | None


@dataclass(frozen=True)
class Difference:
    """A change at `path`, a JSON pointer. `before` or `after` may be `MISSING`."""

    path: str
    before: Any
    after: Any


Version = str | datetime | Event | Receipt[Any]
"""A causal token, an event or its name, `"before:"` and such a name, a time, or `"now"`."""


def version_text(version: Version) -> str:
    if isinstance(version, datetime):
        utc = version.astimezone(timezone.utc)
        return utc.isoformat(timespec="milliseconds").replace("+00:00", "Z")
    if isinstance(version, Event):
        return version.name
    return version.token if isinstance(version, Receipt) else version


def event_of(told: Json) -> Event:
    writes = unpack(told.get("writes", []))
    return Event(told["event"], time_of(told["time_ms"]), told["author"], told["note"], writes)


def reason_of(told: Json, path: str) -> Reason:
    return Reason(
        path,
        unpack(told.get("values", told.get("value", MISSING))),
        told["by"] and event_of(told["by"]),
        [reason_of(former, path) for former in told.get("overwrote", ())],
        range(told["at"], told["at"] + told["count"]) if "at" in told else None,
    )


def superseded_of(told: Json) -> Superseded:
    return Superseded(told["path"], unpack(told["json"]), told["by"] and event_of(told["by"]))


def difference_of(told: Json) -> Difference:
    before, after = (unpack(told.get(side, MISSING)) for side in ("before", "after"))
    return Difference(told["path"], before, after)
