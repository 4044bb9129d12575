"""Each check of the soak test accepts correct behaviour and reports a violation."""

from itertools import islice

import pytest
from soak import checks
from soak.faults import FAULTS, PARTITIONS, schedule
from soak.ledger import Ledger, Reading, Write


def problems(ledger, during=(0, 0), **values):
    return list(ledger.problems(Reading(values, *during)))


def ledger_after(write, acknowledged=True):
    ledger = Ledger()
    ledger.settle(Reading({"a": "old", "count": 5}, 0, 0))
    ledger.attempt(write)
    if acknowledged:
        ledger.acknowledge(write)
    return ledger


def test_an_acknowledged_write_must_be_present():
    ledger = ledger_after(Write("a", "new"))
    assert problems(ledger, a="new", count=6) == []
    assert problems(ledger, count=6) == ["a is lost"]
    assert problems(ledger, a="old", count=6) == ["a has the wrong value 'old'"]
    assert problems(ledger, a="new", count=5) == ["the counter is 5, outside 6..6"]


def test_an_unacknowledged_write_applies_at_most_once_and_on_all_nodes_or_none():
    ledger = ledger_after(Write("a", "new"), acknowledged=False)
    assert problems(ledger, a="new", count=6) == problems(ledger, a="old", count=5) == []
    assert problems(ledger, count=7) == ["a is lost", "the counter is 7, outside 5..6"]
    ledger.settle(Reading({"a": "new", "count": 6}, 0, 0))
    assert len(problems(ledger, a="old", count=5)) == 2


def test_a_deleted_key_must_never_return():
    ledger = ledger_after(Write("a", None))
    for _ in range(2):
        assert problems(ledger, count=6) == []
        assert problems(ledger, a="old", count=6) == ["a exists after its deletion or expiry"]
        ledger.settle(Reading({"count": 6}, 0, 0))


@pytest.mark.parametrize(
    ("during", "may_exist", "may_be_absent"),
    [((98, 99), True, False), ((99, 101), True, True), ((101, 102), False, True)],
)
def test_a_key_must_expire_at_its_deadline(during, may_exist, may_be_absent):
    ledger = ledger_after(Write("a", "new", expires_ms=100))
    assert (not problems(ledger, during, a="new", count=6)) == may_exist
    assert (not problems(ledger, during, count=6)) == may_be_absent


def test_a_write_cannot_be_deleted_before_it_is_verified():
    with pytest.raises(ValueError):
        ledger_after(Write("b", "new")).attempt(Write("b", None))


@pytest.mark.parametrize("field", ["clock", "hash"])
def test_nodes_must_have_equal_states(field):
    same = {"clock": 1, "hash": 1}
    found = checks.differences({"n0": same, "n1": same, "n2": same | {field: 2}})
    assert list(found) == [f"the {field} is 1 on n0 and 2 on n2"]


def test_divergence_is_found_in_metrics_and_logs():
    metrics = dict.fromkeys(checks.ZERO_METRICS, 0) | {"rejoin_divergences_total": 1}
    assert list(checks.failure_metrics(metrics)) == ["rejoin_divergences_total is 1"]
    lines = ['{"level":"warn"}', '{"level":"error","event":"divergence"}', "Aborted", '{"lev']
    assert list(checks.logged_errors("\n".join(lines))) == lines[1:3]


def test_an_interface_that_is_idle_or_often_fails_is_reported():
    found = checks.idle_interfaces({"a": 90, "b": 0, "c": 60}, {"a": 10, "b": 0, "c": 40})
    assert [problem[0] for problem in found] == ["b", "c"]


@pytest.mark.parametrize("field", checks.Usage._fields)
def test_steady_growth_is_a_leak_but_warming_up_and_a_spike_are_not(field):
    def growth(values):
        return list(checks.growth([checks.Usage(9, 9, 9)._replace(**{field: v}) for v in values]))

    assert growth(range(100, 118, 2)) == [f"{field} grew from 108 to 114"]
    assert growth([10, 50, 90, 100, 100, 100, 101, 101, 900]) == []


def test_a_problem_fails_the_run_only_if_it_persists():
    checks.eventually("n0", [[], ["behind"]].pop)
    with pytest.raises(AssertionError, match="n0: behind"):
        checks.eventually("n0", lambda: ["behind"], timeout=0)


def test_a_seed_repeats_its_faults_and_never_stops_the_first_node():
    faults = list(islice(schedule(1), 200))
    assert faults == list(islice(schedule(1), 200))
    assert {fault for fault, _ in faults[: len(FAULTS)]} == set(FAULTS)
    assert {fault for fault, node in faults if node == "n0"} == set(PARTITIONS)


def test_a_schedule_has_only_the_chosen_faults():
    assert {fault for fault, _ in islice(schedule(1, PARTITIONS), 20)} == set(PARTITIONS)
