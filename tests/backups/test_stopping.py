"""SIGINT and SIGTERM during seeding, and during the commands that use S3."""

import os
import signal
import subprocess
import threading
from contextlib import contextmanager
from pathlib import Path

import attached
import pytest
from backed_up import URL, WITH_HISTORY
from fake_s3 import DROP, error
from real_nodes import put, wait_until

STOP_SECONDS_MAX = 15
AS_PROCESS_1 = ["unshare", "--user", "--map-root-user", "--pid", "--kill-child"]


@contextmanager
def started(command):
    with subprocess.Popen(
        command,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL),
    ) as process:
        try:
            yield process
        finally:
            process.kill()


@contextmanager
def hanging(s3, suffix=""):
    """Does not respond to requests for keys that end so. Yields whether one has arrived."""
    has_arrived, is_over = threading.Event(), threading.Event()

    def hang(_, key):
        if not key.endswith(suffix):
            return None
        has_arrived.set()
        is_over.wait()
        return DROP

    s3.fault = hang
    try:
        yield has_arrived.is_set
    finally:
        s3.fault = lambda *_: None
        is_over.set()


@pytest.fixture
def lost(make_node):
    """A node without a store, whose newest backup has several objects."""
    node = make_node("a", WITH_HISTORY, seed_url=URL).start()
    node.write(put("/k", 1))
    node.upload()
    attached.upload(node, attached.content(1, 3 << 20), "/file")
    node.upload()
    node.destroy()
    return node


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_a_node_stops_while_it_waits_for_its_seed(make_node, s3, number):
    s3.fault = lambda *_: error(503, "ServiceUnavailable")
    with started(make_node(seed_url=URL).command("node")) as process:
        wait_until(lambda: s3.requests, "a request")
        process.send_signal(number)
        assert process.wait(STOP_SECONDS_MAX) == 0
        assert "a has stopped before it finished starting" in process.stdout.read()


@pytest.mark.parametrize(
    ("command", "exit_code"), [(["node"], 0), (["restore", URL], -signal.SIGTERM)]
)
def test_a_stopped_download_leaves_nothing_and_can_be_repeated(lost, s3, command, exit_code):
    with hanging(s3, "/000002") as is_hanging, started(lost.command(*command)) as process:
        wait_until(is_hanging, "the download")
        assert list(lost.directory.rglob("*.db"))
        process.terminate()
        assert process.wait(STOP_SECONDS_MAX) == exit_code
    assert list(lost.directory.iterdir()) == []
    assert lost.start().get("/k") == 1


def test_a_stopped_check_leaves_nothing(lost, s3, tmp_path, monkeypatch):
    monkeypatch.setenv("TMPDIR", str(tmp_path))
    command = lost.command("restore", "--check", URL)
    with hanging(s3, "/000002") as is_hanging, started(command) as process:
        wait_until(is_hanging, "the download")
        (data_key,) = tmp_path.glob("rejoin-check-*/rejoin.datakey")
        process.terminate()
        process.wait(STOP_SECONDS_MAX)
    assert not data_key.parent.exists()


def test_a_node_stops_during_any_other_step_of_its_start(make_node, tmp_path):
    os.mkfifo(tmp_path / "key", 0o600)  # reading it blocks, as a hung mount does
    node = make_node("a", f'key_file = "{tmp_path}/key"\n')

    def open_if_read():
        try:
            return open(os.open(tmp_path / "key", os.O_WRONLY | os.O_NONBLOCK), "wb")
        except OSError:
            return None

    with started(node.command("node")) as process, wait_until(open_if_read, "the reader"):
        process.terminate()
        assert process.wait(STOP_SECONDS_MAX) == 0


@pytest.mark.parametrize(
    "command", [["backup", "--upload"], ["backup", "--list"], ["restore", "--check", URL]]
)
def test_a_command_stops_as_the_first_process_of_a_container(node, s3, command):
    if subprocess.run([*AS_PROCESS_1, "true"], capture_output=True).returncode != 0:
        pytest.skip("PID namespaces are not available")
    with hanging(s3) as is_hanging, started(AS_PROCESS_1 + node.command(*command)) as parent:
        wait_until(is_hanging, "a request")
        child = Path(f"/proc/{parent.pid}/task/{parent.pid}/children").read_text()
        os.kill(int(child), signal.SIGTERM)
        assert parent.wait(STOP_SECONDS_MAX) == 128 + signal.SIGTERM
