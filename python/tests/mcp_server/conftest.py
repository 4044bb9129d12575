import fcntl
import os
import re
import shutil
import socket
import subprocess
from contextlib import ExitStack
from pathlib import Path

import pytest
from mcp_clients import COMMAND
from real_nodes import PROGRAM, ROOT, Node, reserved_address, wait_until

HERE = Path(__file__).parent


@pytest.fixture(scope="session")
def npm():
    """A folder with the npm packages, and with Node.js 22, which the conformance suite needs."""
    folder = ROOT / "build/mcp-npm"
    folder.mkdir(parents=True, exist_ok=True)
    with (folder / "lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # against the other pytest workers
        if not (folder / "nodejs/bin/node").exists():
            options = [
                "--yes",
                "--quiet",
                "--prefix",
                folder / "nodejs",
                "--channel",
                "conda-forge",
            ]
            subprocess.run(["micromamba", "create", *options, "nodejs=22"], check=True)
        stamp, wanted = folder / "installed.json", (HERE / "package-lock.json").read_text()
        if not stamp.exists() or stamp.read_text() != wanted:
            for name in "package.json", "package-lock.json":
                shutil.copy(HERE / name, folder)
            install = ["npm", "ci", "--no-audit", "--no-fund", "--ignore-scripts", "--silent"]
            path = {"PATH": f"{folder / 'nodejs/bin'}:{os.environ['PATH']}"}
            subprocess.run(install, cwd=folder, env=os.environ | path, check=True)
            stamp.write_text(wanted)
        (folder / "client.js.new").write_text((HERE / "client.js").read_text())
        (folder / "client.js.new").replace(folder / "client.js")
    return folder


class Service:
    """The guide's node, and `rejoin-mcp http` in front of it."""

    def __init__(self, folder, running):
        page = (ROOT / "docs/how-to/mcp.md").read_text()
        tables = re.search(r"^(spaces = .*?)```", page, re.DOTALL | re.MULTILINE)[1]
        listen, address = reserved_address(running), reserved_address(running)
        self.node_url, self.url = f"http://{listen}", f"http://{address}/mcp"
        self.node = running.enter_context(
            Node(folder, "server", tables.replace("127.0.0.1:7080", listen))
        )
        host, port = address.split(":")
        command = [*COMMAND, "http", "--url", self.node_url, "--port", port]
        # The server must never use its own token for a caller.
        variables = os.environ | {"REJOIN_TOKEN": self.token("own", "team", "--may", "write")}
        server = running.enter_context(subprocess.Popen(command, env=variables))
        running.callback(server.terminate)

        def listens():
            assert server.poll() is None
            with socket.socket() as probe:
                return probe.connect_ex((host, int(port))) == 0

        wait_until(listens)

    def access(self, *arguments):
        command = [PROGRAM, "access", *arguments, "--config", self.node.config_file]
        return subprocess.check_output(command, text=True).strip()

    def token(self, name, space, *rule):
        self.node.ask("open", space=space)
        return self.access("new", name, "--space", space, *rule)


@pytest.fixture(scope="session")
def service(tmp_path_factory):
    with ExitStack() as running:
        yield Service(tmp_path_factory.mktemp("service"), running)
