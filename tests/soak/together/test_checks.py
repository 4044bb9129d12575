"""Each check of the run accepts correct behaviour and reports a violation."""

import json
from collections import Counter
from dataclasses import replace
from random import Random
from types import SimpleNamespace

import pytest
from attached import upload
from hubs import Host
from real_nodes import wait_until
from soak.ledger import Reading, Write
from soak.together import checks, redis_writes, tree_writes
from soak.together.buckets import INDEX, INDEX_DEFINITION, Bucket, Entry, TreeBucket, flatten
from soak.together.fleet import unhealthy
from soak.together.outcomes import Refused
from soak.together.rounds import REQUIRED

SPACE = '[[spaces]]\nname = "s"\nhistory = "full"\n'


@pytest.fixture
def node(tmp_path_factory):
    with Host(tmp_path_factory.mktemp("together"), "a", SPACE) as host:
        host.ask("create_index", space="s", index=INDEX, definition=INDEX_DEFINITION)
        yield host


def written(node, *kinds):
    """A verified bucket, in which the labels w0, w1, ... have these kinds."""
    bucket = TreeBucket("s", "b0")
    for number, kind in enumerate(kinds):
        attempt = tree_writes.write(node, bucket, kind, f"w{number}", Random(number))
        bucket.pending.append(Entry(f"w{number}", kind, node.name, *attempt))
        bucket.book()
        reading = bucket.read(node)
        assert list(bucket.ledger.problems(reading)) == []
        bucket.settle(reading)
    return bucket


def test_lost_repeated_and_resurrected_writes_are_found(node):
    bucket = written(node, "note", "deletion", "order", "lease")
    node.put("s", "/buckets/b0/note/w0", "back")
    node.write("s", {"op": "push", "path": "/buckets/b0/list:order", "value": "w2"})
    node.write("s", {"op": "expire", "path": "/buckets/b0/lease/w3", "at_ms": 1})
    assert list(bucket.ledger.problems(bucket.read(node))) == [
        "lease/w3 is lost",
        "note/w0 exists after its deletion or expiry",
        "order/w2 has the wrong value '2'",
    ]


def test_the_index_must_match_the_notes(node):
    bucket = written(node, "note", "edit", "note")
    assert list(checks.search(bucket, node)) == []
    node.put("s", "/buckets/b0/note/w0", "other words")
    assert list(checks.search(bucket, node)) == [
        "the index and the state differ in ['note/w0']",
        "a search for w1 finds []",
    ]


def test_the_history_must_have_every_event(node):
    bucket = written(node, "note", "line")
    assert list(checks.history(bucket, node)) == []
    bucket.events.append(replace(bucket.events[0], label="w9"))
    assert list(checks.history(bucket, node)) == ["the history lacks 1 events, such as ['w9 of a']"]


def test_an_attachment_must_have_its_content(node):
    bucket = written(node, "file")
    assert list(checks.attachments(bucket, node, ["file/w0"])) == []
    bucket.verified["file/w0"] = upload(node, b"other")
    assert list(checks.attachments(bucket, node, ["file/w0"])) == ["file/w0 has the wrong content"]
    bucket.verified["file/w0"] = "nothing"
    assert "cannot be read" in next(checks.attachments(bucket, node, ["file/w0"]))


def test_an_expired_entry_must_be_deleted(node):
    bucket = written(node, "note", "session")
    del bucket.verified["session/w1"]  # as if it were hidden
    assert list(checks.undeleted(bucket, node)) == [
        "expired entries are not deleted: ['session/w1']"
    ]
    node.write("s", {"op": "expire", "path": "/buckets/b0/session/w1", "at_ms": 1})
    wait_until(lambda: not list(checks.undeleted(bucket, node)), "the deletion")


def test_spending_without_rights_is_refused(node):
    node.write("s", {"op": "bound", "path": tree_writes.BUDGET, "value": 0})
    with pytest.raises(Refused, match="no rights"):
        written(node, "spending")


class Remembering(Bucket):
    """Its nodes are dictionaries of values, and their events are the labels in those."""

    def values(self, node):
        return node

    def recorded(self, node, entries, timeout_ms=0):
        return set(node.values())


