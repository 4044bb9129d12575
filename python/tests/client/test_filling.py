"""A node that is opened on a new directory has its peer's data at the first call."""

import pytest

import rejoin


@pytest.fixture(params=[False, True], ids=["peers", "overlay"])
def settings(request):
    return {"overlay": {}} if request.param else {}


@pytest.fixture
def worker(tmp_path, settings):
    with rejoin.open(tmp_path / "hub", name="hub", **settings) as hub:
        hub.space("s")["user"] = "ada"
        peers = {"hub": hub.endpoint}
        with rejoin.open(tmp_path / "worker", name="worker", peers=peers, **settings) as node:
            yield node


def test_the_first_read_finds_the_data_of_the_peer(worker):
    assert worker.space("s")["user"].value() == "ada"


def test_the_first_condition_is_checked_against_the_data_of_the_peer(worker):
    with pytest.raises(rejoin.Conflict), worker.space("s").transaction() as t:
        t["user"].expect(rejoin.MISSING)
        t["user"] = "bob"


def test_a_space_that_the_peer_lacks_is_served(worker):
    assert worker.space("new").value() == {}
