"""Lets a saver work with a token that was limited to the paths of release 0.2.0's layout."""

from __future__ import annotations

import logging
from collections.abc import Sequence

import rejoin
from rejoin import Steps
from rejoin.langgraph._requests import Json, Requests

_OPTIONAL = ("/labels/", "/summaries/")


class ThreadRequests(Requests):
    """Omits labels and summaries once a write has been accepted only without them."""

    _omits_labels = False

    def apply(
        self, operations: Sequence[Json], conditions: Sequence[Json] = (), *, wait: bool = True
    ) -> Steps[None]:
        if not self._omits_labels:
            try:
                return (yield from super().apply(operations, conditions, wait=wait))
            except rejoin.Forbidden:
                pass  # if the cause is another, the next request raises it
        yield from super().apply(_without_labels(operations), conditions, wait=wait)
        if not self._omits_labels:
            self._omits_labels = True
            logging.getLogger("rejoin.langgraph").warning(
                "the token may not write /labels and /summaries in the space %s, so listings miss "
                "this saver's threads; allow these paths, and call reindex()",
                self.space,
            )


def _without_labels(operations: Sequence[Json]) -> list[Json]:
    kept = [dict(each) for each in operations if not each.get("path", "").startswith(_OPTIONAL)]
    for operation in kept:
        for branch in operation.keys() & {"ops", "else"}:
            operation[branch] = _without_labels(operation[branch])
    return kept
