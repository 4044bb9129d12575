"""The commands, configs, requests and C++ in README.md and docs/, as they stand there.

usage: snippets_test.py REJOIN [PAGE...]  runs them (all, or those of PAGE), with nodes on loopback
       snippets_test.py --cpp FILE        writes the C++ as one file, to be compiled

A fenced block is taken by its language:
  sh      runs in a folder with a node whose config is node.toml, and one that was stopped in /var
  toml    is a right config, or a scenario that runs. A first line `# x.toml` names its file
  admin   requests on an admin socket (->), and answers that have the same fields (<-)
  cpp     compiles, as a file where it includes anything, otherwise as the body of a function
  c       is examples/c/counter.c, which tests/library/test_c_api.py runs
  bash, ts, nginx, haproxy   are run by tests/server/test_page.py
  bash    in how-to/redis.md is run by tests/redis/test_redis_page.py
  bash, yaml   in how-to/kubernetes.md are run by tests/kubernetes/test_pages.py
  bash, nginx   in how-to/production.md are run by test_production.py
  nginx   in how-to/port-443.md is run by tests/wss/test_walled_site.py
  json    in how-to/mcp.md is run by python/tests/mcp_server/test_clients.py
The tutorials in docs/getting-started are played by test_tutorials.py instead.
A line `<!-- not run: REASON -->` before a block leaves it out.
"""
from __future__ import annotations

import contextlib
import dataclasses
import json
import os
import pathlib
import re
import signal
import socket
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from typing import Any

ROOT = pathlib.Path(__file__).parents[2]
PATIENCE = 60  # seconds
LEFT_OUT_MAX = 8  # blocks
SCENARIO_PAGES = {"simulation.md", "scenario-keys.md"}
LANGUAGES = {"", "sh", "toml", "admin", "c", "cpp", "cmake", "python", "text", "bash", "ts", "nginx", "haproxy",
             "yaml", "json"}
FENCE = re.compile(r"^(?:<!-- (not run: .+) -->\n)?```(.*)\n((?s:.*?))^```$", re.MULTILINE)
# What another node wrote may still be on its way.
PROGRAM = """#!/bin/bash
case $1 in
get | ls) for _ in {1..1000}; do "$REJOIN" "$@" && exit; sleep 0.02; done; exit 1;;
esac
exec "$REJOIN" "$@"
"""
# Takes one line; the feed notices at the next event that nobody reads on.
INDEXER = """#!/bin/bash
head -n1
exec <&-
rejoin set --config node.toml /indexed "$EPOCHREALTIME"
"""
CONFIG = """name = "{name}"
directory = "{directory}"
exchange_interval_ms = 50
[overlay]
[[spaces]]
name = "sessions"
history = "full"
"""
STATE = {
    "sessions": {"s1": {"user": "ada", "turns": ["hello"]}},
    "users": {"u17": {"name": "ada"}},
}
CPP_HEAD = """// Made by tests/guide/snippets_test.py.
#include <rejoin/rejoin.h>
{includes}
"""
# What a snippet that is no whole file finds around it.
CPP_FRAME = """rejoin::Status snippet([[maybe_unused]] rejoin::node::Space& here,
                       [[maybe_unused]] rejoin::node::Space& there,
                       [[maybe_unused]] const rejoin::agent::Turn& answer) {{
using namespace std::chrono_literals;
using namespace rejoin;
using namespace rejoin::agent;
{text}
return {{}};
}}
"""


@dataclasses.dataclass
class Block:
    page: str
    in_tutorial: bool
    line: int
    left_out: bool
    language: str
    text: str

    def __str__(self) -> str:
        return f"{self.page}:{self.line}"


def all_pages() -> list[pathlib.Path]:
    return [ROOT / "README.md", *sorted((ROOT / "docs").rglob("*.md"))]


def blocks(pages: list[pathlib.Path]) -> Iterator[Block]:
    for page in pages:
        text = page.read_text()
        for found in FENCE.finditer(text):
            line = text.count("\n", 0, found.start(2)) + 1
            in_tutorial = page.parent.name == "getting-started"
            yield Block(page.name, in_tutorial, line, bool(found[1]), found[2], found[3])


