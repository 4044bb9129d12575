from collections.abc import Iterator

import pytest
from hubs import Chain


@pytest.fixture
def chain(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Chain]:
    with Chain(tmp_path_factory.mktemp("chain")) as nodes:
        yield nodes
