"""The commands of docs/how-to/redis.md, as they stand there."""

import os
import re
import signal
import subprocess
from pathlib import Path

from real_nodes import PATIENCE, PROGRAM, ROOT
from redis_servers import free_port, redis_server
from resp import Connection

PAGE = (ROOT / "docs/how-to/redis.md").read_text()


def blocks(language):
    return re.findall(rf"```{language}\n(.*?)```", PAGE, re.DOTALL)


def test_a_node_serves_a_client_and_imports_from_redis(tmp_path):
    port = free_port()
    (tmp_path / "node.toml").write_text(blocks("toml")[0].replace("6379", str(port)))
    start, move, read = blocks("bash")
    client = f"redis-cli -p {port}"
    wait = f"until {client} ping; do kill -0 $!; sleep 0.02; done\n"
    with redis_server(tmp_path / "old") as old_port, Connection(old_port) as old:
        old.call("SET", "imported", "from the old server")
        script = (
            start.replace("redis-cli", wait + client)
            + move.replace("old.example.org:6379", f"127.0.0.1:{old_port}").replace(
                "localhost:6379", f"127.0.0.1:{port}"
            )
            + read
            + f"{client} get imported\n"
        )
        environment = os.environ | {"PATH": f"{Path(PROGRAM).parent}:{os.environ['PATH']}"}
        output = tmp_path / "output"
        with output.open("w") as file:
            shell = subprocess.Popen(
                ["bash", "-ec", script + "kill $!; wait $!"],
                cwd=tmp_path,
                env=environment,
                stdout=file,
                stderr=subprocess.STDOUT,
                start_new_session=True,
            )
        try:
            assert shell.wait(PATIENCE) == 0, output.read_text()
        finally:
            if shell.returncode != 0:
                os.killpg(shell.pid, signal.SIGKILL)
    assert '"hello"' in output.read_text()
    assert "from the old server" in output.read_text()
