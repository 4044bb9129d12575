"""The releases, and their programs and sources. CI uses only the list."""

import subprocess
from pathlib import Path

from real_nodes import ROOT

COMMITS = {"0.1.0": "9b326ed", "0.1.1": "761828f", "0.2.0": "f1240960", "0.3.0": "a70cacff"}


def since(first: str) -> list[str]:
    releases = list(COMMITS)
    return releases[releases.index(first) :]


def program_of(release: str) -> str:
    """Builds the program unless it is cached, which takes minutes."""
    command = [ROOT / "packaging/build-release", COMMITS[release]]
    return subprocess.check_output(command, text=True).strip()


def check_out(release: str, path: str, folder: Path) -> None:
    archive = subprocess.check_output(["git", "archive", COMMITS[release], path], cwd=ROOT)
    subprocess.run(["tar", "-x", "-C", folder], input=archive, check=True)
