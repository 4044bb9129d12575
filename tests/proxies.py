"""nginx and HAProxy in front of a node, with their default settings."""

import os
import shutil
import socket
import subprocess
from collections.abc import Iterator
from contextlib import AbstractContextManager, contextmanager
from pathlib import Path

from real_nodes import wait_until


def installed(name: str) -> str:
    program = shutil.which(name, path=os.environ["PATH"] + ":/usr/sbin")
    assert program, f"{name} is not installed; scripts/test-python installs it"
    return program


@contextmanager
def running(command: list[str], config_file: Path, config: str) -> Iterator[int]:
    """Replaces ADDRESS in `config` with a free address, and yields its port."""

    def accepts() -> bool:
        assert process.poll() is None, f"{command[0]} has exited"
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", port)) == 0

    # Bound but not listening: the proxy can bind the port too, and it is not assigned to others.
    with socket.socket() as reservation:
        reservation.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        reservation.bind(("127.0.0.1", 0))
        port = reservation.getsockname()[1]
        config_file.write_text(config.replace("ADDRESS", f"127.0.0.1:{port}"))
        with subprocess.Popen([*command, config_file]) as process:
            try:
                wait_until(accepts, f"the start of {command[0]}")
                yield port
            finally:
                process.kill()


def nginx(folder: Path, locations: str, upstreams: str = "") -> AbstractContextManager[int]:
    kinds = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"]
    temporary = "".join(f"{kind}_temp_path {folder}/{kind};" for kind in kinds)
    return running(
        [installed("nginx"), "-e", f"{folder}/nginx.log", "-c"],
        folder / "nginx.conf",
        f"daemon off; master_process off; pid {folder}/nginx.pid; events {{}}\n"
        f"http {{ access_log off; {temporary}\n{upstreams}\n"
        f"server {{ listen ADDRESS;\n{locations}\n}} }}\n",
    )


def haproxy(folder: Path, backend: str) -> AbstractContextManager[int]:
    """`backend` is a section named rejoin. Statistics are at /stats."""
    return running(
        [installed("haproxy"), "-db", "-f"],
        folder / "haproxy.cfg",
        "global\n  maxconn 500\n"
        "defaults\n  mode http\n  timeout connect 1m\n  timeout client 2m\n  timeout server 2m\n"
        "frontend front\n  bind ADDRESS\n  stats uri /stats\n  default_backend rejoin\n"
        f"{backend}\n",
    )
