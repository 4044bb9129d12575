import re
import subprocess
from contextlib import contextmanager
from pathlib import Path

import pytest
from real_nodes import PROGRAM, Node

PAGE = Path(__file__).parents[3] / "docs/how-to/python-remote.md"


@pytest.fixture
def remote_node():
    """Sets up a node as the page says, and yields the client's environment variables."""

    @contextmanager
    def start(folder):
        page = PAGE.read_text()
        tables = re.search(r"(\[\[spaces]].*?)```", page, re.DOTALL)[1].replace(":7080", ":0")
        arguments = re.search(r"^rejoin (access new .*)", page, re.MULTILINE)[1].split()
        folder.mkdir()
        with Node(folder, "node", tables) as node:
            token = subprocess.check_output([PROGRAM, *arguments], cwd=folder, text=True)
            yield {"REJOIN_URL": node.ask("status")["http"], "REJOIN_TOKEN": token}

    return start
