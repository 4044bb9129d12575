"""The programs of docs/how-to/http.md, as they stand there."""

import os
import re
import shutil
import subprocess
from pathlib import Path

import pytest
from http_client import HTTP, Client
from proxies import haproxy, nginx
from real_nodes import PATIENCE, PROGRAM, ROOT, Node, put

PAGE = (ROOT / "docs/how-to/http.md").read_text()


def block(language: str) -> str:
    return re.findall(rf"```{language}\n(.*?)```", PAGE, re.DOTALL)[0]


@pytest.mark.parametrize(("language", "command"), [("bash", "bash -e a.sh"), ("ts", "node a.mjs")])
def test_it_writes_and_reads_that_again(folder: Path, language: str, command: str) -> None:
    words = command.split()
    if not shutil.which(words[0]):
        pytest.skip(f"{words[0]} is not installed")
    with Node(folder, "node", '[[spaces]]\nname = "sessions"\n' + HTTP) as node:
        (folder / words[-1]).write_text(
            block(language).replace("http://127.0.0.1:7080", Client(node).url)
        )
        environment = os.environ | {"PATH": f"{Path(PROGRAM).parent}:{os.environ['PATH']}"}
        said = subprocess.check_output(
            ["bash", "-ec", block("sh") + command],
            cwd=folder,
            env=environment,
            timeout=3 * PATIENCE,
        )
    assert b"dark" in said


@pytest.mark.parametrize(("proxy", "prefix"), [(nginx, "/rejoin"), (haproxy, "")])
def test_the_proxy_configurations_serve_probes_and_streams(folder, node, client, proxy, prefix):
    with proxy(folder, block(proxy.__name__).replace("7080", str(client.port))) as port:
        assert client.through(port).request("GET", f"{prefix}/readyz").status == 200
        stream = client.through(port).request("GET", f"{prefix}/v1/watch?space=s")
        node.ask("apply", space="s", ops=[put("/a", 1)])
        assert stream.event()["value"] == 1
