import time

import pytest
from cluster import URLS, A, B, synchronize, worker
from huey import PriorityRedisHuey, RedisHuey
from huey.exceptions import TaskException, TaskLockedException
from huey_app import add, count, flaky, huey, meet, now
from real_nodes import PATIENCE

WAIT = {"blocking": True, "timeout": PATIENCE, "max_delay": 0.05}
LARGE = "x" * 100_000


@pytest.fixture(scope="module")
def consumers():
    command = "huey.bin.huey_consumer", "huey_app.huey", "--quiet"
    with worker(A, *command), worker(B, *command):
        yield


def test_every_node_has_a_consumer_and_each_task_runs_once(consumers):
    assert {result.get(**WAIT) for result in [meet(), meet()]} == set(URLS)
    results = [count() for _ in range(50)]
    assert sorted(result.get(**WAIT) for result in results) == list(range(1, 51))


def test_every_node_returns_results_and_errors(consumers):
    assert huey.enqueue(add.s(1, 2).then(add, 10)).get(**WAIT) == [3, 13]
    with pytest.raises(TaskException, match="TypeError"):
        add(1, "text").get(**WAIT)


def test_every_node_retries_and_delays_also_large_tasks(consumers):
    due = time.time() + 0.5
    retried, delayed = flaky(), now.schedule(delay=0.5)
    large = add.schedule((LARGE, "y"), delay=0.5)
    assert retried.get(**WAIT) == 3
    assert delayed.get(**WAIT) >= due
    assert large.get(**WAIT) == LARGE + "y"


def test_every_node_takes_a_large_task_with_a_priority():
    a, b = (PriorityRedisHuey("priority", url=url).storage for url in URLS)
    a.enqueue(b"later", priority=1)
    a.enqueue(LARGE.encode(), priority=2)
    synchronize()
    assert [b.dequeue(), a.dequeue()] == [LARGE.encode(), b"later"]


def test_every_node_respects_the_lock_of_a_task():
    other = RedisHuey("main", url=B)
    with huey.lock_task("report"), pytest.raises(TaskLockedException), other.lock_task("report"):
        pass
    synchronize()
    assert not other.is_locked("report")
