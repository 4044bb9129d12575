import os
from collections.abc import Iterator
from contextlib import ExitStack

import pytest
from fleet import Fleet
from real_nodes import PROGRAM

os.environ.setdefault("REJOIN_PROGRAM", PROGRAM)  # for rejoin.open
pytest.register_assert_rewrite("upgrade.contents")

from upgrade.samples import unpacked  # noqa: E402


@pytest.fixture
def unpack(tmp_path_factory):
    """A function that returns a sample of a release."""
    with ExitStack() as stack:

        def enter(release, name, **options):
            folder = tmp_path_factory.mktemp("old")
            return stack.enter_context(unpacked(release, name, folder, **options))

        yield enter


@pytest.fixture
def fleet(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Fleet]:
    with Fleet(tmp_path_factory.mktemp("fleet")) as nodes:
        yield nodes
