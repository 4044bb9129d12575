"""Nodes with dormant spaces, for the tests of everything that lists spaces."""

import json
import socket
from collections.abc import Iterable

from real_nodes import PATIENCE, Node, put, wait_until

DORMANCY = "dormant_after_ms = 100\nawake_spaces_max = 1\n"


def create_spaces(node: Node, names: Iterable[str], *, write: bool = True) -> None:
    """Opens each space, and writes its name to /name."""
    with socket.socket(socket.AF_UNIX) as connection:
        connection.settimeout(PATIENCE)
        connection.connect(str(node.socket))
        with connection.makefile("rb") as lines:
            for name in names:
                apply = [{"command": "apply", "ops": [put("/name", name)]}] if write else []
                for request in {"command": "open"}, *apply:
                    connection.sendall(json.dumps({"space": name, **request}).encode() + b"\n")
                    response = json.loads(lines.readline())
                    assert response["ok"], response


def wait_for_dormancy(node: Node) -> None:
    def are_all_dormant() -> bool:
        awake = node.ask("spaces", awake=True)["spaces"]
        return not any(s["durable"] and not s["name"].startswith("rejoin.") for s in awake)

    wait_until(are_all_dormant, "all durable spaces to become dormant")


def times_woken(node: Node) -> int:
    return int(node.ask("status", limit=1)["counters"]["spaces_woken"])
