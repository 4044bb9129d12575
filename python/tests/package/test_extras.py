"""Each extra runs its example from the manual with only the packages that it installs."""

import hashlib
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
import tomllib

ROOT = Path(__file__).parents[3]
PINS = ROOT / "python/requirements.txt"
PROJECT = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]
EXAMPLES = {
    "langgraph": ("langgraph.md", "rejoin.langgraph"),
    "pydantic-ai": ("pydantic-ai.md", "rejoin.pydantic_ai"),
    "openai-agents": ("python.md", "rejoin.openai_agents"),
    "google-adk": ("python.md", "rejoin.google_adk"),
    "mcp": ("mcp.md", "rejoin.mcp"),
    "simulation": ("simulate-python.md", "rejoin.testing.simulation"),
    "claude-agent": ("python.md", "rejoin.claude_agent"),
}
BLOCK = re.compile(r"^```python\n(.*?)^```\n(?:\s*```text\n(.*?)^```)?", re.MULTILINE | re.DOTALL)
IMPORT_ALL = """
import importlib, pkgutil, sys
package = importlib.import_module(sys.argv[1])
for module in pkgutil.walk_packages(package.__path__, sys.argv[1] + "."):
    importlib.import_module(module.name)
"""


def installed(extra):
    """A folder in which pip has resolved the extra. It is reused while the lists are unchanged."""
    requirements = [*PROJECT.get("dependencies", []), *PROJECT["optional-dependencies"][extra]]
    wanted = hashlib.sha256(repr([requirements, PINS.read_text(), sys.version]).encode())
    folder = ROOT / "build/python-extras" / extra
    stamp = folder / "installed.txt"
    if not stamp.exists() or stamp.read_text() != wanted.hexdigest():
        shutil.rmtree(folder, ignore_errors=True)
        pip = [
            sys.executable,
            "-m",
            "pip",
            "install",
            "--quiet",
            "--no-compile",
            "--target",
            folder,
        ]
        subprocess.run([*pip, "--constraint", PINS, *requirements], check=True)
        stamp.write_text(wanted.hexdigest())
    return folder


@pytest.mark.parametrize("extra", PROJECT["optional-dependencies"])
def test_an_extra_is_enough_for_its_example(tmp_path, extra):
    page, module = EXAMPLES[extra]
    blocks = BLOCK.findall((ROOT / "docs/how-to" / page).read_text())
    program, output = next(block for block in blocks if module in block[0])
    environment = os.environ | {"PYTHONPATH": f"{ROOT / 'python'}:{installed(extra)}"}

    def run(*arguments):
        # -S hides every package of the environment in which the tests run.
        command = [sys.executable, "-S", *arguments]
        return subprocess.check_output(command, cwd=tmp_path, env=environment, text=True)

    run("-c", IMPORT_ALL, module)
    (tmp_path / "main.py").write_text(program)
    assert run("main.py") == output
