import fcntl
import os
import shutil

import pytest
from helm.chart import run
from real_nodes import ROOT


@pytest.fixture(autouse=True)
def helm_on_the_path(monkeypatch):
    """Debian 12 does not package Helm, so a missing one is installed from conda-forge."""
    if shutil.which("helm"):
        return
    prefix = ROOT / "build/helm"
    prefix.parent.mkdir(exist_ok=True)
    with prefix.with_suffix(".lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # against the other pytest workers
        if not (prefix / "bin/helm").exists():
            if not shutil.which("micromamba"):
                pytest.skip("needs helm, or micromamba to install it")
            options = ["--yes", "--quiet", "--prefix", prefix, "--channel", "conda-forge"]
            run("micromamba", "create", *options, "kubernetes-helm=4.2")
    monkeypatch.setenv("PATH", f"{os.environ['PATH']}:{prefix / 'bin'}")
