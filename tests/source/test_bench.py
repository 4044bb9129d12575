"""Tests of the command lines of the named benchmarks."""

import gzip
import json
import os
import subprocess
from pathlib import Path

import pytest
from real_nodes import PROGRAM

ROOT = Path(__file__).parents[2]
# The help of `engines` needs the storage engines, which only that benchmark installs.
NAMES = sorted({path.parent.name for path in ROOT.glob("bench/*/run")} - {"engines"})


@pytest.mark.parametrize("name", NAMES)
def test_help_prints_the_usage(name):
    output = subprocess.check_output([ROOT / "scripts/bench", name, "--help"], text=True)
    assert output.startswith(f"usage: scripts/bench {name}")


def run_scale(*arguments):
    command = [ROOT / "scripts/bench", "scale", *arguments]
    return subprocess.check_output(command, text=True, env=os.environ | {"REJOIN_PROGRAM": PROGRAM})


def test_scale_loads_sessions_and_fills_a_peer(tmp_path):
    recording = tmp_path / "recording.jsonl.gz"
    turns = [{"role": role, "content": "word " * 2000} for role in ("system", "user", "tool")]
    recording.write_bytes(gzip.compress(json.dumps({"turns": turns}).encode()))
    output = run_scale("sessions", recording, "--count", "150")
    assert "content: 3 MB" in output and "receiver" in output


def test_scale_replicates_spaces():
    assert "restart after" in run_scale("spaces", "--count", "200", "--idle-seconds", "0")
