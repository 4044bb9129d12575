import os
import time

from huey import RedisHuey

huey = RedisHuey("main", url=os.environ["URL_A"], store_intermediate_errors=False)


@huey.task()
def add(x, y):
    return x + y


@huey.task()
def now():
    return time.time()


@huey.task(retries=2, retry_delay=0.05)
def flaky():
    attempt = huey.storage.conn.incr("attempts")
    if attempt < 3:
        raise RuntimeError("not yet")
    return attempt