def write_cpp(path: str) -> None:
    programs = [program.read_text() for program in (ROOT / "examples").glob("*.cpp")]
    includes, parts = [], []
    for number, block in enumerate(blocks(all_pages())):
        if block.language != "cpp" or block.left_out:
            continue
        if any(block.text in program for program in programs):
            continue
        text = f'#line {block.line + 1} "{block.page}"\n{block.text}'
        if "#include" in text:
            includes += re.findall(r"^#include.*$", text, re.MULTILINE)
            text = re.sub(r"^#include.*$", "", text, flags=re.MULTILINE)
        else:
            text = CPP_FRAME.format(text=text)
        parts.append(f"namespace snippet_{number} {{\n{text}\n}}\n")
    head = CPP_HEAD.format(includes="\n".join(includes))
    pathlib.Path(path).write_text("\n".join([head, *parts]))


def ask(connection: Any, request: str) -> Any:
    connection.write(request + "\n")
    connection.flush()
    return json.loads(connection.readline())


def check_shape(told: Any, shown: Any, where: str) -> None:
    """Whether an answer has the fields that the page shows: <...> stands for any names, and ... for
    more of them."""
    if isinstance(shown, dict):
        assert isinstance(told, dict), f"{where}: {told} is no object"
        names = {name for name in shown if not name.startswith("<") and name != "..."}
        assert names <= told.keys(), f"{where}: there is no {names - told.keys()} in {told}"
        others = [value for name, value in shown.items() if name.startswith("<")]
        for name in told.keys() - names:
            assert others or "..." in shown, f"{where}: {name} is not in the page"
            if others:
                check_shape(told[name], others[0], f"{where}.{name}")
        for name in names:
            check_shape(told[name], shown[name], f"{where}.{name}")
    elif isinstance(shown, list):
        assert isinstance(told, list), f"{where}: {told} is no array"
        for element in told if shown else []:
            check_shape(element, shown[0], where)
    elif shown is not None and told is not None:
        assert type(told) is type(shown), f"{where}: {told} instead of {shown}"


