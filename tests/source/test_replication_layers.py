"""Dependencies within the replication core point one way (node/replication/README.md)."""

import re
from graphlib import CycleError, TopologicalSorter
from pathlib import Path

import pytest
from real_nodes import ROOT

SOURCE = ROOT / "node/replication/src"
# From the bottom to the top; the last is for the files outside any folder.
FOLDERS = ["common", "log", "sending", "members", "peers", "time", "replica", "catalog", "links"]
FOLDERS += ["cluster", "."]


def sources():
    files = (file for file in SOURCE.rglob("*") if file.suffix in (".h", ".cpp"))
    return {file.relative_to(SOURCE): file.read_text() for file in files}


def includes(files):
    return [
        (file, Path(header))
        for file, text in files.items()
        for header in re.findall(r'^#include "(.+)"', text, re.MULTILINE)
        if not header.startswith("rejoin/")
    ]


def check_acyclic(files):
    """A module is a header together with its source file."""
    modules = TopologicalSorter()
    for file, header in includes(files):
        if file.with_suffix(".h") != header:
            modules.add(file.with_suffix(".h"), header)
    modules.prepare()


def test_no_modules_form_a_cycle():
    assert len(includes(sources())) > 100
    check_acyclic(sources())


def test_a_cycle_through_a_source_file_is_found():
    with pytest.raises(CycleError):
        check_acyclic(sources() | {Path("catalog/driver.cpp"): '#include "catalog/opener.h"'})


def test_a_folder_includes_only_the_folders_below_it():
    def level(file):
        return FOLDERS.index(str(file.parent))

    assert [pair for pair in includes(sources()) if level(pair[1]) > level(pair[0])] == []


def test_no_class_is_declared_ahead_to_avoid_an_include():
    declaration = re.compile(r"^\s*(class|struct) \w+;", re.MULTILINE)
    assert [file for file, text in sources().items() if declaration.search(text)] == []
