"""Links the embedded nodes of a user's machines, with one key that they all share."""

import json
import os
import re
import secrets
import time
from base64 import urlsafe_b64decode, urlsafe_b64encode
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from rejoin._link import config
from rejoin._node import Node
from rejoin.errors import ConnectionLost, InvalidArgument, Unavailable
from rejoin.mcp._store import DEFAULT_SPACE

DEFAULT_PORT = 7400
_CONNECT_SECONDS = 20
_POLL_SECONDS = 0.05
_ADDRESS = re.compile(r"([\w.-]+|\[[0-9a-fA-F:.]+])(?::([1-9][0-9]{0,4}))?")


def invite(node: Node, address: str, *, new_key: bool) -> str:
    """Make the node accept other machines, and return the code with which they join."""
    if not (found := _ADDRESS.fullmatch(address)):
        raise InvalidArgument("expected HOST or HOST:PORT, with an IPv6 host in brackets", address)
    host, port = found[1], found[2] or DEFAULT_PORT
    key_file = None if new_key else config.last_settings(node.directory).get("key_file")
    key = Path(key_file).read_text().strip() if key_file else secrets.token_hex(32)
    # On all interfaces, because a node cannot start on an address that its machine has lost.
    with _reconfigured(node, key, listen=f"[::]:{port}" if ":" in host else f"*:{port}"):
        return urlsafe_b64encode(json.dumps([node.name, f"{host}:{port}", key]).encode()).decode()


def join(node: Node, code: str) -> str:
    """Link the node to the inviting machine, exchange all data, and return that machine's name."""
    try:
        peer, endpoint, key = map(str, json.loads(urlsafe_b64decode(code)))
    except (ValueError, TypeError):
        raise InvalidArgument("this is not a whole code from `rejoin-mcp invite`") from None
    if peer == node.name:
        raise InvalidArgument("this machine made the code; run `rejoin-mcp join` on the other one")
    peers = config.last_settings(node.directory).get("peers", {}) | {peer: endpoint}
    with _reconfigured(node, key, peers=peers):
        node.space(DEFAULT_SPACE)
        _wait_until_synced(node, peer, endpoint)
    return peer


def _wait_until_synced(node: Node, peer: str, endpoint: str) -> None:
    deadline = time.monotonic() + _CONNECT_SECONDS
    while True:
        status = node.status()
        links = [
            (space["clock"], link)
            for space in status["spaces"]
            for link in space["peers"]
            if link["name"] == peer
        ]
        if any(link["alive"] for _, link in links):
            is_equal = all(link["carries"] and link["applied"] == own for own, link in links)
            if is_equal and not status["spaces_elsewhere"]:
                return
            deadline = time.monotonic() + _CONNECT_SECONDS
        elif time.monotonic() > deadline:
            trouble = next((link["trouble"] for _, link in links if link["trouble"]), "no response")
            raise Unavailable(
                f"cannot join ({trouble}); check that `rejoin-mcp invite` is running there, that "
                "this is its latest code, and that no firewall blocks the port",
                endpoint,
            )
        time.sleep(_POLL_SECONDS)


@contextmanager
def _reconfigured(node: Node, key: str, **changes: object) -> Iterator[None]:
    """Restart the node with other settings, and with the previous ones if the block fails."""
    directory = node.directory
    previous = config.last_settings(directory)
    if not getattr(node._mode.pool, "process", None):  # a service, which this cannot start again
        raise InvalidArgument("this node has its own config; set its peers there", str(directory))
    key_file = directory / f"mcp-{secrets.token_hex(4)}.key"
    with open(key_file, "x", opener=lambda name, flags: os.open(name, flags, 0o600)) as file:
        print(key, file=file, flush=True)
        os.fsync(file)
    try:
        _restart(node, previous | changes | {"key_file": str(key_file), "carry": [{"spaces": "*"}]})
        yield
    except BaseException:
        config.write_config(directory, previous)  # or the node may be unable to start
        _restart(node, previous)
        key_file.unlink()
        raise
    for replaced in set(directory.glob("mcp-*.key")) - {key_file}:
        replaced.unlink()


def _restart(node: Node, settings: config.Settings) -> None:
    """Any user's next call starts a stopped node again, so open clients continue."""
    config.write_config(node.directory, settings)
    pid = node.call("hello")["pid"]
    with suppress(ConnectionLost):
        node.call("stop")
    while node.call("hello")["pid"] == pid:
        time.sleep(_POLL_SECONDS)