class Guide:
    def __init__(self, folder: str, rejoin: str) -> None:
        self.folder = pathlib.Path(folder)
        self.output = self.folder / "output"  # of the last script
        self.rejoin = os.path.abspath(rejoin)
        self.groups: list[subprocess.Popen[bytes]] = []
        self.ports: dict[str, str] = {}
        (self.folder / "bin").mkdir()
        (self.folder / "bin/rejoin").write_text(PROGRAM)
        (self.folder / "bin/my-indexer").write_text(INDEXER)
        for program in (self.folder / "bin").iterdir():
            program.chmod(0o700)

    # Ports and folders of their own instead of those that the pages name.
    def made_local(self, text: str) -> str:
        def free_port(found: re.Match[str]) -> str:
            if found[0] not in self.ports:
                with socket.socket() as probe:
                    probe.bind(("127.0.0.1", 0))
                    self.ports[found[0]] = str(probe.getsockname()[1])
            return self.ports[found[0]]

        text = text.replace("rejoin node &", "rejoin node --http-listen 127.0.0.1:0 &")
        text = re.sub(r"(?<=127\.0\.0\.1:)\d{4}\b", free_port, text)
        return re.sub(r"(?<![\w.])/(?=(etc|var|tmp)/)", f"{self.folder}/", text)

    def run(self, script: str) -> int:
        """What the script leaves in the background goes on."""
        path = f"{self.folder}/bin:{os.environ['PATH']}"
        with self.output.open("wb") as output:
            process = subprocess.Popen(
                ["bash", "-e", "-c", script], cwd=self.folder, stdin=subprocess.DEVNULL,
                stdout=output, stderr=subprocess.STDOUT, start_new_session=True,
                env={**os.environ, "PATH": path, "REJOIN": self.rejoin,
                     "XDG_DATA_HOME": str(self.folder)})
        self.groups.append(process)
        return process.wait(PATIENCE)

    @contextlib.contextmanager
    def node(self, name: str, directory: str) -> Iterator[None]:
        config = self.folder / f"{name}.toml"
        config.write_text(CONFIG.format(name=name, directory=directory))
        process = subprocess.Popen([self.rejoin, "node", "--config", config], cwd=self.folder,
                                   stdout=subprocess.PIPE)
        try:
            assert process.stdout and process.stdout.readline(), f"{name} does not start"
            self.fill(name)
            yield
        finally:
            process.terminate()
            process.wait()

    def fill(self, name: str) -> None:
        (self.folder / "state.json").write_text(json.dumps(STATE))
        assert self.run(f"rejoin import --config {name}.toml / state.json") == 0

    def connect(self) -> Any:
        connection = socket.socket(socket.AF_UNIX)
        connection.settimeout(PATIENCE)
        connection.connect(str(self.folder / "store/admin.sock"))
        return connection.makefile("rw")

    # ---- By language ----

    def check_sh(self, block: Block) -> None:
        self.fill("node")
        with self.connect() as connection:
            last = ask(connection, '{"command": "history", "space": "sessions", "limit": 1}')
        event = last["events"][0]["event"]
        code = self.run(f"event={event}\n{self.made_local(block.text)}")
        assert code == 0, f"the exit code is {code}"

    def check_toml(self, block: Block) -> None:
        named = re.match(r"# (\S+\.toml)\n", block.text)
        file = self.folder / (named[1] if named else "snippet.toml")
        is_scenario = block.page in SCENARIO_PAGES
        before_tables = f"\n{block.text}".partition("\n[")[0]
        is_whole = is_scenario or re.search(r"^name *=", before_tables, re.MULTILINE)
        begin = "" if is_whole else 'name = "x"\n'
        file.write_text(begin + self.made_local(block.text))
        for key in re.findall(r'^key_file = "(/.*?)"', file.read_text(), re.MULTILINE):
            if key.startswith(f"{self.folder}/etc/"):
                assert self.run(f"mkdir -p {os.path.dirname(key)}; rejoin keys {key}") == 0
        command = "sim run" if is_scenario else "node --check --config"
        code = self.run(f"rejoin {command} {file}")
        assert code == 0, f"the exit code is {code}"

    def check_admin(self, block: Block) -> None:
        lines = re.sub(r"\n +", " ", block.text).splitlines()
        with self.connect() as connection:
            answer: Any = None
            for line in lines:
                direction, text = line[:3], line[3:].replace(", ...", ', "...": null')
                if direction == "-> ":
                    answer = ask(connection, text)
                    continue
                assert direction == "<- ", f"neither asked nor answered: {line}"
                shown = json.loads(text)
                if answer is None:  # of a watch: what it tells is made to happen
                    self.bring_about(shown)
                    answer = json.loads(connection.readline())
                    assert answer == shown, f"{answer} instead of {shown}"
                check_shape(answer, shown, "answer")
                answer = None

    def bring_about(self, change: dict[str, Any]) -> None:
        operation = {"op": "remove" if "removed" in change else "put", "path": change["path"]}
        if "value" in change:
            operation["value"] = change["value"]
        with self.connect() as connection:
            request = {"command": "apply", "space": "sessions", "ops": [operation]}
            answer = ask(connection, json.dumps(request))
            assert answer["ok"], answer

    def end(self) -> None:
        for process in self.groups:
            try:
                os.killpg(process.pid, signal.SIGKILL)
            except ProcessLookupError:
                pass


def check_all(guide: Guide, pages: list[pathlib.Path]) -> None:
    checks = {"sh": guide.check_sh, "toml": guide.check_toml, "admin": guide.check_admin}
    checked = left_out = 0
    for block in blocks(pages):
        assert block.language in LANGUAGES, f"{block}: no check for {block.language}"
        left_out += block.left_out
        if block.left_out or block.in_tutorial or block.language not in checks:
            continue
        print(block, flush=True)
        try:
            checks[block.language](block)
        except (AssertionError, OSError, ValueError, subprocess.TimeoutExpired) as error:
            sys.exit(f"{guide.output.read_text()}\n{block}: {error}")
        checked += 1
    assert left_out <= LEFT_OUT_MAX, f"{left_out} blocks are left out"
    print(f"{checked} snippets work, {left_out} are left out")


def main() -> None:
    if sys.argv[1] == "--cpp":
        return write_cpp(sys.argv[2])
    with tempfile.TemporaryDirectory() as folder:
        guide = Guide(folder, sys.argv[1])
        with guide.node("stopped", "var/lib/rejoin"):
            pass
        with guide.node("node", "store"):
            try:
                check_all(guide, [pathlib.Path(page) for page in sys.argv[2:]] or all_pages())
            finally:
                guide.end()


main()
