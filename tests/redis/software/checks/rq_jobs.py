import os

from real_nodes import wait_until
from rq import get_current_job


def add(x, y):
    return x + y


def flaky():
    job = get_current_job()
    attempt = job.connection.incr(f"attempts:{job.id}")
    if attempt < 3:
        raise RuntimeError("not yet")
    return attempt


def meet():
    """Ends only when a second worker runs it too."""
    count("met")
    wait_until(lambda: get_current_job().connection.get("met") == b"2", "the other worker")
    return os.environ["WORKER_URL"]


def count(key):
    return get_current_job().connection.incr(key)
