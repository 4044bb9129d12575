"""Reads the status of a node in pages of spaces."""

from __future__ import annotations

from rejoin._link.wire import Json, Steps
from rejoin.errors import NotFound, Unavailable

SPACES_PER_PAGE = 1000


def status_page(
    prefix: str = "", after: str = "", limit: int = SPACES_PER_PAGE, awake: bool = False
) -> Steps[Json]:
    fields = {"prefix": prefix, "after": after, "limit": limit, "awake": awake}
    return (yield {"command": "status", **fields})


def full_status() -> Steps[Json]:
    """Combines all pages."""
    status = yield from status_page()
    while after := status["next"] or status["next_elsewhere"]:
        page = yield from status_page(after=after)
        if page["name"] != status["name"]:
            return (yield from _unpaged_status())
        if status["next"]:
            status["spaces"] += page["spaces"]
            status["next"] = page["next"]
        else:
            status["spaces_elsewhere"] |= page["spaces_elsewhere"]
            status["next_elsewhere"] = page["next_elsewhere"]
    return status


def _unpaged_status() -> Steps[Json]:
    """For requests that reach different nodes, whose pages cannot be combined."""
    status = yield {"command": "status"}
    if status["next"]:
        raise Unavailable(
            "the pages of the status came from different nodes; connect to one node's own URL "
            "instead of a load balancer"
        )
    return status


def space_status(name: str) -> Steps[Json]:
    """The entry of one space, with the name of the responding node as `node`."""
    page = yield from status_page(prefix=name, limit=1)
    for space in page["spaces"]:
        if space["name"] == name:
            return {**space, "node": page["name"]}
    raise NotFound(f'no space "{name}" is open on this node', name)
