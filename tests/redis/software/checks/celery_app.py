import os
import sys

from celery import Celery, shared_task


def connect(url):
    return Celery(broker=url, backend=url, set_as_current=False)


@shared_task(name="add")
def add(x, y):
    return x + y


@shared_task(name="total")
def total(numbers):
    return sum(numbers)


@shared_task(name="flaky", bind=True, acks_late=True)
def flaky(self):
    if self.request.retries < 2:
        raise self.retry(countdown=0.05)
    return self.request.retries


@shared_task(name="count", bind=True)
def count(self, key):
    return self.backend.client.incr(key)


if __name__ == "__main__":
    connect(os.environ["WORKER_URL"]).start(sys.argv[1:])