def test_only_what_no_other_disk_or_the_backup_has_may_be_lost():
    bucket = Remembering("s", "b0")
    for number, (writer, ended) in enumerate([("a", 1), ("a", 3), ("a", 3), ("b", 3)]):
        write = Write(f"note/w{number}", f"w{number}", increment=0)
        bucket.pending.append(Entry(write.value, "note", writer, write, True, ended))
    survivor = {"note/w1": "w1"}
    at_risk = bucket.at_risk(SimpleNamespace(name="a"), backup_began=2)
    bucket.excuse(at_risk, [survivor], [survivor])
    bucket.book()
    problems = list(bucket.ledger.problems(Reading({}, 0, 0)))
    assert problems == ["note/w0 is lost", "note/w1 is lost", "note/w3 is lost"]
    assert [entry.label for entry in bucket.events] == ["w0", "w1", "w3"]


@pytest.mark.parametrize("kind", redis_writes.UNITS)
def test_a_counter_shows_each_lost_or_repeated_increment(kind):
    bucket = redis_writes.RedisBucket("redis", "r0", {})
    amounts = []
    for number in range(3):
        words, write = redis_writes.command(bucket, kind, f"w{number}", Random(1))
        amounts.append(float(words[-1]))
        bucket.ledger.attempt(write)
        bucket.ledger.acknowledge(write)

    def problems(total):
        found = list(redis_writes.increments_in(kind, {"0": str(total)}))
        return list(bucket.ledger.problems(Reading(flatten({kind: found}), 0, 0)))

    assert problems(sum(amounts)) == []
    assert problems(sum(amounts) - amounts[1]) == [f"{kind}/1 is lost"]
    assert all(problems(sum(amounts) + error) for error in [*amounts, 0.1])


def test_replicas_must_be_equal_and_durable():
    status = {"clock": {"r": 2}, "durable_clock": {"r": 2}, "hash": "1"}
    assert list(checks.divergent("s", {"a": status, "b": status})) == []
    behind = status | {"clock": {"r": 1}, "durable_clock": {"r": 1}}
    for other in None, behind, status | {"hash": "2"}, status | {"durable_clock": {}}:
        assert len(list(checks.divergent("s", {"a": status, "b": other}))) == 1


def test_a_budget_must_add_up_and_hold():
    def problems(left, rights, spent, overspending=0):
        return list(checks.budget(left, rights, 4, spent, overspending))

    assert problems(left=0, rights=0, spent=4) == []
    assert problems(left=1, rights=1, spent=4) == ["the budget is 1 after 4 of 4 were spent"]
    assert problems(left=-1, rights=0, spent=5) == ["5 of 4 were spent"]
    assert problems(left=1, rights=2, spent=3) == ["1 rights were spent twice"]
    assert problems(left=-1, rights=0, spent=5, overspending=1) == []


def test_writes_are_held_only_and_always_for_the_documented_reasons():
    lost = {"reason": "lost_by_hubs", "space": "catalogue", "path": "/note/w1", "value": "w1"}
    assert list(checks.held_writes([lost], required=["w1"])) == []
    assert "are not held: ['w2']" in next(checks.held_writes([lost], required=["w2"]))
    for change in {"space": "shop-1"}, {"reason": "diverged"}, {"reason": "entry_expired"}:
        assert "without cause" in next(checks.held_writes([lost | change], required=[]))


def test_nodes_must_be_healthy_and_devices_synced():
    health = {"healthy": False, "reasons": ["no peer is reachable"]}
    sick = SimpleNamespace(name="a", check_running=lambda: None, ask=lambda _: health)
    assert list(unhealthy([sick])) == ["a is unhealthy: ['no peer is reachable']"]

    def hubs(*states):
        return [[{"name": "shop-1", "state": state, "reason": ""}] for state in states]

    assert list(checks.unsynced(hubs("elsewhere", "synced"), set())) == []
    assert "shop-1 is not synced" in next(checks.unsynced(hubs("elsewhere", "behind"), set()))


def test_memory_and_logs():
    assert list(checks.memory(64, 64)) == [] != list(checks.memory(65, 64))
    full, diverged = (
        json.dumps({"level": "error", "event": event}) + "\n"
        for event in ("store_refuses", "divergence")
    )
    assert list(checks.log(full, had_full_disk=True)) == []
    assert list(checks.log(full, had_full_disk=False)) != []
    assert list(checks.log(diverged, had_full_disk=True)) != []


def test_every_fault_and_workload_must_happen():
    happened = Counter(REQUIRED)
    assert list(checks.omissions(REQUIRED, happened)) == []
    happened["restore of a hub"] = 0
    assert list(checks.omissions(REQUIRED, happened)) == ["this never happened: restore of a hub"]
