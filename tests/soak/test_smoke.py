"""Short rounds on real nodes. The checks of growth and success rates need a long run."""

from contextlib import ExitStack

import pytest
from real_nodes import wait_until
from soak import probes
from soak.faults import FAULTS
from soak.rounds import Soak


@pytest.fixture
def soak(tmp_path_factory):
    with ExitStack() as stack:
        folder = tmp_path_factory.mktemp("soak")
        yield Soak(stack, folder, seed=1, rate=100, round_seconds=0.4, with_typescript=False)


def test_every_interface_survives_every_fault(soak):
    for _ in FAULTS:
        soak.run_round()
    soak.finish()
    assert set(soak.faults) == set(FAULTS)
    writers = {"admin", "http", "redis", "cli", "attachments"}
    assert set(+soak.work) == writers | {"watch", "search", "history", "metrics", "backup"}


def test_wrong_data_and_a_crash_are_reported(soak):
    soak.run_round()
    member = soak.members[0]
    receipt = member.space["round"].put(8)
    assert list(probes.history(member, receipt.token, 7)) == ["/round was 7, but the history has 8"]

    member.space["admin"]["stray"] = "soak"
    problem = "stray exists after its deletion or expiry"
    assert list(probes.search(member, soak.observed)) == [problem]
    wait_until(lambda: problem in soak.lasting_mirror.problems(), "the watch")
    with pytest.raises(AssertionError, match=f"restored/n0: {problem}"):
        probes.verify_backup(member, [soak.observed])
    with pytest.raises(AssertionError, match=problem):
        soak.verify()

    soak.members[1].kill()
    with pytest.raises(AssertionError, match="n1 exited with status -9"):
        soak.verify()
