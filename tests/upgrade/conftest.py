from collections.abc import Iterator

import pytest
from fleet import Fleet
from releases import COMMITS, STORE_FORMATS, program_of


def pytest_itemcollected(item: pytest.Item) -> None:
    """A release's first build does not count as the time of a test."""
    item.add_marker(pytest.mark.timeout(600, func_only=True))


@pytest.fixture(scope="session", params=COMMITS)
def release(request: pytest.FixtureRequest) -> str:
    return request.param


@pytest.fixture(scope="session")
def released(release: str) -> str:
    return program_of(release)


@pytest.fixture(scope="session")
def first_release() -> str:
    """Has store format 2, and neither expiry nor backups."""
    return program_of("0.1.0")


@pytest.fixture(scope="session")
def second_release() -> str:
    return program_of("0.1.1")


@pytest.fixture(scope="session")
def third_release() -> str:
    return program_of("0.2.0")


@pytest.fixture
def store_format(release: str) -> int:
    """The newest format that the release can open."""
    return STORE_FORMATS[release]


@pytest.fixture
def fleet(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Fleet]:
    with Fleet(tmp_path_factory.mktemp("fleet")) as nodes:
        yield nodes
