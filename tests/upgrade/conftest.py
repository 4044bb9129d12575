import subprocess
from collections.abc import Iterator

import pytest
from fleet import Fleet
from real_nodes import ROOT

RELEASES = ["9b326ed"]
NO_HISTORY = 3  # exit code of scripts/build-release


def pytest_itemcollected(item: pytest.Item) -> None:
    """A release's first build does not count as the time of a test."""
    item.add_marker(pytest.mark.timeout(600, func_only=True))


@pytest.fixture(scope="session", params=RELEASES)
def released(request: pytest.FixtureRequest) -> str:
    command = [ROOT / "scripts/build-release", request.param]
    built = subprocess.run(command, capture_output=True, text=True)
    if built.returncode == NO_HISTORY:
        pytest.skip(built.stderr.strip())
    assert built.returncode == 0, built.stderr
    return built.stdout.strip()


@pytest.fixture
def fleet(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Fleet]:
    with Fleet(tmp_path_factory.mktemp("fleet")) as nodes:
        yield nodes
