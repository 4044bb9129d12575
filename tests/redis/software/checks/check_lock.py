from concurrent.futures import ThreadPoolExecutor

import pytest
import redis
from cluster import URLS, synchronize
from real_nodes import PATIENCE, wait_until
from redis.exceptions import LockNotOwnedError


def test_every_node_excludes_other_holders_and_sees_their_writes():
    a, b = map(redis.from_url, URLS)

    def increment(client):
        with client.lock("counter-lock", sleep=0.005, blocking_timeout=PATIENCE):
            client.set("counter", int(client.get("counter") or 0) + 1)

    with ThreadPoolExecutor(4) as pool:
        list(pool.map(increment, [a, b] * 20))
    synchronize()
    assert a.get("counter") == b"40"
    assert not a.exists("counter-lock")


def test_every_node_extends_and_expires_a_lock():
    a, b = map(redis.from_url, URLS)
    first, second = (client.lock("lease", timeout=1000) for client in (a, b))
    assert first.acquire(blocking=False)
    assert not second.acquire(blocking=False)
    first.extend(1000)
    assert a.ttl("lease") > 1000
    first.reacquire()
    assert 0 < a.ttl("lease") <= 1000

    first.extend(0.01, replace_ttl=True)
    wait_until(lambda: second.acquire(blocking=False), "the expiry of the lock")
    with pytest.raises(LockNotOwnedError):
        first.release()
    assert second.owned()
