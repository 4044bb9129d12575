"""The wheel, in a virtual environment that has nothing else."""

import itertools
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Any

ROOT = Path(__file__).parents[3]
PINS = ROOT / "python/requirements.txt"
ON_EVERY_LINUX = {"c", "m", "dl", "rt", "pthread", "resolv", "gcc_s", "stdc++", "z"}


def run(*command: str | Path, **options: Any) -> str:
    return subprocess.check_output(command, text=True, **options)


def test_the_wheel_runs_the_first_program_with_its_own_libraries(tmp_path: Path) -> None:
    binary = os.environ["REJOIN_PROGRAM"]
    made = run(ROOT / "packaging/wheel", "--program", binary, "--out", tmp_path)
    wheel, venv = made.splitlines()[-1], tmp_path / "venv"
    python = venv / "bin/python"
    run(sys.executable, "-m", "venv", "--without-pip", venv)
    run(sys.executable, "-m", "pip", "--python", python, "install", "--constraint", PINS, wheel)

    page = (ROOT / "docs/how-to/python.md").read_text()
    program, output = re.search(r"```python\n(.*?)```\n```text\n(.*?)```", page, re.DOTALL).groups()
    bare = {"cwd": tmp_path, "env": {"PATH": ""}}
    assert run(python, "-c", program, **bare) == output
    assert Path(wheel).name.split("-")[1] in run(venv / "bin/rejoin", "--version", **bare)
    assert "passed" in run(venv / "bin/rejoin", "sim", "application", **bare)

    (package,) = venv.glob("lib/*/site-packages/rejoin")
    assert (package / "py.typed").exists()
    assert (package / "share/rejoin/scenarios/application.toml").exists()
    linked = run("ldd", package / "bin/rejoin", package / "bin/rejoin-sim")
    libraries = re.findall(r"lib(\S+?)\.so\S* => (\S+)", linked)
    assert {"c"} <= {name for name, path in libraries if str(venv) not in path} <= ON_EVERY_LINUX

    without = subprocess.run([python, "-c", "import rejoin.openai_agents"], capture_output=True)
    assert b'pip install -U "openai-agents>=' in without.stderr


# Removes what Windows lacks, before the package is imported.
NOT_LINUX = """
import asyncio, os, select, socket, subprocess, sys
sys.platform = "win32"
sys.modules["fcntl"] = None
del os.fork, os.register_at_fork, os.O_PATH, select.poll, socket.AF_UNIX, socket.MSG_NOSIGNAL
"""


def test_the_pure_wheel_runs_the_first_remote_program(tmp_path: Path, remote_node) -> None:
    venv = tmp_path / "venv"
    python, pip = venv / "bin/python", [sys.executable, "-m", "pip"]
    build = [*pip, "wheel", "--no-deps", "--no-build-isolation", "--wheel-dir", tmp_path, ROOT]
    run(*build, env=os.environ | {"REJOIN_CLIENT_ONLY": "1", "PATH": ""})  # no compiler
    (wheel,) = tmp_path.glob("rejoin-*-py3-none-any.whl")
    run(sys.executable, "-m", "venv", "--without-pip", venv)
    run(*pip, "--python", python, "install", "--constraint", PINS, wheel)
    assert not list(venv.glob("**/bin/rejoin"))

    page = (ROOT / "docs/how-to/python-remote.md").read_text()
    program, output = re.search(r"```python\n(.*?)```\n```text\n(.*?)```", page, re.DOTALL).groups()
    for number, prelude in enumerate(["", NOT_LINUX]):
        with remote_node(tmp_path / str(number)) as variables:
            bare = {"cwd": tmp_path, "env": {"PATH": "", **variables}}
            assert run(python, "-c", prelude + program, **bare) == output
        opening = [python, "-c", prelude + "import rejoin; rejoin.open('state')"]
        refusal = subprocess.run(opening, capture_output=True, text=True, **bare).stderr
        assert "rejoin.errors.Unavailable" in refusal and 'rejoin.connect("https://' in refusal


def test_pip_shows_that_it_is_compiling_while_it_does(tmp_path: Path) -> None:
    inputs = ["pyproject.toml", "CMakeLists.txt", "docs/how-to/python.md", "python/build_hook.py"]
    for name in inputs:
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(ROOT / name, tmp_path / name)
    build = tmp_path / "scripts/build"
    build.parent.mkdir()
    build.write_text("#!/bin/sh\ntimeout 60 sh -c 'until [ -e seen ]; do sleep 0.1; done'\nfalse\n")
    build.chmod(0o755)
    command = [sys.executable, "-m", "pip", "wheel", "--no-deps", "--no-build-isolation", "."]
    with subprocess.Popen(command, cwd=tmp_path, stderr=subprocess.PIPE, text=True) as pip:
        first_lines = "".join(itertools.islice(pip.stderr, 4))
        was_building = pip.poll() is None
        (tmp_path / "seen").touch()
        assert "could not be built" in pip.stderr.read()
    assert was_building
    assert re.search(r"compiling.*minutes.*REJOIN_CLIENT_ONLY=1", first_lines, re.DOTALL)
