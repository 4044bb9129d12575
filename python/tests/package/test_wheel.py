"""The wheel, in a virtual environment that has nothing else."""

import os
import re
import subprocess
import sys
from pathlib import Path
from typing import Any

ROOT = Path(__file__).parents[3]
ON_EVERY_LINUX = {"c", "m", "dl", "rt", "pthread", "resolv", "gcc_s", "stdc++", "z"}


def run(*command: str | Path, **options: Any) -> str:
    return subprocess.check_output(command, text=True, **options)


def test_the_wheel_runs_the_first_program_with_its_own_libraries(tmp_path: Path) -> None:
    binary = os.environ["REJOIN_PROGRAM"]
    made = run(ROOT / "packaging/wheel", "--program", binary, "--out", tmp_path)
    wheel, venv = made.splitlines()[-1], tmp_path / "venv"
    python = venv / "bin/python"
    run(sys.executable, "-m", "venv", "--without-pip", venv)
    run(sys.executable, "-m", "pip", "--python", python, "install", "--no-index", wheel)

    page = (ROOT / "docs/how-to/python.md").read_text()
    program, output = re.search(r"```python\n(.*?)```\n```text\n(.*?)```", page, re.DOTALL).groups()
    bare = {"cwd": tmp_path, "env": {"PATH": ""}}
    assert run(python, "-c", program, **bare) == output
    assert Path(wheel).name.split("-")[1] in run(venv / "bin/rejoin", "--version", **bare)

    (package,) = venv.glob("lib/*/site-packages/rejoin")
    assert (package / "py.typed").exists()
    libraries = re.findall(r"lib(\S+?)\.so\S* => (\S+)", run("ldd", package / "bin/rejoin"))
    assert {"c"} <= {name for name, path in libraries if str(venv) not in path} <= ON_EVERY_LINUX

    without = subprocess.run([python, "-c", "import rejoin.openai_agents"], capture_output=True)
    assert b"pip install -U openai-agents" in without.stderr
