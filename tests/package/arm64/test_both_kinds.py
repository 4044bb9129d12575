"""The program of this machine beside that for arm64, which REJOIN_ARM64_PROGRAM runs."""

import json
import os
import random
import subprocess
from pathlib import Path
from typing import Any

import pytest
from real_nodes import PROGRAM, ROOT, Node, wait_until

ARM64 = os.environ["REJOIN_ARM64_PROGRAM"]
SPACE = '[[spaces]]\nname = "s"\nhistory = "full"\n'
SCENARIOS = sorted(file.stem for file in ROOT.glob("simulation/scenarios/*.toml"))
TOO_LONG = ("year_of_100", "week_of_2000")


def run(*command: str | Path) -> bytes:
    return subprocess.check_output(command)


def write(node: Node, seed: int) -> None:
    """Also what processors disagree on: bytes above 127, and the ends of the numbers' ranges."""
    draw = random.Random(seed)
    for turn in range(100):
        name = draw.choice(["a", "z", "é", "東京", "🙂"])
        value = draw.choice([-(2**63), 2**63 - 1, 1e308, -5e-324, draw.random(), name * 300])
        operations = [
            {"op": "put", "path": f"/{name}/v{turn % 7}", "value": {name: [value, turn]}},
            {"op": "add", "path": "/calls", "amount": 1},
            {"op": "put", "path": f"/by/{seed}", "value": turn},
        ]
        node.ask("apply", space="s", ops=operations, wait={"durable": True})


def state(node: Node) -> tuple[Any, str]:
    return node.ask("export", space="s")["json"], node.ask("status")["spaces"][0]["hash"]


@pytest.mark.parametrize("scenario", [name for name in SCENARIOS if not name.startswith(TOO_LONG)])
def test_traces_are_equal(scenario: str, tmp_path: Path) -> None:
    file = ROOT / f"simulation/scenarios/{scenario}.toml"
    for name, program in (("here", PROGRAM), ("arm64", ARM64)):
        done = subprocess.run([program, "sim", file, "--seed", "1", "--trace", tmp_path / name])
        assert done.returncode in (0, 3)  # 3: one seed does not reach every state
    assert (tmp_path / "here").stat().st_size > 0
    subprocess.run(["cmp", tmp_path / "here", tmp_path / "arm64"], check=True)


@pytest.mark.parametrize("programs", [(PROGRAM, ARM64), (ARM64, PROGRAM)], ids=["to", "from"])
def test_store_and_backup_are_read_by_the_other(programs: tuple[str, str], tmp_path: Path) -> None:
    one, other = programs
    with Node(tmp_path, "a", SPACE, one) as node:
        write(node, 1)
        node.stop()
        write(node.start(), 2)  # and it is killed
        run(one, "backup", "--socket", node.socket, tmp_path / "backup")
        written = state(node)
    assert written[0]["calls"] == 200
    run(other, "restore", "--directory", tmp_path / "b", tmp_path / "backup")
    for name in ("a", "b"):
        with Node(tmp_path, name, SPACE, other) as node:
            assert state(node) == written
            write(node, 3)
            node.stop()
        run(one, "audit", "verify", node.directory)
        assert json.loads(run(one, "inspect", node.directory, "--export", "s"))["calls"] == 300


def test_both_converge_over_an_encrypted_link(tmp_path: Path) -> None:
    run(ARM64, "keys", tmp_path / "key")
    config = f'key_file = "{tmp_path}/key"\n{SPACE}'
    with Node(tmp_path, "here", config) as here, Node(tmp_path, "arm64", config, ARM64) as arm64:
        write(here, 1)
        write(arm64, 2)
        arm64.dial(here)
        wait_until(lambda: state(here) == state(arm64), "what they wrote apart")
        write(arm64, 3)
        write(here, 4)
        wait_until(lambda: state(here) == state(arm64), "what they wrote together")
        assert state(arm64)[0]["calls"] == 400
        for node in (here, arm64):
            assert node.ask("status")["counters"]["divergences"] == 0
