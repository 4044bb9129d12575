"""System calls of a real node fail, injected by strace."""

import contextlib
import random
import subprocess

import pytest
from fleet import DURABLE
from real_nodes import PROGRAM, put, wait_until

SYNCS = "fsync,fdatasync"


def injection(calls, path, trace):
    inject = ["-e", f"trace={calls}", "-e", f"inject={calls}:error=EIO"]
    return ["strace", "-f", "-o", str(trace), "-P", str(path), *inject]


@contextlib.contextmanager
def failing(node, calls, path):
    trace = node.directory.with_suffix(".trace")
    command = [*injection(calls, path, trace), "-p", str(node.process.pid)]
    with subprocess.Popen(command, stderr=subprocess.PIPE) as tracer:
        first_line = tracer.stderr.readline()
        if b"Operation not permitted" in first_line:
            pytest.skip("this machine does not allow strace to attach to a process")
        assert b"attached" in first_line
        try:
            yield
        finally:
            tracer.terminate()
    assert "INJECTED" in trace.read_text()


@pytest.mark.parametrize(
    ("calls", "name"),
    [(SYNCS, ""), ("openat", ""), (SYNCS, "rejoin.db.new"), ("openat", "rejoin.db.new")],
)
def test_a_failure_while_stopping_is_reported_and_the_commits_are_kept(fleet, calls, name):
    node = fleet.add("a")
    node.write(put("/x", 1), wait=DURABLE)
    with failing(node, calls, node.directory / name):
        node.process.terminate()
        assert node.process.wait() == 1
    assert "Input/output error" in node.log()
    assert list(node.directory.glob("rejoin.commits-*"))
    assert node.start().get() == {"x": 1}


def test_a_failed_snapshot_is_logged_and_writes_go_on(fleet):
    node = fleet.add("a")
    written = []

    def write_and_look():
        written.append(f"{len(written):x}" * 200_000)
        node.write(put("/x", written[-1]), wait=DURABLE)
        return "cannot fsync the directory" in node.log()

    with failing(node, SYNCS, node.directory):
        wait_until(write_and_look, "the warning")
    node.kill()
    assert node.start().get() == {"x": written[-1]}


@pytest.mark.parametrize("name", ["", "rejoin.db", "rejoin.db-journal"])
def test_a_failed_update_in_place_is_reported_and_loses_nothing(fleet, name):
    node = fleet.add("a")
    # Enough for a database of more than 16 MiB, which is updated in place.
    values = {f"v{i}": random.Random(i).randbytes(400_000).hex() for i in range(50)}
    for key, value in values.items():
        node.write(put(f"/{key}", value), wait=DURABLE)
    node.stop()
    node.start()
    inode = (node.directory / "rejoin.db").stat().st_ino
    node.write(put("/x", 1), wait=DURABLE)
    with failing(node, SYNCS, node.directory / name):
        node.process.terminate()
        assert node.process.wait() == 1
    assert f"io at {node.directory}" in node.log()
    node.start()
    assert node.get("/x") == 1 and all(node.get(f"/{key}") == values[key] for key in values)
    node.stop()
    assert (node.directory / "rejoin.db").stat().st_ino == inode
    assert not (node.directory / "rejoin.db-journal").exists()


def run_failing(calls, path, *arguments):
    command = [*injection(calls, path, path.parent / "trace"), PROGRAM, *map(str, arguments)]
    return subprocess.run(command, capture_output=True, text=True, timeout=60)


@pytest.mark.parametrize(
    ("calls", "name"), [(SYNCS, ""), ("%%stat", "rejoin.commits-0"), ("%%stat", "rejoin.db")]
)
def test_a_node_does_not_start_on_a_failing_disk_and_loses_nothing(fleet, calls, name):
    node = fleet.add("a", "set_aside_damaged_store = true")
    node.write(put("/x", 1), wait=DURABLE)
    node.kill()
    ended = run_failing(calls, node.directory / name, "node", "--config", node.config_file)
    assert ended.returncode == 1 and "Input/output error" in ended.stderr
    assert node.start().get() == {"x": 1}


def test_a_key_or_backup_that_may_not_survive_a_power_loss_is_an_error(fleet, tmp_path):
    node = fleet.add("a")
    folder = tmp_path / "out"
    folder.mkdir()
    for command in (["keys"], ["backup", "--config", node.config_file]):
        ended = run_failing(SYNCS, folder, *command, folder / "file")
        assert ended.returncode == 1 and "cannot fsync the directory" in ended.stderr
