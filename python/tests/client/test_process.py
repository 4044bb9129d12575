"""Starting, sharing and stopping a node's process."""

import os
import signal
import subprocess
import sys
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path

import pytest

import rejoin


def runs(directory: Path) -> bool:
    return (directory / "admin.sock").exists()


@contextmanager
def service(directory: Path, more: str = "") -> Iterator[None]:
    config = directory / "node.toml"
    config.write_text(f'name = "service"\ndirectory = "{directory}"\n{more}')
    command = [os.environ["REJOIN_PROGRAM"], "node", "--config", config]
    with subprocess.Popen(command, stdout=subprocess.PIPE) as process:
        try:
            assert process.stdout.readline()
            yield
        finally:
            process.terminate()


@pytest.mark.parametrize("folder", ["a/b", 'ü "x" \\😀', "long" * 40])
def test_data_name_and_settings_outlive_the_process(tmp_path: Path, folder: str) -> None:
    with rejoin.open(tmp_path / folder, cluster="ours") as first:
        first.space("s", wait="applied")["x"] = 1
    assert not runs(tmp_path / folder)
    with pytest.raises(rejoin.Closed):
        first.status()
    with pytest.raises(ValueError, match="did you mean"):
        rejoin.open(tmp_path / folder, clustr="other")
    with rejoin.open(tmp_path / folder) as node:
        assert (node.name, node.status()["cluster"]) == (first.name, "ours")
        assert node.space("s").value() == {"x": 1}


def test_other_keywords_keep_the_key_and_the_peers(tmp_path: Path) -> None:
    key = tmp_path / "cluster.key"
    subprocess.run([os.environ["REJOIN_PROGRAM"], "keys", key], check=True, capture_output=True)
    with rejoin.open(tmp_path / "a", key_file=key) as a:
        rejoin.open(tmp_path / "b", key_file=key, peers={a.name: a.endpoint}, metered=True).close()
        with rejoin.open(tmp_path / "b", log_level="info", key_file=None) as b:
            b.space("s").wait_for(a.space("s")["x"].put(1).token, 60)
    config = tmp_path / "b/python.toml"
    assert "metered" not in config.read_text()
    rejoin.open(tmp_path / "b", key_file=False, peers={}).close()
    assert "key_file" not in config.read_text() and a.name not in config.read_text()


def test_users_share_one_node_which_stops_with_the_last(tmp_path: Path) -> None:
    with ThreadPoolExecutor(6) as threads:
        users = list(threads.map(rejoin.open, [tmp_path] * 6))
    pids = set()
    for user in users:
        with user:
            pids.add(user.status()["pid"])
    assert len(pids) == 1 and not runs(tmp_path)


def test_users_come_while_others_go(tmp_path: Path) -> None:
    def visit(_: int) -> None:
        with rejoin.open(tmp_path) as node:
            node.space("s").counter("visits").add()

    with ThreadPoolExecutor(2) as threads:
        list(threads.map(visit, range(30)))
    with rejoin.open(tmp_path) as node:
        assert node.space("s").get("visits") == 30


def test_a_killed_application_leaves_no_node(tmp_path: Path, until: Callable) -> None:
    program = "import os, rejoin; node = rejoin.open('.'); os.kill(os.getpid(), 9)"
    ended = subprocess.run([sys.executable, "-c", program], cwd=tmp_path)
    assert ended.returncode == -signal.SIGKILL
    until(lambda: not runs(tmp_path))


def test_a_running_node_takes_new_peers_and_no_other_settings(tmp_path: Path) -> None:
    with rejoin.open(tmp_path / "a") as a, rejoin.open(tmp_path / "b") as b:
        with pytest.raises(rejoin.Busy, match="name='other'"):
            rejoin.open(tmp_path / "b", name="other")
        with pytest.raises(rejoin.Busy, match=a.endpoint):
            rejoin.open(tmp_path / "c", listen=a.endpoint)
        rejoin.open(tmp_path / "b", peers={a.name: a.endpoint}).close()
        b.space("s").wait_for(a.space("s")["x"].put(1).token, 60)
        assert b.space("s").get("x") == 1


def test_a_service_is_used_and_neither_stopped_nor_started(tmp_path: Path) -> None:
    with service(tmp_path):
        rejoin.open(tmp_path, name="service").close()
        space = rejoin.open(tmp_path).space("s", durable=False)
        assert space.node.name == "service"
    with pytest.raises(rejoin.Unavailable, match="start it"):
        space["x"] = 1
    with service(tmp_path):
        space["y"] = 2
        assert space.value() == {"y": 2}


def test_a_stopped_service_keeps_its_name(tmp_path: Path) -> None:
    with service(tmp_path):
        rejoin.connect(tmp_path).space("s")["x"] = 1
    with rejoin.open(tmp_path) as node:
        assert (node.name, node.space("s").get("x")) == ("service", 1)


def test_a_busy_directory_says_how_to_reach_its_node(tmp_path: Path) -> None:
    with service(tmp_path, f'admin_socket = "{tmp_path}/other.sock"'):
        with pytest.raises(rejoin.Busy, match=r"rejoin\.connect"):
            rejoin.open(tmp_path, name="service")
        assert rejoin.connect(tmp_path / "other.sock").name == "service"


def test_no_directory_or_program_is_named(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "file").touch()
    with pytest.raises(rejoin.Unavailable, match="it is a file"):
        rejoin.open(tmp_path / "file")
    monkeypatch.setenv("REJOIN_PROGRAM", str(tmp_path / "file"))
    with pytest.raises(rejoin.Unavailable, match="REJOIN_PROGRAM is not an executable"):
        rejoin.open(tmp_path)
    monkeypatch.delenv("REJOIN_PROGRAM")
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.setattr("rejoin._link.program._BUNDLED", tmp_path / "none")
    with pytest.raises(rejoin.Unavailable, match="packaging/wheel"):
        rejoin.open(tmp_path)
