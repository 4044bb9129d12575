"""Key commands that are slow, hang, or leave a process behind."""

import json
import os
import signal
import subprocess
from pathlib import Path

from fake_clocks import fake_clock
from real_nodes import PATIENCE, wait_until


def is_running(pid_file):
    try:
        return ") Z " not in Path(f"/proc/{int(pid_file.read_text())}/stat").read_text()
    except (FileNotFoundError, ProcessLookupError):
        return False


def child_that_hangs(pid_file):
    return f"env -u LD_PRELOAD sleep 1000 2>&- & echo $! >{pid_file}"


def test_a_slow_command_is_logged_and_ends_with_the_node(make_node, tmp_path):
    node = make_node(settings='log_format = "json"\nlog_level = "warning"\n')
    node.use_key(command=child_that_hangs(tmp_path / "pid") + "; wait")
    command = node.command("node")
    with subprocess.Popen(command, stderr=subprocess.PIPE, start_new_session=True) as process:
        line = process.stderr.readline()
        was_running = is_running(tmp_path / "pid")
        process.terminate()
        assert process.wait(PATIENCE) == 0
    assert json.loads(line)["event"] == "key_command_waiting"
    assert was_running
    wait_until(lambda: not is_running(tmp_path / "pid"), "the end of the command")


def test_a_command_that_hangs_is_killed_after_a_minute(stopped, tmp_path):
    stopped.use_key(command=child_that_hangs(tmp_path / "pid") + "; wait")
    fast = os.environ | fake_clock("+0 x30")
    said = stopped.run("encryption", "disable", exit_code=1, env=fast, start_new_session=True)
    assert "waiting for the encryption key command" in said
    assert "did not finish within 60 s" in said
    wait_until(lambda: not is_running(tmp_path / "pid"), "the end of the command")


def test_a_command_is_finished_when_it_exits_and_its_agent_lives_on(make_node, tmp_path):
    node = make_node()
    node.use_key(command=child_that_hangs(tmp_path / "pid") + f"; cat {node.key_file}")
    node.start().stop()
    assert is_running(tmp_path / "pid")
    os.kill(int((tmp_path / "pid").read_text()), signal.SIGKILL)
