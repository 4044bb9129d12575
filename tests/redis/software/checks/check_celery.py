from datetime import datetime, timedelta, timezone

import pytest
from celery import chord
from celery_app import connect
from cluster import A, B, worker
from real_nodes import PATIENCE, wait_until


@pytest.fixture(scope="module")
def app():
    """Both workers consume the default queue. Each also has a queue with the name of its node."""

    def start(url, node):
        options = "--concurrency=1", f"--queues=celery,{node}", f"--hostname=main@{node}"
        return worker(url, "celery_app", "worker", *options)

    with start(A, "a"), start(B, "b"):
        app = connect(A)
        for queue in "ab":
            assert app.send_task("add", (1, 2), queue=queue).get(PATIENCE) == 3
        yield app


def test_every_node_runs_each_task_once_and_returns_results_and_errors(app):
    results = [app.send_task("count", ("runs",)) for _ in range(50)]
    assert sorted(result.get(PATIENCE) for result in results) == list(range(1, 51))
    with pytest.raises(TypeError):
        app.send_task("add", (1, "text")).get(PATIENCE)


def test_every_node_retries_and_delays(app):
    assert app.send_task("flaky").get(PATIENCE) == 2
    due = datetime.now(timezone.utc) + timedelta(seconds=0.5)
    delayed = app.send_task("add", (1, 2), eta=due)
    assert delayed.get(PATIENCE) == 3
    assert delayed.date_done >= due


def test_every_node_runs_chains_and_chords(app):
    chain = app.signature("add", (1, 2), queue="b") | app.signature("add", (10,), queue="a")
    assert chain.delay().get(PATIENCE) == 13
    parts = [app.signature("add", (n, n), queue="ab"[n % 2]) for n in range(10)]
    assert chord(parts, app.signature("total"), app=app).delay().get(PATIENCE) == 90


def test_every_node_takes_a_large_result_in_a_chord(app):
    text = "x" * 100_000
    parts = [app.signature("add", (text, queue), queue=queue) for queue in "ab"]
    body = app.signature("add", (["z"],))
    assert chord(parts, body, app=app).delay().get(PATIENCE) == [text + "a", text + "b", "z"]


def test_every_node_controls_workers(app):
    wait_until(lambda: len(app.control.ping(["main@a", "main@b"])) == 2, "both workers' replies")
