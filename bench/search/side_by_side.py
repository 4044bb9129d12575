"""What the search benchmarks share: a node, a Postgres server, and alternating timings."""

import os
import shutil
import statistics
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager

import rejoin


@contextmanager
def fresh_space() -> Iterator[rejoin.Space]:
    with tempfile.TemporaryDirectory() as folder, rejoin.open(folder) as node:
        yield node.space("bench")


@contextmanager
def postgres() -> Iterator[str]:
    """Gives the URL of a server whose buffers hold all data."""
    user = "nobody" if os.geteuid() == 0 else None  # it does not run as root
    with tempfile.TemporaryDirectory() as folder:

        def run(program: str, *arguments: str) -> None:
            command = [f"{os.environ['REJOIN_POSTGRES']}/bin/{program}", "-D", "data", *arguments]
            subprocess.run(command, user=user, cwd=folder, check=True, stdout=subprocess.DEVNULL)

        if user:
            shutil.chown(folder, user)
        run("initdb", "--auth=trust", "--username=postgres", "--encoding=UTF8", "--no-sync")
        settings = "-c listen_addresses= -c shared_buffers=1GB -c maintenance_work_mem=1GB"
        run("pg_ctl", "start", "-l", "log", "-o", f"-k {folder} {settings}")
        try:
            yield f"postgresql://postgres@/postgres?host={folder}"
        finally:
            run("pg_ctl", "stop", "-m", "immediate")


def median_ms(calls: Mapping[str, Callable[[int], object]], count: int) -> dict[str, float]:
    """Makes the calls in turn with each number, so that all see the same load."""
    times: dict[str, list[float]] = {name: [] for name in calls}
    for number in range(count):
        for name, call in calls.items():
            began = time.perf_counter()
            call(number)
            times[name].append(1000 * (time.perf_counter() - began))
    return {name: statistics.median(each) for name, each in times.items()}
