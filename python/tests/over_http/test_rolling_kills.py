"""A service writes through three nodes behind nginx while one after another is killed."""

import itertools
import os
import threading
from collections import Counter
from concurrent.futures import ThreadPoolExecutor

import pytest
from proxies import nginx

import rejoin

ROUNDS = int(os.environ.get("REJOIN_KILL_ROUNDS", "1"))
WRITERS = 4
WRITES_PER_PHASE = 40


@pytest.mark.parametrize("is_balanced", [True, False], ids=["nginx", "three URLs"])
def test_no_acknowledged_write_is_lost_or_doubled(
    cluster, connect, eventually, tmp_path, is_balanced
):
    nodes = cluster("abc")
    upstream = "".join(f"server 127.0.0.1:{node.port} fail_timeout=1s;" for node in nodes)
    acknowledged, unknown, not_run = [], [], []
    end = threading.Event()

    def write(space, writer):
        for number in itertools.count():
            if end.is_set():
                return
            entry = f"{writer}-{number}"
            try:
                with space.transaction() as t:
                    t.log("entries").append(entry)
                    t.counter("count").add(1)
                    t["last"][writer] = entry
            except rejoin.OutcomeUnknown:
                unknown.append(entry)
                continue
            except rejoin.CausalTimeout:
                not_run.append(entry)
                continue
            acknowledged.append(entry)
            try:
                last = space["last"][writer].value()
            except rejoin.CausalTimeout:
                continue
            assert last == entry or last in unknown

    def progress():
        goal = len(acknowledged) + WRITES_PER_PHASE
        eventually(lambda: len(acknowledged) >= goal or any(job.done() for job in jobs))

    location = "location / { proxy_pass http://nodes; proxy_set_header Host $host; }"
    with (
        nginx(tmp_path, location, f"upstream nodes {{ {upstream} }}") as port,
        ThreadPoolExecutor(WRITERS) as threads,
    ):
        urls = [f"http://127.0.0.1:{port}"] if is_balanced else nodes
        space = connect(*urls, rule="writer", retry_for=3).space("s", wait=1)
        jobs = [threads.submit(write, space, f"w{number}") for number in range(WRITERS)]
        try:
            for node in nodes * ROUNDS:
                progress()
                node.kill()
                progress()
                node.start()
            progress()
        finally:
            end.set()
        for job in jobs:
            job.result()

    def converged():
        hashes = {node.ask("status")["spaces"][0]["hash"] for node in nodes}
        return len(hashes) == 1

    eventually(converged)
    stored = Counter(nodes[0].value("/entries"))
    print(f"{len(acknowledged)} acknowledged, {len(unknown)} unknown, {len(not_run)} not run")
    assert set(stored.values()) == {1}
    assert set(acknowledged) <= stored.keys() <= {*acknowledged, *unknown}
    assert nodes[0].value("/count") == len(stored)
