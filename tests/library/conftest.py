"""The libraries as a user has them: installed into a prefix, and found with pkg-config."""

import os
import subprocess
from pathlib import Path

import pytest
from real_nodes import ROOT


class Installed:
    def __init__(self, prefix: Path) -> None:
        self.libraries = next(prefix.rglob("librejoin_c.so")).parent
        self.prefix = prefix
        self.environment = os.environ | {
            "PKG_CONFIG_PATH": str(self.libraries / "pkgconfig"),
            "LD_LIBRARY_PATH": str(self.libraries),
        }

    def run(self, command: str, cwd: Path = ROOT) -> str:
        """Returns the output and the error output of a shell command that succeeds."""
        done = subprocess.run(
            command, shell=True, cwd=cwd, env=self.environment, capture_output=True, text=True
        )
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout + done.stderr


@pytest.fixture(scope="session")
def installed(tmp_path_factory):
    prefix = tmp_path_factory.mktemp("prefix")
    install = ["--install", "build/release", "--component", "development", "--prefix", prefix]
    subprocess.run(["cmake", *install], cwd=ROOT, check=True, capture_output=True)
    return Installed(prefix)
