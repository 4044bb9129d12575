"""Tests of the command lines of the named benchmarks."""

import subprocess
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]
# The help of `engines` needs the storage engines, which only that benchmark installs.
NAMES = sorted({path.parent.name for path in ROOT.glob("bench/*/run")} - {"engines"})


@pytest.mark.parametrize("name", NAMES)
def test_help_prints_the_usage(name):
    output = subprocess.check_output([ROOT / "scripts/bench", name, "--help"], text=True)
    assert output.startswith(f"usage: scripts/bench {name}")
