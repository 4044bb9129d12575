from datetime import datetime, timedelta, timezone

import pytest
from celery import chord
from celery.exceptions import ChordError
from celery_app import connect
from cluster import A, B, partition, worker
from real_nodes import PATIENCE, wait_until


@pytest.fixture(scope="module")
def app():
    with worker(A, "celery_app", "worker", "--concurrency=2", "--hostname=main@a"):
        yield connect(A)


def test_one_node_returns_results_and_errors(app):
    results = [app.send_task("add", (number, 1)) for number in range(50)]
    assert [result.get(PATIENCE) for result in results] == list(range(1, 51))
    with pytest.raises(TypeError):
        app.send_task("add", (1, "text")).get(PATIENCE)


def test_one_node_retries_and_delays(app):
    assert app.send_task("flaky").get(PATIENCE) == 2
    due = datetime.now(timezone.utc) + timedelta(seconds=0.5)
    delayed = app.send_task("add", (1, 2), eta=due)
    assert delayed.get(PATIENCE) == 3
    assert delayed.date_done >= due


def test_one_node_runs_chains_and_chords(app):
    chain = app.signature("add", (1, 2)) | app.signature("add", (10,))
    assert chain.delay().get(PATIENCE) == 13
    parts = [app.signature("add", (number, number)) for number in range(10)]
    assert chord(parts, app.signature("total"), app=app).delay().get(PATIENCE) == 90


def test_no_node_takes_a_large_result_in_an_ordered_chord(app):
    def run(queue):
        parts = [app.signature("add", (text, "y"), queue=queue)]
        body = app.signature("add", (["z"],), queue=queue)
        return chord(parts, body, app=app).delay().get(PATIENCE)

    text = "x" * 100_000
    assert app.send_task("add", (text, "y")).get(PATIENCE) == text + "y"
    with pytest.raises(ChordError, match="ResponseError"):
        run("celery")

    options = "--pool=solo", "--without-mingle", "--queues=unordered", "--hostname=unordered@a"
    with worker(A, "celery_app", "--config=celery_unordered", "worker", *options):
        assert run("unordered") == [text + "y", "z"]


def test_one_node_controls_workers(app):
    replies = wait_until(lambda: app.control.ping(["main@a"]), "a reply from the worker")
    assert replies == [{"main@a": {"ok": "pong"}}]


def test_two_nodes_both_run_a_task():
    def solo(url, name):
        options = "--pool=solo", "--without-mingle", "--queues=twice", f"--hostname={name}"
        return worker(url, "celery_app", "worker", *options)

    on_a = connect(A).send_task("worker_name", queue="twice")
    with partition(), solo(A, "solo@a"), solo(B, "solo@b"):
        assert on_a.get(PATIENCE) == "solo@a"
        assert connect(B).AsyncResult(on_a.id).get(PATIENCE) == "solo@b"
