"""Plays each page of docs/getting-started in order, in one shell, as a reader would.

  sh       runs; every command must succeed, unless its line ends in `# exits with code N`.
           A line that ends in `# prints: TEXT` must print TEXT
  python   is saved under the name in its first line, `# name.py`
  text     is the whole standard output of the sh block before it

The program under test stands in for the result of `scripts/build`, and this interpreter for the
virtual environment. A block after `<!-- not run: REASON -->` is skipped. The part of a page after
NEEDS_CLUSTER is played by tests/kubernetes instead.
"""

import contextlib
import os
import re
import shlex
import signal
import socket
import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]
PROGRAM = Path(os.environ.get("REJOIN_PROGRAM", ROOT / "build/release/bin/rejoin")).resolve()
PAGES = sorted(ROOT.glob("docs/getting-started/*.md"))
assert PAGES
BLOCK = re.compile(r"^(<!-- not run: .+ -->\n)?```(.*)\n((?s:.*?))^```$", re.MULTILINE)
EXPECTATION = re.compile(r"^(.*?) +# (prints:|exits with code) (.*)$", re.MULTILINE)
NEEDS_CLUSTER = "<!-- The rest needs a cluster"
TIMEOUT_SECONDS = 300


def with_free_ports(text):
    for address in set(re.findall(r"127\.0\.0\.1:\d+", text)):
        with socket.socket() as probe:
            probe.bind(("127.0.0.1", 0))
            text = text.replace(address, f"127.0.0.1:{probe.getsockname()[1]}")
    return text


def checked(line):
    command, kind, expected = line.groups()
    if kind == "prints:":
        return f'out=$({command}); echo "$out"; [[ $out == *{shlex.quote(expected)}* ]]'
    return f"code=0; {command} || code=$?; [[ $code == {expected} ]]"


def script_of(page, output):
    steps = ["trap 'echo \"failed: $BASH_COMMAND\" >&2; exit 1' ERR"]
    for skipped, language, text in BLOCK.findall(with_free_ports(page)):
        if skipped:
            continue
        if language == "sh":
            steps.append(f"{{\n{EXPECTATION.sub(checked, text)}}} > {output}")
        elif language == "python":
            name = text.splitlines()[0].removeprefix("# ")
            steps.append(f"printf %s {shlex.quote(text)} > {name}")
        else:
            assert language == "text", f"no rule for a block of {language!r}"
            steps.append(f"printf %s {shlex.quote(text)} | diff - {output} >&2")
    return "\n".join(steps)


def play(page, folder):
    """Returns the exit code and the error output."""
    (folder / "scripts").mkdir()
    (folder / "scripts/build").symlink_to("/bin/true")
    programs = folder / "build/release/bin"
    programs.mkdir(parents=True)
    (programs / "rejoin").symlink_to(PROGRAM)
    for example in ROOT.glob("build/release/bin/example_*"):
        (programs / example.name).symlink_to(example)
    path = os.pathsep.join([str(programs), str(Path(sys.executable).parent), os.environ["PATH"]])
    with (folder / "errors").open("w") as errors:
        shell = subprocess.Popen(
            ["bash", "-c", script_of(page, shlex.quote(str(folder / "output")))],
            cwd=folder,
            env={**os.environ, "PATH": path, "TMPDIR": str(folder)},
            stdin=subprocess.DEVNULL,
            stderr=errors,
            start_new_session=True,
        )
    try:
        shell.wait(TIMEOUT_SECONDS)
    finally:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(shell.pid, signal.SIGKILL)
    return shell.returncode, (folder / "errors").read_text()


@pytest.mark.parametrize("page", PAGES, ids=lambda page: page.stem)
def test_tutorial_works_as_written(page, tmp_path_factory):
    # A short directory name, because the path of a node's socket is limited to 107 bytes.
    folder = tmp_path_factory.mktemp("t")
    code, errors = play(page.read_text().partition(NEEDS_CLUSTER)[0], folder)
    assert code == 0, errors + (folder / "output").read_text()


@pytest.mark.parametrize(
    "page",
    [
        "```sh\nfalse\ntrue\n```\n",
        "```sh\necho a  # prints: b\ntrue\n```\n",
        "```sh\ntrue  # exits with code 1\ntrue\n```\n",
        "```sh\necho a\n```\n\n```text\nb\n```\n\n```sh\ntrue\n```\n",
    ],
)
def test_wrong_tutorial_fails(page, tmp_path):
    code, errors = play(page, tmp_path)
    assert code == 1
    assert "failed: " in errors
