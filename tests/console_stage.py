"""Nodes, the demo and a browser: for the console's tests, its benchmark and its picture."""

import shutil
import subprocess
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from http_client import rule
from playwright.sync_api import Browser, sync_playwright
from real_nodes import PATIENCE, PROGRAM, Node, wait_until

SPACE = "sessions"
RULES = {
    "operator": ("operate", "/"),
    "reader": ("read", "/"),
    "guest": ("write", "/sessions/trip"),
}
BROWSER_FLAGS = [
    "--disable-gpu",
    "--disable-lcd-text",
    "--disable-quic",
    "--no-first-run",
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-sync",
]

Json = dict[str, Any]


def config(http: str = "127.0.0.1:0") -> str:
    """With a space that keeps its history, and "plain", which does not."""
    text = f'exchange_interval_ms = 100\n[http]\nlisten = "{http}"\n'
    text += f'[[spaces]]\nname = "{SPACE}"\nhistory = "full"\n[[spaces]]\nname = "plain"\n'
    return text + "".join(rule(name, may, "*", path) for name, (may, path) in RULES.items())


def op(name: str, path: str, /, **fields: Any) -> Json:
    return {"op": name, "path": path, **fields}


def turn(session: str, role: str, content: str, **fields: Any) -> Json:
    return {"op": "turn", "session": session, "turn": {"role": role, "content": content, **fields}}


def write(node: Node, *ops: Json, author: str = "agent", space: str = SPACE, note: str = "") -> str:
    """Gives the event's name. The next one, at any node, has a later time."""
    dot = node.ask("apply", space=space, ops=ops, author=author, note=note)["dot"]
    time.sleep(0.002)
    return f"{dot['replica']}:{dot['sequence']}"


def value(node: Node, path: str) -> Any:
    return node.answer("export", space=SPACE, path=path).get("json")


def settle(*nodes: Node) -> None:
    """Until each has the writes of all, with their events."""
    tokens = [node.ask("token", space=SPACE)["token"] for node in nodes]
    for node in nodes:
        for token in tokens:
            node.ask("wait_token", token=token, timeout_ms=60_000)
    wait_until(lambda: not any(node.ask("branches", space=SPACE)["missing"] for node in nodes))


class Cluster:
    def __init__(self, frankfurt: Node, virginia: Node, tokyo: Node) -> None:
        self.frankfurt, self.virginia, self.tokyo = self.nodes = frankfurt, virginia, tokyo
        for node in self.nodes:
            for other in self.nodes:
                if other is not node:
                    node.dial(other)

    @contextmanager
    def tokyo_cut_off(self) -> Iterator[None]:
        settle(*self.nodes)
        for peer in ("frankfurt", "virginia"):
            self.tokyo.ask("link", peer=peer, up=False)
        yield
        for peer in ("frankfurt", "virginia"):
            self.tokyo.ask("link", peer=peer, up=True)
        settle(*self.nodes)


@contextmanager
def chromium() -> Iterator[Browser]:
    program = shutil.which("chromium")
    assert program, "no chromium on the PATH"
    with sync_playwright() as playwright:
        yield playwright.chromium.launch(executable_path=program, args=BROWSER_FLAGS)


@contextmanager
def demo(folder: Path, *options: str) -> Iterator[str]:
    """The link that `rejoin demo --console` prints."""
    command = [PROGRAM, "demo", "--console", "--print", *options]
    with subprocess.Popen(command, cwd=folder, stdout=subprocess.PIPE, text=True) as process:
        try:
            assert process.stdout
            yield next(
                word for line in process.stdout for word in line.split() if "#ticket=" in word
            )
        finally:
            process.terminate()
        assert process.wait(PATIENCE) == 0
