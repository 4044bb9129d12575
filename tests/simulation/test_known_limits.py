"""Runs that violate an invariant, in a case that the docs exclude from it."""

import subprocess
from pathlib import Path

from real_nodes import PATIENCE, PROGRAM


def test_clones_spend_a_right_twice_if_their_only_witness_is_rolled_back():
    scenario = Path(__file__).with_name("only_witness_is_rolled_back.toml")
    command = [PROGRAM, "sim", "replay", scenario]
    replay = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE)
    assert "violated: a bounded counter never falls below" in replay.stdout + replay.stderr
    assert "of the funds in main were spent twice" in replay.stdout + replay.stderr
