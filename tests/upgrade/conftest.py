import subprocess
from collections.abc import Iterator

import pytest
from fleet import Fleet
from real_nodes import ROOT

RELEASES = ["9b326ed", "761828f"]
NO_HISTORY = 3  # exit code of packaging/build-release


def pytest_itemcollected(item: pytest.Item) -> None:
    """A release's first build does not count as the time of a test."""
    item.add_marker(pytest.mark.timeout(600, func_only=True))


def program_of(release: str) -> str:
    command = [ROOT / "packaging/build-release", release]
    built = subprocess.run(command, capture_output=True, text=True)
    if built.returncode == NO_HISTORY:
        pytest.skip(built.stderr.strip())
    assert built.returncode == 0, built.stderr
    return built.stdout.strip()


@pytest.fixture(scope="session", params=RELEASES)
def release(request: pytest.FixtureRequest) -> str:
    return request.param


@pytest.fixture(scope="session")
def released(release: str) -> str:
    return program_of(release)


@pytest.fixture(scope="session")
def first_release() -> str:
    """Has store format 2, and neither expiry nor backups."""
    return program_of(RELEASES[0])


@pytest.fixture(scope="session")
def second_release() -> str:
    return program_of(RELEASES[1])


@pytest.fixture
def store_format(release: str) -> int:
    """The format to which a store must be converted before the release can open it."""
    return 2 if release == RELEASES[0] else 3


@pytest.fixture
def fleet(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Fleet]:
    with Fleet(tmp_path_factory.mktemp("fleet")) as nodes:
        yield nodes
