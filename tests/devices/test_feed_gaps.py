"""A feed waits at a gap in the history for as long as a peer may fill it."""

import pytest
from fleet import DURABLE, Fleet
from real_nodes import put, wait_until

QUICK = "exchange_interval_ms = 100\npeer_timeout_ms = 1000"
FULL = 'history = "full"'


def read_feed(node, timeout_ms=0):
    return node.ask("feed", space="s", limit=1000, timeout_ms=timeout_ms)["steps"]


def kinds(steps):
    return ["missing" if "missing" in step else "event" for step in steps]


def restart(node):
    """It can then send its writes only as a state."""
    node.stop()
    node.start()


@pytest.fixture
def stalled(fleet: Fleet):
    """A reader with a gap, and the stopped node that has its three events."""
    writer = fleet.add("writer", QUICK, space=FULL)
    relay = fleet.add("relay", QUICK)
    reader = fleet.add("reader", QUICK, space=FULL)
    fleet.meet()
    reader.stop()
    for value in range(3):
        writer.write(put("/k", value), wait={"peers": 1})
    writer.stop()
    restart(relay)
    reader.start()
    wait_until(lambda: reader.get() == {"k": 2}, "the state")
    reader.write(put("/later", 1), wait=DURABLE)
    return reader, writer


def test_a_feed_waits_for_an_unreachable_member_also_after_a_restart(stalled):
    reader, writer = stalled
    assert read_feed(reader, timeout_ms=300) == []
    restart(reader)
    wait_until(lambda: "feeds wait for missing events" in reader.log(), "the warning")
    assert read_feed(reader, timeout_ms=300) == []
    writer.start()
    wait_until(lambda: len(read_feed(reader)) == 4, "the events")
    assert kinds(read_feed(reader)) == ["event"] * 4


def test_a_feed_reports_the_gap_when_that_member_is_removed(stalled):
    reader, writer = stalled
    reader.stop()
    config = reader.config_file.read_text()
    reader.config_file.write_text(config.replace(f'writer = "{writer.endpoint}"\n', ""))
    reader.start()
    assert read_feed(reader, timeout_ms=300) == []
    reader.ask("remove_member", member=writer.name)
    assert kinds(read_feed(reader, timeout_ms=30_000)) == ["missing", "event"]


def test_a_feed_reports_events_that_no_member_has(fleet: Fleet):
    writer = fleet.add("writer", QUICK)
    writer.write(put("/k", 1), wait=DURABLE)
    restart(writer)
    reader = fleet.add("reader", QUICK, space=FULL)
    wait_until(lambda: reader.get() == {"k": 1}, "the state")
    assert kinds(read_feed(reader)) == ["missing"]
