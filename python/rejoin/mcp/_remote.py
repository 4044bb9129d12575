"""Stores on nodes that are reached over HTTP, with each caller's own token."""

from collections.abc import Callable
from functools import lru_cache

import rejoin
from rejoin._link.address import is_url, transport_to
from rejoin.mcp._store import DEFAULT_SPACE, Store

_CALLERS_MAX = 256  # that keep their connections and causal tokens


def remote_stores(urls: str, space: str | None) -> Callable[[str], Store]:
    """Return a function that has a node check a token, and returns that token's store."""
    if not is_url(urls):  # `connect` would use an admin socket, which admits every caller
        raise rejoin.InvalidArgument("expected a URL such as http://127.0.0.1:7080", "--url")
    transport_to(urls, "unused", None, 0).close()  # checks the URLs now, and sends nothing
    node_of = lru_cache(_CALLERS_MAX)(lambda token: rejoin.connect(urls, token=token))
    store_in = lru_cache(_CALLERS_MAX)(Store)

    def store_of(token: str) -> Store:
        node = node_of(token)
        allowed = node.call("whoami")["spaces"]
        has_one_space = len(allowed) == 1 and not allowed[0].endswith("*")
        return store_in(node, space or (allowed[0] if has_one_space else DEFAULT_SPACE))

    return store_of
