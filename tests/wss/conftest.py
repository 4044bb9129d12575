import os

import pytest
from http_client import make_certificate
from hubs import Chain


@pytest.fixture
def chain(tmp_path_factory, monkeypatch):
    """Its folder has a certificate for localhost."""
    for name in [name for name in os.environ if name.lower().endswith("_proxy")]:
        monkeypatch.delenv(name)
    with Chain(tmp_path_factory.mktemp("wss")) as nodes:
        make_certificate(nodes.folder)
        yield nodes
