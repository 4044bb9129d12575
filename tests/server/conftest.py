from collections.abc import Iterator
from pathlib import Path

import pytest
from http_client import HTTP, SPACE, Client, rule
from real_nodes import Node


@pytest.fixture
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """With a name short enough for a socket in it."""
    return tmp_path_factory.mktemp("n")


@pytest.fixture
def node(folder: Path) -> Iterator[Node]:
    with Node(folder, "a", SPACE + rule("root", "operate") + HTTP) as running:
        yield running
        running.stop()


@pytest.fixture
def client(node: Node) -> Client:
    return Client(node)
