"""`rejoin sim` executes the separate program `rejoin-sim`."""

import shutil
import signal
import subprocess
from pathlib import Path

import pytest
from real_nodes import PROGRAM, wait_until

REJOIN = Path(PROGRAM).resolve()
SIMULATOR = REJOIN.with_name("rejoin-sim")


def run(*command, **options):
    return subprocess.run(command, capture_output=True, text=True, **options)


@pytest.fixture
def alone(tmp_path):
    """A copy of `rejoin` without the simulator."""
    return Path(shutil.copy(REJOIN, tmp_path / "rejoin")).resolve()


def test_only_the_simulator_contains_the_simulator():
    marker = b"REJOIN_SIM_FD"
    assert marker in SIMULATOR.read_bytes()
    assert marker not in REJOIN.read_bytes()


@pytest.mark.parametrize("arguments", [[], ["--help"], ["list"]])
def test_a_missing_simulator_is_named_and_not_taken_from_elsewhere(alone, arguments):
    elsewhere = SIMULATOR.parent
    done = run(alone, "sim", *arguments, cwd=elsewhere, env={"PATH": str(elsewhere)})
    assert (done.returncode, done.stdout) == (1, "")
    assert f"cannot run the simulator {alone.parent}/rejoin-sim: No such file" in done.stderr
    assert "scripts/build rejoin_sim" in done.stderr


def test_the_simulator_is_found_through_a_link_to_rejoin(tmp_path):
    (tmp_path / "link").symlink_to(REJOIN)
    assert "partition_heal" in run(tmp_path / "link", "sim", "list").stdout


def test_arguments_and_exit_code_pass_unchanged(alone):
    simulator = alone.with_name("rejoin-sim")
    simulator.write_text('#!/bin/sh\nprintf "%s\\n" "$@"\nexit 3\n')
    simulator.chmod(0o755)
    arguments = ["--version", "--", "token", "", "a b@c", "node"]
    done = run(alone, "sim", *arguments)
    assert (done.returncode, done.stdout.splitlines()) == (3, arguments)


def test_a_signal_to_rejoin_reaches_the_simulator():
    with subprocess.Popen([REJOIN, "sim", "partition_heal", "--seeds", "1..1000000"]) as process:
        try:
            wait_until(lambda: Path(f"/proc/{process.pid}/exe").resolve() == SIMULATOR.resolve())
        finally:
            process.terminate()
        assert process.wait() == -signal.SIGTERM


def test_run_directly_it_is_the_same_command():
    direct = run(SIMULATOR, "plan", "--help").stdout
    assert "Usage: rejoin sim plan" in direct
    assert direct == run(REJOIN, "sim", "plan", "--help").stdout
