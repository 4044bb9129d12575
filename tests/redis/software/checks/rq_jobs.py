from rq import get_current_job


def add(x, y):
    return x + y


def flaky():
    job = get_current_job()
    attempt = job.connection.incr(f"attempts:{job.id}")
    if attempt < 3:
        raise RuntimeError("not yet")
    return attempt


def count(key):
    return get_current_job().connection.incr(key)
