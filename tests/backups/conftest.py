import pytest
from backed_up import BackedUp
from fake_s3 import FakeS3


@pytest.fixture
def s3():
    with FakeS3() as service:
        yield service


@pytest.fixture
def make_node(tmp_path, s3):
    """Returns a function that configures a node, without starting it."""
    nodes = []

    def make(*arguments, **backup):
        nodes.append(BackedUp(tmp_path, backup.pop("endpoint", s3.endpoint), *arguments, **backup))
        return nodes[-1]

    yield make
    for node in nodes:
        node.kill()


@pytest.fixture
def node(make_node):
    return make_node().start()
