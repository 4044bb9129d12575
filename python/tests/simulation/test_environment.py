"""Time, threads and randomness of a simulated application."""

import asyncio
import os
import queue
import random
import secrets
import threading
import time
import uuid
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime, timezone

import pytest

import rejoin
from rejoin.testing.simulation import NotSimulated


def test_all_clocks_follow_virtual_time(run):
    def clocks():
        loop_time = asyncio.get_running_loop().time()
        return time.time(), time.monotonic(), datetime.now(timezone.utc).timestamp(), loop_time

    async def application(sim):
        before = clocks()
        await asyncio.sleep(3000)
        await asyncio.to_thread(time.sleep, 600)
        assert clocks() == pytest.approx([each + 3600 for each in before], abs=1e-3)
        assert sim.now == 3600

    assert run(application, duration="2h").simulated_seconds >= 3600


def test_a_run_leaves_the_process_as_it_was(run):
    def state():
        return time.sleep, threading.Lock, os.urandom, random.getstate(), dict(os.environ)

    async def application(sim):
        threading.Thread(target=time.sleep, args=[1e6]).start()
        asyncio.create_task(asyncio.sleep(1e6))  # noqa: RUF006

    before, threads, started = state(), threading.active_count(), time.time()
    run(application)
    assert (state(), threading.active_count()) == (before, threads)
    assert 0 <= time.time() - started < 600


def test_ids_and_the_order_of_threads_depend_only_on_the_seed(run):
    seen = {}

    async def application(sim):
        results = queue.Queue()

        def work(number):
            time.sleep(random.random())
            results.put((number, uuid.uuid4(), secrets.token_hex(), random.Random().random()))

        with ThreadPoolExecutor(4) as pool:
            list(pool.map(work, range(8)))
        seen.setdefault(sim.seed, []).append([results.get() for _ in range(8)])

    run(application, seeds=2)
    assert seen[1][0] == seen[1][1] != seen[2][0] == seen[2][1]


def test_twice_names_the_first_step_that_differs(failure_of):
    runs = iter(range(100))

    async def application(sim):
        await asyncio.sleep(7)
        sim.note(f"run {next(runs)}")

    failure = failure_of(application)
    assert failure.violated == "the same seed gives the same run"
    assert "first run:  7.000000" in str(failure) and "REJOIN_SEED=1 REJOIN_TWICE=1" in str(failure)


@pytest.mark.parametrize(
    "call",
    [
        lambda: asyncio.open_connection("127.0.0.1", 1),
        lambda: rejoin.aio.connect("http://127.0.0.1:1"),
    ],
)
def test_real_connections_are_refused(failure_of, call):
    async def application(sim):
        await call()

    assert failure_of(application, shrink_for=0).violated.startswith("NotSimulated at ")


def test_a_thread_that_blocks_in_real_time_is_reported_with_its_line(run):
    outside = threading.Lock()

    async def application(sim):
        outside.acquire()

    with outside, pytest.raises(NotSimulated, match=r"outside\.acquire\(\)"):
        run(application, stall_timeout=0.5)
