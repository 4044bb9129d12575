from concurrent.futures import ThreadPoolExecutor

import pytest
import redis
from cluster import URLS, A, partition
from real_nodes import PATIENCE, wait_until
from redis.exceptions import LockNotOwnedError


def test_one_node_excludes_other_holders():
    client = redis.from_url(A)

    def increment(_):
        with client.lock("counter-lock", sleep=0.005, blocking_timeout=PATIENCE):
            client.set("counter", int(client.get("counter") or 0) + 1)

    with ThreadPoolExecutor(4) as pool:
        list(pool.map(increment, range(40)))
    assert client.get("counter") == b"40"
    assert not client.exists("counter-lock")


def test_one_node_extends_and_expires_a_lock():
    client = redis.from_url(A)
    first, second = (client.lock("lease", timeout=1000) for _ in range(2))
    assert first.acquire(blocking=False)
    assert not second.acquire(blocking=False)
    first.extend(1000)
    assert client.ttl("lease") > 1000
    first.reacquire()
    assert 0 < client.ttl("lease") <= 1000

    first.extend(0.01, replace_ttl=True)
    wait_until(lambda: second.acquire(blocking=False), "the expiry of the lock")
    with pytest.raises(LockNotOwnedError):
        first.release()
    assert second.owned()


def test_two_nodes_both_grant_the_lock():
    with partition():
        assert all(redis.from_url(url).lock("twice").acquire(blocking=False) for url in URLS)
