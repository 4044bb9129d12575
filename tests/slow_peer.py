"""A node whose data takes minutes to reach a peer, until a test lifts the limit."""

import random
from pathlib import Path

from real_nodes import Node, put
from redis_servers import free_port

LIMIT = "link_bytes_per_second = 8192\n"
QUICK = "exchange_interval_ms = 100\npeer_timeout_ms = 2000\n"


class SlowPeer(Node):
    """`tables` is the TOML that follows its top-level keys."""

    def __init__(self, folder: Path, tables: str, keys: str = "") -> None:
        self.address = f"127.0.0.1:{free_port()}"
        self.unlimited = f'listen = "tcp://{self.address}"\n{QUICK}{keys}{tables}'
        super().__init__(folder, "source", LIMIT + self.unlimited)

    def __enter__(self) -> "SlowPeer":
        self.start()
        return self

    @property
    def as_peer(self) -> str:
        return f'[peers]\nsource = "tcp://{self.address}"\n'

    @property
    def as_discovered(self) -> str:
        return f'[overlay]\ndiscover = ["{self.address}"]\n'

    def add_bulk(self, space: str = "s") -> None:
        chance = random.Random(1)
        for number in range(4):
            ops = [put(f"/bulk/{number}", chance.randbytes(250_000).hex())]
            self.ask("apply", space=space, ops=ops, wait={"durable": True})

    def use_overlay(self) -> None:
        self.unlimited += "[overlay]\n"
        self.configure(LIMIT + self.unlimited)

    def restart_without_limit(self) -> None:
        self.kill()
        self.configure(self.unlimited)
        self.start()
