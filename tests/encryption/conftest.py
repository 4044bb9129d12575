import pytest
from encrypted import Encrypted
from fake_s3 import FakeS3


@pytest.fixture
def make_node(tmp_path):
    """Returns a function that configures a node, without starting it."""
    nodes = []
    with FakeS3() as s3:

        def make(*arguments, **options):
            nodes.append(Encrypted(tmp_path, s3.endpoint, *arguments, **options))
            return nodes[-1]

        yield make
        for node in nodes:
            node.kill()


@pytest.fixture
def stopped(make_node):
    """An encrypted node with data."""
    node = make_node().start()
    node.fill()
    node.stop()
    return node
