"""Servers that speak the Redis protocol: Redis itself, and nodes with the Redis listener."""

import socket
import subprocess
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from pathlib import Path

from proxies import installed
from real_nodes import Node, reserved_address, wait_until
from resp import Connection

LOCAL_RULES = 'exclusive.local = ["*"]\n'  # every command runs on its own node, and merges later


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
        port: int | None = None,
    ) -> None:
        self.port = port or free_port()
        listener = f'[redis]\nlisten = "127.0.0.1:{self.port}"\n{redis}\n'
        super().__init__(folder, name, f"{config}\n{listener}")

    def start(self) -> "RedisNode":
        super().start()
        wait_until(lambda: responds(self.port), f"the Redis listener of {self.name}")
        return self

    def __enter__(self) -> "RedisNode":
        return self.start()


@contextmanager
def redis_mesh(
    folder: Path, config: str = "", redis: str = "require_token = false", names: str = "abc"
) -> Iterator[list[RedisNode]]:
    """Runs nodes that are all peers of each other, and that keep their ports across restarts."""
    with ExitStack() as stack:
        addresses = {name: reserved_address(stack) for name in names}
        nodes = []
        for name in names:
            peers = "".join(f'peers.{n} = "{addresses[n]}"\n' for n in names if n != name)
            own = f'listen = "{addresses[name]}"\n{peers}{config}'
            port = int(reserved_address(stack).rpartition(":")[2])
            nodes.append(stack.push(RedisNode(folder, name, own, redis, port)))
        with ThreadPoolExecutor() as pool:  # an empty node waits for its peers
            list(pool.map(RedisNode.start, nodes))
        for node in nodes:
            take_ownership(node)
        yield nodes


def take_ownership(node: RedisNode) -> None:
    """Returns when `node` has run an exclusive command in database 0. It changes no key."""
    with Connection(node.port) as client:
        wait_until(lambda: client.call("LPOP", "absent").kind != "-", f"ownership on {node.name}")
