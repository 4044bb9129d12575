"""The console with many sessions: its first view, a search, and what that costs a writer."""

import argparse
import os
import random
import statistics
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from console_stage import SPACE, chromium, config, op, turn
from http_client import token_of
from playwright.sync_api import Browser
from real_nodes import ROOT, Node

RUNS = 11
TURNS = 4
SESSIONS_AN_EVENT = 25
NEEDLE = "a needle in the oldest session"

# From the start of the navigation until the frame with the list has been made.
STOPWATCH = """
window.firstView = new Promise((resolve) => new MutationObserver(() => {
  if (!document.querySelector(".list .line")) return;
  requestAnimationFrame(() => setTimeout(() => resolve(performance.now())));
}).observe(document, { childList: true, subtree: true }));
"""
BYTES = "performance.getEntries().reduce((sum, one) => sum + (one.transferSize ?? 0), 0)"


def fill(node: Node, sessions: int) -> None:
    draw = random.Random(1)
    words = (ROOT / "docs/concepts/agent-state.md").read_text().split()
    node.ask("apply", space=SPACE, ops=[turn("s0", "user", NEEDLE)])
    for first in range(0, sessions, SESSIONS_AN_EVENT):
        ops = []
        for i in range(first, min(first + SESSIONS_AN_EVENT, sessions)):
            for role in ("user", "assistant") * (TURNS // 2):
                ops.append(turn(f"s{i}", role, " ".join(draw.choices(words, k=20))))
            ops.append(op("set", f"/sessions/s{i}/preferences/user", value=f"u{i}"))
        node.ask("apply", space=SPACE, ops=ops)
    node.ask("apply", space=SPACE, ops=[op("add", "/n")], wait={"durable": True}, timeout_ms=60_000)


def report(what: str, times: list[float]) -> None:
    print(
        f"{what}: median {statistics.median(times):.1f} ms, worst {max(times):.1f} of {len(times)}"
    )


def first_views(browser: Browser, node: Node, space: str, what: str) -> None:
    url = node.ask("status")["http"].rstrip("/")
    cold, warm = [], []
    for _ in range(RUNS):
        with browser.new_page() as page:
            page.goto(f"{url}/console/logo.svg")
            page.evaluate("token => localStorage['rejoin.token'] = token", token_of("reader"))
            page.add_init_script(STOPWATCH)
            time.sleep(1)  # the browser is still busy with its new window
            page.goto(f"{url}/#/sessions?space={space}")
            cold.append(page.evaluate("firstView"))
            sent = page.evaluate(BYTES)
            page.reload()
            warm.append(page.evaluate("firstView"))
    report(f"first view of {what}, empty cache, {sent:,} bytes", cold)
    report("  reloaded", warm)


def timed(node: Node, command: str, **fields: object) -> float:
    began = time.perf_counter()
    node.ask(command, space=SPACE, **fields)
    return (time.perf_counter() - began) * 1000


def search(node: Node, sessions: int) -> float:
    began = time.perf_counter()
    parts = [node.ask("sessions", space=SPACE, text=NEEDLE)]
    while parts[-1]["next"] is not None:
        parts.append(node.ask("sessions", space=SPACE, text=NEEDLE, cursor=parts[-1]["next"]))
    assert [line["id"] for part in parts for line in part["sessions"]] == ["s0"]
    assert sum(part["looked_at"] for part in parts) == sessions
    return (time.perf_counter() - began) * 1000


def searches(node: Node, sessions: int) -> None:
    def one_write() -> float:
        time.sleep(0.005)
        return timed(node, "apply", ops=[op("add", "/n")])

    before = node.cpu_seconds()
    report("search through all", [search(node, sessions) for _ in range(RUNS)])
    print(f"  CPU time of the node: {1000 * (node.cpu_seconds() - before) / RUNS:.0f} ms each")
    report("a write alone", [one_write() for _ in range(300)])
    with ThreadPoolExecutor() as pool:
        searching = pool.submit(lambda: [search(node, sessions) for _ in range(RUNS)])
        writes = [one_write()]
        while not searching.done():
            writes.append(one_write())
        searching.result()
    report("a write during searches", writes)


def main() -> None:
    parser = argparse.ArgumentParser("scripts/bench console", description=__doc__)
    parser.add_argument("--sessions", type=int, default=100_000)
    sessions = parser.parse_args().sessions
    with tempfile.TemporaryDirectory() as folder, Node(Path(folder), "a", config()) as node:
        fill(node, sessions)
        node.ask("apply", space="plain", ops=[turn("s0", "user", "hello")])
        with chromium() as browser:
            first_views(browser, node, "plain", "1 session")
            first_views(browser, node, SPACE, f"{sessions:,} sessions of {TURNS} turns")
        report(
            "  its list, at the node",
            [timed(node, "sessions", recent=True, limit=30) for _ in range(RUNS)],
        )
        searches(node, sessions)
    size = sum(file.stat().st_size for file in (ROOT / "console/page").iterdir())
    print(f"all files of all views: {size:,} bytes; load of the machine {os.getloadavg()[0]:.1f}")


if __name__ == "__main__":
    main()
