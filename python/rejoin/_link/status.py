"""Reads the status of a node of any release, in pages of spaces."""

from __future__ import annotations

from rejoin._link.wire import Json, Steps
from rejoin.errors import InvalidArgument, NotFound, Unavailable

SPACES_PER_PAGE = 1000


def status_page(
    prefix: str = "", after: str = "", limit: int = SPACES_PER_PAGE, awake: bool = False
) -> Steps[Json]:
    """Releases up to 0.2.0 have no pages, so they return all matching spaces at once."""
    fields = {"prefix": prefix, "after": after, "limit": limit, "awake": awake}
    try:
        page = yield {"command": "status", **fields}
    except InvalidArgument as error:
        if not error.message.endswith("is not known here"):
            raise
        page = yield {"command": "status"}
    if "next" in page:
        return page
    spaces = [s for s in page["spaces"] if s["name"].startswith(prefix) and s["name"] > after]
    return page | {"spaces": spaces, "next": None, "next_elsewhere": None}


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
    if status.get("next"):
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
