"""Servers that speak the Redis protocol: Redis itself, and nodes with the Redis listener."""

import socket
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from proxies import installed
from real_nodes import Node, wait_until
from resp import Connection


def free_port() -> int:
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        return int(probe.getsockname()[1])


def responds(port: int) -> bool:
    try:
        with Connection(port) as connection:
            return not connection.call("PING").value.startswith(b"LOADING")
    except OSError:
        return False


@contextmanager
def redis_server(folder: Path, *options: str) -> Iterator[int]:
    """Runs Redis in `folder`, and yields its port."""

    def started() -> bool:
        assert process.poll() is None, (folder / "redis.log").read_text()
        return responds(port)

    folder.mkdir(parents=True, exist_ok=True)
    port = free_port()
    command = [installed("redis-server"), "--bind", "127.0.0.1", "--port", str(port)]
    command += ["--save", "", "--logfile", "redis.log", *options]
    with subprocess.Popen(command, cwd=folder) as process:
        try:
            wait_until(started, "the start of Redis")
            yield port
        finally:
            process.kill()


class RedisNode(Node):
    """A node with a Redis listener on `port`. `config` is TOML, and `redis` the rest of [redis]."""

    def __init__(
        self,
        folder: Path,
        name: str = "node",
        config: str = "",
        redis: str = "require_token = false",
    ) -> None:
        self.port = free_port()
        listener = f'[redis]\nlisten = "127.0.0.1:{self.port}"\n{redis}\n'
        super().__init__(folder, name, f"{config}\n{listener}")

    def start(self) -> "RedisNode":
        super().start()
        wait_until(lambda: responds(self.port), f"the Redis listener of {self.name}")
        return self

    def __enter__(self) -> "RedisNode":
        return self.start()
