"""Starts processes in a control group with a memory limit, below that of this process."""

import os
import shlex
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

TOP = Path("/sys/fs/cgroup")


def own_group() -> Path:
    lines = [line.split(":", 2) for line in Path("/proc/self/cgroup").read_text().splitlines()]
    paths = {controllers: path[1:] for _, controllers, path in lines}
    return TOP / "memory" / paths["memory"] if "memory" in paths else TOP / paths[""]


@contextmanager
def limited(program: str, script: Path, limit: int) -> Iterator[str]:
    """Writes a script that runs `program` with `limit` bytes, including its page cache."""
    group = own_group() / f"rejoin-{os.getpid()}-{script.stem}"
    group.mkdir()
    try:
        is_v1 = (group / "memory.limit_in_bytes").exists()
        (group / ("memory.limit_in_bytes" if is_v1 else "memory.max")).write_text(str(limit))
        swap = group / ("memory.swappiness" if is_v1 else "memory.swap.max")
        if swap.exists():
            swap.write_text("0")
        members = shlex.quote(str(group / "cgroup.procs"))
        script.write_text(f'#!/bin/sh -e\necho $$ >{members}\nexec {shlex.quote(program)} "$@"\n')
        script.chmod(0o755)
        yield str(script)
    finally:
        group.rmdir()
