"""The node probes quiet clients, so that it notices one whose machine has vanished."""

import os
import socket
from pathlib import Path

from real_nodes import wait_until
from redis_servers import RedisNode


def seconds_until_probe(client):
    """Of the node's end of the connection; None without a keepalive timer."""
    ends = [f"0100007F:{port:04X}" for _, port in (client.getpeername(), client.getsockname())]
    for line in Path("/proc/net/tcp").read_text().splitlines():
        row = line.split()
        if row[1:3] == ends and row[5].startswith("02:"):
            return int(row[5][3:], 16) / os.sysconf("SC_CLK_TCK")
    return None


def test_redis_and_http_clients_are_probed_after_five_minutes(tmp_path):
    with RedisNode(tmp_path, config='[http]\nlisten = "127.0.0.1:0"') as node:
        http_port = int(node.ask("status")["http"].rpartition(":")[2])
        for port in node.port, http_port:
            with socket.create_connection(("127.0.0.1", port)) as client:
                assert 0 < wait_until(lambda c=client: seconds_until_probe(c), "the timer") <= 300
