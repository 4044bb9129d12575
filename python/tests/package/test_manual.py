"""Each Python block of the pages is a program. A `text` block right behind it is its output."""

import os
import re
import subprocess
import sys
from contextlib import nullcontext
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[3]
BLOCK = re.compile(r"^```python\n(.*?)^```\n(?:\s*```text\n(.*?)^```)?", re.MULTILINE | re.DOTALL)
PROGRAMS = [
    pytest.param(*block.groups(""), id=f"{page.name}-{number}")
    for page in [ROOT / "README.md", *sorted(ROOT.glob("docs/**/*.md"))]
    if page.parent.name != "getting-started"  # tests/guide/test_tutorials.py runs those
    for number, block in enumerate(BLOCK.finditer(page.read_text()), 1)
]
assert PROGRAMS


@pytest.mark.parametrize(("program", "output"), PROGRAMS)
def test_a_program_prints_what_its_page_says(
    tmp_path: Path, program: str, output: str, remote_node
) -> None:
    (tmp_path / "main.py").write_text(program)
    with remote_node(tmp_path / "node") if "connect()" in program else nullcontext({}) as variables:
        options = {"cwd": tmp_path, "env": os.environ | variables, "text": True}
        ran = subprocess.run([sys.executable, "main.py"], capture_output=True, **options)
    assert ran.returncode == 0, ran.stderr
    assert ran.stdout == output
