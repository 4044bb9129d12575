"""Nodes for tests. Their program is REJOIN_PROGRAM, or that of the release build.

A test that uses these nodes runs over the admin socket, and again over HTTP.
"""

import asyncio
import hashlib
import inspect
import itertools
import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from importlib.metadata import version
from pathlib import Path
from unittest import mock

import pytest

import rejoin
from rejoin.testing import Regions
from rejoin.testing.simulation import simulate

BUILD = Path(__file__).parents[2] / "build"
os.environ.setdefault("REJOIN_PROGRAM", str(BUILD / "release/bin/rejoin"))
os.environ["OPENAI_AGENTS_DISABLE_TRACING"] = "1"

TOKEN = "a-token-for-tests"

open_locally = rejoin.open
_numbers = itertools.count()


def pytest_collection_modifyitems(config, items):
    def is_left_out(item):
        if not hasattr(item, "callspec") or item.callspec.params.get("transport") != "http":
            return False
        is_slow = item.get_closest_marker("slow_over_http") and "REJOIN_ALL_HTTP" not in os.environ
        return is_slow or item.get_closest_marker("socket_only")

    config.hook.pytest_deselected(items=[item for item in items if is_left_out(item)])
    items[:] = [item for item in items if not is_left_out(item)]


def open_over_http(directory, **settings):
    """Like `rejoin.open`, but the node is used through its HTTP server."""
    digest = hashlib.sha256(TOKEN.encode()).hexdigest()
    rule = {"name": "ann", "token_hash": f"sha256:{digest}", "may": "operate", "spaces": ["*"]}
    local = open_locally(directory, http={"listen": "127.0.0.1:0"}, access=[rule], **settings)
    remote = rejoin.connect(local.status()["http"], token=TOKEN)
    disconnect = remote._mode.pool.close

    def close(timeout):
        disconnect(timeout)
        local.close()

    remote._mode.pool.close = close
    return remote


@pytest.fixture(scope="session", params=["socket", "http"])
def transport(request):
    return request.param


@pytest.fixture(scope="session")
def open_node(transport):
    return open_over_http if transport == "http" else open_locally


@pytest.fixture(scope="session")
def open_regions(open_node):
    def start(folder):
        with mock.patch.object(rejoin, "open", open_node):
            return Regions(folder)

    return start


@pytest.fixture(scope="session")
def environment_for(transport):
    """The variables with which `rejoin.connect()` reaches a node from another process."""

    def variables(node):
        where = node.status()["http" if transport == "http" else "directory"]
        return {"REJOIN_URL": where, "REJOIN_TOKEN": TOKEN}

    return variables


@pytest.fixture(scope="session")
def node(tmp_path_factory: pytest.TempPathFactory, open_node) -> Iterator[rejoin.Node]:
    with open_node(tmp_path_factory.mktemp("node")) as opened:
        yield opened


@pytest.fixture
def space(node: rejoin.Node) -> rejoin.Space:
    return node.space(f"space-{next(_numbers)}")


@pytest.fixture
def regions(tmp_path: Path, open_regions) -> Iterator[Regions]:
    with open_regions(tmp_path) as both:
        yield both


class SimulatedRegions(Regions):
    def __init__(self, sim, transport):
        self.sim = sim
        address = sim.url if transport == "http" else sim.admin_socket
        self.a, self.b = (rejoin.connect(address(name), token=sim.token) for name in "ab")

    def cut(self):
        self.sim.partition("b")

    def heal(self):
        self.sim.end_faults()
        self.settle()


@pytest.fixture
def simulate_regions(tmp_path, transport):
    """Runs `schedule(regions, seed)` on two simulated nodes, and requires that a seed repeats."""

    def run(schedule, seeds):
        async def application(sim):
            regions = SimulatedRegions(sim, transport)
            if inspect.iscoroutinefunction(schedule):
                await schedule(regions, sim.seed)
            else:
                await asyncio.to_thread(schedule, regions, sim.seed)

        scenario = 'nodes = ["a", "b"]\nduration = "1h"\nbuggify = false'
        options = {"shrink_for": 0, "output": tmp_path / "failure", "stall_timeout": 300}
        assert simulate(application, scenario, seeds=seeds, **options).seeds > 0
        simulate(application, scenario, seeds=1, twice=True, **options)

    return run


@pytest.fixture
def until() -> Callable[[Callable[[], object]], None]:
    def wait(condition: Callable[[], object]) -> None:
        deadline = time.monotonic() + 120
        while not condition():
            assert time.monotonic() < deadline, "the condition never held"
            time.sleep(0.01)

    return wait


@pytest.fixture(scope="session")
def sdist() -> Callable[[str], Path]:
    """The sources of an installed package, for its own tests. They are fetched once."""

    def fetch(name: str) -> Path:
        folder = BUILD / "python-sources" / f"{name}-{version(name)}"
        if not folder.exists():
            folder.parent.mkdir(parents=True, exist_ok=True)
            with tempfile.TemporaryDirectory(dir=folder.parent) as scratch:
                pip = [sys.executable, "-m", "pip", "download", "--no-deps", "--no-binary", name]
                pip.append("--no-build-isolation")  # all use hatchling, which is pinned here
                subprocess.run([*pip, f"{name}=={version(name)}"], cwd=scratch, check=True)
                (archive,) = Path(scratch).iterdir()
                subprocess.run(["tar", "xf", archive], cwd=scratch, check=True)
                if not folder.exists():  # or another worker was quicker
                    Path(str(archive).removesuffix(".tar.gz")).rename(folder)
        return folder

    return fetch
