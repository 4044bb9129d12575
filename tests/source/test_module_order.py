"""Dependencies within the replication core and within the server point one way.

node/replication/README.md and node/server/README.md describe the order.
"""

import re
from graphlib import CycleError, TopologicalSorter
from pathlib import Path

import pytest
from real_nodes import ROOT

REPLICATION = "node/replication/src"
SERVER = "node/server"
# From the bottom to the top; the last is for the files outside any folder.
FOLDERS = {
    REPLICATION: "common log sending members peers time replica catalog links cluster .",
    SERVER: "io requests reads operations attachments access threads state commands http .",
}
# Matches the includes of a component's own headers.
OWN_INCLUDE = {
    REPLICATION: r'^#include "(?!(?:rejoin|host|wire|store|core)/)(.+)"',
    SERVER: r'^#include "server/(.+)"',
}


def sources(component):
    files = (file for file in (ROOT / component).rglob("*") if file.suffix in (".h", ".cpp"))
    return {file.relative_to(ROOT / component): file.read_text() for file in files}


def includes(component, files):
    return [
        (file, Path(header))
        for file, text in files.items()
        for header in re.findall(OWN_INCLUDE[component], text, re.MULTILINE)
    ]


def check_acyclic(pairs):
    """A module is a header together with its source file."""
    modules = TopologicalSorter()
    for file, header in pairs:
        if file.with_suffix(".h") != header:
            modules.add(file.with_suffix(".h"), header)
    modules.prepare()


@pytest.mark.parametrize("component", FOLDERS)
def test_no_modules_form_a_cycle(component):
    pairs = includes(component, sources(component))
    assert len(pairs) > 100
    check_acyclic(pairs)


@pytest.mark.parametrize(
    ("component", "file", "text"),
    [
        (REPLICATION, "catalog/driver.cpp", '#include "catalog/opener.h"'),
        (SERVER, "state/slow_jobs.cpp", '#include "server/state/request.h"'),
    ],
)
def test_a_cycle_through_a_source_file_is_found(component, file, text):
    with pytest.raises(CycleError):
        check_acyclic(includes(component, sources(component) | {Path(file): text}))


@pytest.mark.parametrize("component", FOLDERS)
def test_a_folder_includes_only_the_folders_below_it(component):
    def level(file):
        return FOLDERS[component].split().index(str(file.parent))

    pairs = includes(component, sources(component))
    assert [pair for pair in pairs if level(pair[1]) > level(pair[0])] == []


def test_the_core_declares_no_class_ahead_to_avoid_an_include():
    declaration = re.compile(r"^\s*(class|struct) \w+;", re.MULTILINE)
    assert [file for file, text in sources(REPLICATION).items() if declaration.search(text)] == []
