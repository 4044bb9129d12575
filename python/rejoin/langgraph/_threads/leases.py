"""Finds the leases that have ended."""

from __future__ import annotations

import rejoin
from rejoin import Steps
from rejoin._data.paths import names_of
from rejoin.langgraph._requests import Json, Requests
from rejoin.langgraph._threads.catalog import Catalog, must_scan
from rejoin.langgraph._threads.layout import Paths
from rejoin.langgraph._threads.rights import Term, now_ms

_LEASES_PER_SEARCH = 1000


def ended(requests: Requests, thread: str) -> Steps[dict[str, Term]]:
    """By the origin of their checkpoints."""
    (rights,) = yield from requests.read(Paths(thread).resumes)
    return _ended_in(rights or {})


def threads_with_ended(catalog: Catalog) -> Steps[list[str]]:
    try:
        return sorted((yield from _search(catalog)))
    except rejoin.Error as error:
        if not must_scan(error):
            raise
    (threads,) = yield from catalog.reader.requests.read("/resumes")
    return sorted(thread for thread, rights in (threads or {}).items() if _ended_in(rights))


def _search(catalog: Catalog) -> Steps[set[str]]:
    threads: set[str] = set()
    query: Json = {"filter": {"lease": {"$lte": now_ms()}}, "order": "lease", "values": False}
    while True:
        page = yield from catalog.search("leases", query | {"limit": _LEASES_PER_SEARCH})
        threads.update(names_of(hit["path"])[1] for hit in page["hits"])
        if not page["next"]:
            return threads
        query["cursor"] = page["next"]


def _ended_in(rights: Json) -> dict[str, Term]:
    terms = {k: Term(v["lease"], v.get("graph", "")) for k, v in rights.items() if "lease" in v}
    return {origin: term for origin, term in terms.items() if term.end <= now_ms()}
