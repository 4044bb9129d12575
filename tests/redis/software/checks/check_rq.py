from datetime import datetime, timedelta, timezone

import pytest
import redis
from cluster import URLS, A, B, worker
from real_nodes import wait_until
from rq import Queue, Repeat, Retry, Worker
from rq_jobs import add, count, flaky, meet


@pytest.fixture(scope="module")
def queue():
    command = "rq.cli", "worker", "--with-scheduler", "--quiet"
    with worker(A, *command, "--url", A, "--name=a"), worker(B, *command, "--url", B, "--name=b"):
        yield Queue(connection=redis.from_url(A))


def result(job):
    wait_until(lambda: job.get_status() == "finished", f"the end of {job.description}")
    return job.return_value(refresh=True)


def test_every_node_has_a_worker_and_each_job_runs_once(queue):
    assert {result(job) for job in [queue.enqueue(meet), queue.enqueue(meet)]} == set(URLS)
    assert {each.name for each in Worker.all(queue=queue)} == {"a", "b"}
    jobs = [queue.enqueue(count, "runs") for _ in range(10)]
    assert sorted(map(result, jobs)) == list(range(1, 11))


def test_every_node_returns_results_and_errors(queue):
    assert result(queue.enqueue(add, 1, 2)) == 3
    failing = queue.enqueue(add, 1, "text")
    assert "TypeError" in wait_until(failing.latest_result, "the failure").exc_string
    wait_until(lambda: failing in queue.failed_job_registry, "the registry of failed jobs")


def test_every_node_retries_and_resolves_dependencies(queue):
    first = queue.enqueue(flaky, retry=Retry(max=2))
    second = queue.enqueue(add, 1, 2, depends_on=first)
    assert result(second) == 3
    assert result(first) == 3


def test_every_node_schedules_and_repeats(queue):
    due = datetime.now(timezone.utc).replace(microsecond=0) + timedelta(seconds=2)
    delayed = queue.enqueue_at(due, add, 1, 2)
    queue.enqueue(count, "repeats", repeat=Repeat(times=2, interval=1))
    assert result(delayed) == 3
    assert delayed.latest_result().created_at >= due
    wait_until(lambda: queue.connection.get("repeats") == b"3", "the repetitions")
