"""The programs and Python packages of earlier releases."""

import os
import subprocess
import sys
from pathlib import Path
from typing import NamedTuple

import pytest
from real_nodes import PROGRAM, ROOT

COMMITS = {"0.1.0": "9b326ed", "0.1.1": "761828f", "0.2.0": "f1240960"}
STORE_FORMATS = {"0.1.0": 2, "0.1.1": 3, "0.2.0": 5}
NO_HISTORY = 3  # exit code of packaging/build-release

# For tests of migrations, and of features that 0.2.0 introduced.
before_0_2_0 = pytest.mark.parametrize(
    "release", ["0.1.0", "0.1.1"], indirect=True, scope="session"
)


def program_of(release: str) -> str:
    command = [ROOT / "packaging/build-release", COMMITS[release]]
    built = subprocess.run(command, capture_output=True, text=True)
    if built.returncode == NO_HISTORY:
        pytest.skip(built.stderr.strip())
    assert built.returncode == 0, built.stderr
    return built.stdout.strip()


class Side(NamedTuple):
    """A `rejoin` program, and the folder that contains the Python package."""

    program: str
    python: Path


def old_and_new(release: str, folder: Path) -> dict[str, Side]:
    program = program_of(release)
    command = ["git", "archive", COMMITS[release], "python/rejoin"]
    archive = subprocess.check_output(command, cwd=ROOT)
    subprocess.run(["tar", "-x", "-C", folder], input=archive, check=True)
    return {"old": Side(program, folder / "python"), "new": Side(PROGRAM, ROOT / "python")}


def run_script(script: Path, *arguments: str, folder: Path, node: Side, package: Side) -> None:
    chosen = {"REJOIN_PROGRAM": node.program, "PYTHONPATH": str(package.python)}
    command = [sys.executable, script, *arguments]
    subprocess.run(command, cwd=folder, env=os.environ | chosen, check=True)
