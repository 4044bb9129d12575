import os
import time

from huey import RedisHuey
from real_nodes import wait_until

URL = os.environ.get("WORKER_URL", os.environ["URL_A"])
huey = RedisHuey("main", url=URL, store_intermediate_errors=False)


@huey.task()
def add(x, y):
    return x + y


@huey.task()
def meet():
    """Ends only when a second worker runs it too."""
    huey.storage.conn.incr("met")
    wait_until(lambda: huey.storage.conn.get("met") == b"2", "the other worker")
    return URL


@huey.task()
def count():
    return huey.storage.conn.incr("runs")


@huey.task()
def now():
    return time.time()


@huey.task(retries=2, retry_delay=0.05)
def flaky():
    attempt = huey.storage.conn.incr("attempts")
    if attempt < 3:
        raise RuntimeError("not yet")
    return attempt
