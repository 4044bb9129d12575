from concurrent.futures import ThreadPoolExecutor

import pytest
import redis
from cluster import LOCAL_URLS, URLS, partition, synchronize
from limits import parse
from limits.storage import RedisStorage
from limits.strategies import STRATEGIES
from real_nodes import wait_until

LIMIT = parse("10/hour")
WINDOWS = ["fixed-window", "moving-window"]


def limiter(strategy, url):
    return STRATEGIES[strategy](RedisStorage(url, key_prefix=strategy))


@pytest.mark.parametrize("strategy", STRATEGIES)
def test_every_node_admits_exactly_the_limit(strategy):
    a, b = (limiter(strategy, url) for url in URLS)
    with ThreadPoolExecutor(4) as pool:
        assert sum(pool.map(lambda each: each.hit(LIMIT, "exact"), [a, b] * 15)) == 10
    synchronize()
    a.clear(LIMIT, "exact")
    assert a.hit(LIMIT, "exact", cost=3)
    assert a.get_window_stats(LIMIT, "exact").remaining == 7
    assert a.storage.reset() == 1


@pytest.mark.parametrize("strategy", STRATEGIES)
def test_every_node_admits_again_in_the_next_window(strategy):
    a, b = (limiter(strategy, url) for url in URLS)
    limit = parse("1/second")
    wait_until(lambda: not a.hit(limit, "next"), "a refusal")
    wait_until(lambda: b.hit(limit, "next"), "the next window")


@pytest.mark.parametrize("strategy", WINDOWS)
def test_local_rules_count_the_hits_of_both_sides_of_a_partition(strategy):
    a, b = (limiter(strategy, url) for url in LOCAL_URLS)

    def remaining():
        return {each.get_window_stats(LIMIT, "shared").remaining for each in (a, b)}

    for _window in range(2):
        for expected in 6, 2:  # first with a new key, then with one that both nodes have
            with partition():
                assert all(each.hit(LIMIT, "shared") for each in (a, a, b, b))
            assert remaining() == {expected}

        with partition():  # Each node admits what remains, so together they exceed the limit.
            for each in a, b:
                assert [each.hit(LIMIT, "shared") for _ in range(3)] == [True, True, False]
        assert not any(each.hit(LIMIT, "shared") for each in (a, b))

        synchronize()
        client = redis.from_url(LOCAL_URLS[0])
        [key] = client.keys(f"{strategy}:*shared*")
        assert 0 < client.ttl(key) <= 3600
        client.pexpire(key, 1)
        wait_until(lambda: remaining() == {10}, "the end of the window")


def test_local_rules_lose_hits_of_a_sliding_window_counter():
    a, b = (limiter("sliding-window-counter", url) for url in LOCAL_URLS)
    with partition():
        assert all(each.hit(LIMIT, "lost") for each in (a, a, b, b))
    assert a.get_window_stats(LIMIT, "lost").remaining > 6
