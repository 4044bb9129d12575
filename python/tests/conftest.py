"""Nodes for tests. Their program is REJOIN_PROGRAM, or that of the release build."""

import itertools
import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from importlib.metadata import version
from pathlib import Path

import pytest

import rejoin
from rejoin.testing import Regions

BUILD = Path(__file__).parents[2] / "build"
os.environ.setdefault("REJOIN_PROGRAM", str(BUILD / "release/bin/rejoin"))
os.environ["OPENAI_AGENTS_DISABLE_TRACING"] = "1"

_numbers = itertools.count()


@pytest.fixture(scope="session")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[rejoin.Node]:
    with rejoin.open(tmp_path_factory.mktemp("node")) as opened:
        yield opened


@pytest.fixture
def space(node: rejoin.Node) -> rejoin.Space:
    return node.space(f"space-{next(_numbers)}")


@pytest.fixture
def regions(tmp_path: Path) -> Iterator[Regions]:
    with Regions(tmp_path) as both:
        yield both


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
