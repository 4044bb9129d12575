"""Includes point one way: from a layer to the layers that it declares in CMakeLists.txt.

The build gives a layer only the private headers that it may use. These tests also cover what an
include path cannot: relative includes and public headers.
"""

import re
from collections.abc import Iterator
from functools import cache
from pathlib import Path

import pytest
from real_nodes import ROOT

# From the bottom to the top. Layers on one line are side by side, and do not include each other.
LEVELS = [
    ["crdt/host"],
    ["support/platform", "support/text", "support/websocket", "crdt/src"],
    ["transport", "crdt/agent"],
    ["node/replication"],
    ["node/base"],
    ["node/config", "node/storage"],
    ["node/history", "node/attachments"],
    ["node/backup", "node/engine", "node/search", "node/server"],
    ["node/redis", "node/s3"],
    ["node/src"],
    ["node/c_api"],
]
LEVEL = {layer: level for level, layers in enumerate(LEVELS) for layer in layers}
# Public headers that only some layers may include.
PUBLIC = {
    "rejoin/crdt/agent/": {"crdt/agent", "node/server", "node/src"},
    "rejoin/api/session.h": {"crdt/agent", "node/server", "node/src"},
    "rejoin/api/node.h": {"node/src", "node/c_api"},
    "rejoin/api.h": set(),
    "rejoin/node/node.h": {"node/src"},
    "rejoin/rejoin.h": set(),
}
# The server is a client of the public API.
FORBIDDEN = {
    "node/server": {"node/replication", "node/storage", "node/history", "node/attachments"},
    "node/redis": {"node/replication", "node/storage", "node/history", "node/engine"},
}
CORE = ["node/replication/core", "node/replication/src", "transport/wire"]
PRIVATE_ROOTS = (
    "node support crdt crdt/src transport transport/src node/replication node/replication/src"
)
INCLUDE_PATH = [*(ROOT / name for name in PRIVATE_ROOTS.split()), *ROOT.glob("*/include")]
LINUX_ONLY = r'\b(eventfd|accept4|prctl|epoll_\w+|signalfd|statx|mallinfo2?)\(|"/proc/'


def sources(folder: str) -> Iterator[Path]:
    return (file for file in (ROOT / folder).rglob("*") if file.suffix in (".h", ".cpp"))


def layer_of(file: Path) -> str | None:
    return next((layer for layer in LEVEL if file.is_relative_to(ROOT / layer)), None)


def resolve(file: Path, header: str) -> Path | None:
    found = (root / header for root in [file.parent, *INCLUDE_PATH])
    return next((path.resolve() for path in found if path.is_file()), None)


@cache
def includes_of(file: Path) -> list[str]:
    return re.findall(r'^\s*#\s*include\s*["<](.+)[">]', file.read_text(), re.MULTILINE)


@cache
def headers_of(file: Path) -> set[Path]:
    return {path for header in includes_of(file) if (path := resolve(file, header))}


def core_headers_reached(folder: str) -> set[Path]:
    """Follows includes through any number of headers."""
    reached: set[Path] = set()
    found = set(sources(folder))
    while found:
        reached |= found
        found = {header for file in found for header in headers_of(file)} - reached
    return {file for file in reached if any(file.is_relative_to(ROOT / part) for part in CORE)}


def is_allowed(file: Path, header: str) -> bool:
    layer = layer_of(file)
    for prefix, users in PUBLIC.items():
        if header.startswith(prefix):
            return layer in users
    target = None if header.startswith("rejoin/") else resolve(file, header)
    other = layer_of(target) if target else None
    if layer is None or other in (None, layer):
        return True
    return LEVEL[other] < LEVEL[layer] and other not in FORBIDDEN.get(layer, ())


@pytest.mark.parametrize("layer", LEVEL)
def test_includes_point_down(layer):
    includes = [(file, header) for file in sources(layer) for header in includes_of(file)]
    assert includes
    assert [include for include in includes if not is_allowed(*include)] == []


@pytest.mark.parametrize(
    ("file", "header"),
    [
        ("node/storage/a.cpp", "engine/runtime.h"),
        ("node/server/a.cpp", "engine/runtime.h"),
        ("node/server/a.cpp", "../engine/runtime.h"),
        ("node/server/a.cpp", "storage/disk_store.h"),
        ("node/engine/a.cpp", "server/server.h"),
        ("node/engine/a.cpp", "rejoin/node/node.h"),
        ("node/engine/a.cpp", "rejoin/crdt/agent/budget.h"),
        ("crdt/src/a.cpp", "rejoin/crdt/agent/session.h"),
    ],
)
def test_a_wrong_include_is_found(file, header):
    assert not is_allowed(ROOT / file, header)


@pytest.mark.parametrize("layer", ["node/server", "node/redis", "node/s3"])
def test_no_header_of_the_core_is_reached(layer):
    assert core_headers_reached(layer) == set()


def test_a_header_of_the_core_is_found_through_other_headers():
    assert ROOT / "transport/wire/message.h" in core_headers_reached("node/search")


def test_every_folder_of_the_node_is_a_layer_with_a_readme():
    folders = [folder for folder in (ROOT / "node").iterdir() if folder.is_dir()]
    layers = [folder for folder in folders if folder.name != "include"]
    assert [folder for folder in layers if layer_of(folder) is None] == []
    assert [f.name for f in layers if not (f / "README.md").exists()] == ["src"]


def test_linux_only_calls_are_in_the_platform_layer():
    components = ["support", "crdt", "transport", "node", "simulation", "command"]
    files = [file for component in components for file in sources(component)]
    users = [file for file in files if re.search(LINUX_ONLY, file.read_text())]
    assert {file.parent for file in users} == {ROOT / "support/platform"}
