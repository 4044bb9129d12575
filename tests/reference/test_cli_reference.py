"""Checks that docs/reference/cli.md and the man pages match the program's help."""

import gzip
import re
import subprocess
import sys

import pytest
from real_nodes import PROGRAM, ROOT


@pytest.fixture(scope="module")
def generated(tmp_path_factory):
    out = tmp_path_factory.mktemp("reference") / "cli.md"
    script = ROOT / "packaging/cli-reference"
    subprocess.run([sys.executable, script, "--program", PROGRAM, "--out", out], check=True)
    return out.read_text()


def commands_of(page):
    return set(re.findall(r"^### (rejoin .*)$", page, re.MULTILINE))


def commands_offered_by_completion(line):
    """All visible subcommands, found without parsing the help."""
    words = subprocess.check_output([PROGRAM, "complete", f"{line} "], text=True).split()
    return {f"{line} {word}" for word in words}


def test_page_is_up_to_date(generated):
    committed = (ROOT / "docs/reference/cli.md").read_text()
    assert committed == generated, "docs/reference/cli.md is stale; run packaging/cli-reference"


def test_page_covers_every_subcommand(generated):
    commands = commands_of(generated)
    top_level = {command for command in commands if len(command.split()) == 2}
    assert top_level == commands_offered_by_completion("rejoin")
    assert {"rejoin access new", "rejoin audit verify", "rejoin sim compare"} <= commands


def test_documents_named_in_the_help_exist(generated):
    named = set(re.findall(r"\b(?:docs|examples)/[\w./-]*\w", generated))
    assert named
    assert [name for name in named if not (ROOT / name).exists()] == []


def test_every_subcommand_has_a_man_page(generated, tmp_path):
    subprocess.run([sys.executable, ROOT / "packaging/man_pages.py", PROGRAM, tmp_path], check=True)
    expected = {f"{name.replace(' ', '-')}.1.gz" for name in {"rejoin", *commands_of(generated)}}
    assert {file.name for file in tmp_path.iterdir()} == expected
    overview = gzip.decompress((tmp_path / "rejoin.1.gz").read_bytes()).decode()
    assert ".SH COMMANDS TO RUN A CLUSTER\n.TP\n\\fB\\&node\\fR\n\\&Run a node\n" in overview
