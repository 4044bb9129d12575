from datetime import datetime, timedelta, timezone

import pytest
import redis
from cluster import URLS, A, partition, worker
from real_nodes import wait_until
from rq import Queue, Repeat, Retry, SimpleWorker, Worker
from rq_jobs import add, count, flaky


@pytest.fixture(scope="module")
def queue():
    with worker(A, "rq.cli", "worker", "--url", A, "--with-scheduler", "--name=main", "--quiet"):
        yield Queue(connection=redis.from_url(A))


def result(job):
    wait_until(lambda: job.get_status() == "finished", f"the end of {job.description}")
    return job.return_value(refresh=True)


def test_one_node_returns_results_and_errors(queue):
    jobs = [queue.enqueue(add, number, 1) for number in range(10)]
    assert [result(job) for job in jobs] == list(range(1, 11))
    failing = queue.enqueue(add, 1, "text")
    assert "TypeError" in wait_until(failing.latest_result, "the failure").exc_string
    wait_until(lambda: failing in queue.failed_job_registry, "the registry of failed jobs")
    assert [each.name for each in Worker.all(queue=queue)] == ["main"]


def test_one_node_retries_and_resolves_dependencies(queue):
    first = queue.enqueue(flaky, retry=Retry(max=2))
    second = queue.enqueue(add, 1, 2, depends_on=first)
    assert result(second) == 3
    assert result(first) == 3


def test_one_node_schedules_and_repeats(queue):
    due = datetime.now(timezone.utc).replace(microsecond=0) + timedelta(seconds=2)
    delayed = queue.enqueue_at(due, add, 1, 2)
    queue.enqueue(count, "repeats", repeat=Repeat(times=2, interval=1))
    assert result(delayed) == 3
    assert delayed.latest_result().created_at >= due
    wait_until(lambda: queue.connection.get("repeats") == b"3", "the repetitions")


def test_two_nodes_both_run_a_job():
    queues = [Queue("twice", connection=redis.from_url(url)) for url in URLS]
    queues[0].enqueue(count, "runs")
    with partition():
        for queue in queues:
            SimpleWorker([queue], connection=queue.connection).work(burst=True)
    assert queues[0].connection.get("runs") == b"2"
