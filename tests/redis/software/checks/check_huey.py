import time

import pytest
from cluster import URLS, A, partition, worker
from huey import PriorityRedisHuey, RedisHuey
from huey.exceptions import TaskException, TaskLockedException
from huey_app import add, flaky, huey, now
from real_nodes import PATIENCE
from redis import ResponseError

WAIT = {"blocking": True, "timeout": PATIENCE, "max_delay": 0.05}


@pytest.fixture(scope="module")
def consumer():
    with worker(A, "huey.bin.huey_consumer", "huey_app.huey", "--workers=2", "--quiet"):
        yield


def test_one_node_returns_results_and_errors(consumer):
    assert add.map((number, 1) for number in range(50)).get(**WAIT) == list(range(1, 51))
    assert huey.enqueue(add.s(1, 2).then(add, 10)).get(**WAIT) == [3, 13]
    with pytest.raises(TaskException, match="TypeError"):
        add(1, "text").get(**WAIT)


def test_one_node_retries_and_delays(consumer):
    due = time.time() + 0.5
    retried, delayed = flaky(), now.schedule(delay=0.5)
    assert retried.get(**WAIT) == 3
    assert delayed.get(**WAIT) >= due


def test_no_node_takes_a_large_task_with_a_delay_or_priority(consumer):
    text = "x" * 100_000
    assert add(text, "y").get(**WAIT) == text + "y"
    with pytest.raises(ResponseError, match="4096"):
        huey.add_schedule(add.s(text, "y"))  # as the consumer does with a task that is not due
    with pytest.raises(ResponseError, match="4096"):
        PriorityRedisHuey("priority", url=A).storage.enqueue(text.encode())


def test_one_node_locks_a_task():
    with huey.lock_task("report"), pytest.raises(TaskLockedException), huey.lock_task("report"):
        pass
    assert not huey.is_locked("report")


def test_two_nodes_both_deliver_a_task():
    queues = [RedisHuey("twice", url=url).storage for url in URLS]
    queues[0].enqueue(b"task")
    with partition():
        assert [queue.dequeue() for queue in queues] == [b"task", b"task"]
