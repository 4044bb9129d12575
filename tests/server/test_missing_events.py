"""History queries wait for events that a node received only as state."""

import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from fleet import DURABLE, Fleet
from real_nodes import put, wait_until

QUICK = "exchange_interval_ms = 100"
HISTORY = 'history = "full"'


@pytest.fixture
def fleet(tmp_path_factory):
    with Fleet(tmp_path_factory.mktemp("fleet")) as nodes:
        yield nodes


def test_queries_right_after_a_partition_see_the_events_of_both_sides(fleet):
    a, b = (fleet.add(name, QUICK, space=HISTORY) for name in "ab")
    for number in range(10):
        b.ask("link", peer="a", up=False)
        # So many that the state is cheaper to send than the events.
        for _ in a.write_each(put("/x", [number, value]) for value in range(50)):
            pass
        token = a.write(put("/x", "a"), note=f"round {number}", wait=DURABLE)["token"]
        b.write(put("/y", number), author="b")
        b.ask("link", peer="a", up=True)
        b.ask("wait_token", token=token)
        if number % 2:
            assert b.ask("undo", space="s", author="b")["cells"] == 1
        events = b.ask("history", space="s", path="/x", limit=1)["events"]
        assert events[0]["note"] == f"round {number}"


def test_a_query_waits_up_to_its_timeout_for_the_only_node_that_has_the_events(fleet):
    a = fleet.add("a", QUICK, space=HISTORY)
    early = a.write(put("/x", "early"))["token"]
    for _ in a.write_each(put("/x", value) for value in range(50)):
        pass
    a.stop()
    a.start()
    fleet.add("relay", QUICK)
    fleet.agree()
    a.stop()
    c = fleet.add("c", QUICK, space=HISTORY)
    wait_until(lambda: c.get() == {"x": 49}, "the state")

    began = time.monotonic()
    refused = c.answer("at", space="s", version=early, timeout_ms=700)
    assert "without their events" in refused["error"]["message"]
    assert time.monotonic() - began >= 0.7

    with ThreadPoolExecutor() as pool:
        waiting = pool.submit(c.ask, "at", space="s", version=early, timeout_ms=50_000)
        a.start()
        assert waiting.result()["json"] == {"x": "early"}
