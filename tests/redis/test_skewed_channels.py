"""Pub/sub between nodes whose wall clocks disagree by less than `clock_ahead_max`."""

import os
from unittest.mock import patch

import pytest
from fake_clocks import clock_from_file, fake_clock
from real_nodes import wait_until
from redis_calls import call, plain
from redis_servers import RedisNode
from resp import Connection


def wait_for_channels(*nodes):
    """The nodes have exchanged all packets when each counts the other's new subscriber."""
    for here, there in nodes, nodes[::-1]:
        with Connection(here.port) as subscriber, Connection(there.port) as asker:
            name = os.urandom(8).hex()
            call(subscriber, "SUBSCRIBE", name)
            wait_until(lambda: call(asker, "PUBSUB", "NUMSUB", name)[1] == 1)  # noqa: B023


@pytest.mark.parametrize("seconds", [-50, 50])
def test_messages_arrive_in_both_directions_also_after_a_step(tmp_path, seconds):
    clock = tmp_path / "clock"
    clock.write_text(f"{seconds:+}\n")
    with RedisNode(tmp_path, "a") as a, clock_from_file(clock), RedisNode(tmp_path, "b") as b:
        a.dial(b)
        wait_for_channels(a, b)
        for offset in seconds, -seconds:
            clock.with_suffix(".new").write_text(f"{offset:+}\n")
            clock.with_suffix(".new").replace(clock)
            for here, there in (a, b), (b, a):
                with Connection(here.port) as publisher, Connection(there.port) as subscriber:
                    call(subscriber, "SUBSCRIBE", "news")
                    call(publisher, "PUBLISH", "news", "hello")
                    assert plain(subscriber.receive()) == ["message", "news", "hello"]


def test_a_message_that_a_partition_has_delayed_is_dropped(tmp_path):
    def time_ms():
        return a.ask("hello")["time_ms"]

    with (
        patch.dict(os.environ, fake_clock("+0 x5")),
        RedisNode(tmp_path, "a") as a,
        RedisNode(tmp_path, "b") as b,
        Connection(a.port) as publisher,
        Connection(b.port) as subscriber,
    ):
        a.dial(b)
        call(subscriber, "SUBSCRIBE", "news")
        wait_for_channels(a, b)
        call(publisher, "PUBLISH", "news", "first")
        assert plain(subscriber.receive()) == ["message", "news", "first"]
        a.ask("link", peer="b", up=False)
        call(publisher, "PUBLISH", "news", "late")
        too_late = time_ms() + 15_000
        wait_until(lambda: time_ms() > too_late)
        a.ask("link", peer="b", up=True)
        wait_for_channels(a, b)
        call(publisher, "PUBLISH", "news", "in time")
        assert plain(subscriber.receive()) == ["message", "news", "in time"]
