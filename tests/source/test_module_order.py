"""Dependencies point one way within the kernel, the replication core, the server and the simulator.

The README.md of each describes the order.
"""

import re
from graphlib import CycleError, TopologicalSorter
from pathlib import Path

import pytest
from real_nodes import ROOT

CRDT = "crdt/src"
REPLICATION = "node/replication/src"
SERVER = "node/server"
SIMULATION = "simulation/src"
# From the bottom to the top; "." is for the files outside any folder.
FOLDERS = {
    CRDT: """values writers sequence cells nodes formats segments index state paging writes store
        names types json expiry events deltas document revert copies rebase repair hosting""",
    REPLICATION: "common log sending members peers time replica catalog links cluster .",
    SERVER: "io requests reads operations attachments access threads state commands http .",
    SIMULATION: """wording timeline network scenario disks check workload hosts attachments measure
        world exclusive fleet application runner runs report explore plan""",
}


def sources(component):
    files = (file for file in (ROOT / component).rglob("*") if file.suffix in (".h", ".cpp"))
    return {file.relative_to(ROOT / component): file.read_text() for file in files}


def dependencies(component, files):
    """A file depends on the headers that it includes, and on those of classes that it declares."""
    prefix = "server/" if component == SERVER else ""
    homes = {
        name: file
        for file, text in files.items()
        for name in re.findall(r"^(?:class|struct) (\w+)(?: final)? [:{]", text, re.MULTILINE)
        if file.suffix == ".h"
    }
    for file, text in files.items():
        included = re.findall(rf'^#include "{prefix}(.+)"', text, re.MULTILINE)
        declared = re.findall(r"^(?:class|struct) (\w+);", text, re.MULTILINE)
        yield from ((file, header) for header in map(Path, included) if header in files)
        yield from ((file, homes[name]) for name in declared if name in homes)


def check_acyclic(component, files):
    """A module is a header with its source file, and the templates that only that file includes."""

    def module(file):
        part = re.match(r"// Part of (\w+)\.cpp", files[file])
        return Path(file.parts[0], part[1]) if part else file.with_suffix("")

    modules = TopologicalSorter()
    for file, header in dependencies(component, files):
        if module(file) != module(header):
            modules.add(module(file), module(header))
    modules.prepare()


@pytest.mark.parametrize("component", FOLDERS)
def test_no_modules_form_a_cycle(component):
    files = sources(component)
    assert len(list(dependencies(component, files))) > 100
    check_acyclic(component, files)


@pytest.mark.parametrize(
    ("component", "file", "text"),
    [
        (CRDT, "state/cells.cpp", '#include "paging/pager.h"'),
        (CRDT, "state/cells.h", "class Pager;"),
        (CRDT, "sequence/runs/run_tree_edit.h", '#include "sequence/list_sequence.h"'),
        (REPLICATION, "catalog/driver.cpp", '#include "catalog/opener.h"'),
        (SERVER, "state/slow_jobs.cpp", '#include "server/state/request.h"'),
        (SIMULATION, "world/world.cpp", '#include "world/healing.h"'),
    ],
)
def test_a_line_that_closes_a_cycle_is_found(component, file, text):
    files = sources(component)
    files[Path(file)] += text
    with pytest.raises(CycleError):
        check_acyclic(component, files)


@pytest.mark.parametrize("component", FOLDERS)
def test_a_folder_depends_only_on_the_folders_below_it(component):
    def level(file):
        return FOLDERS[component].split().index(file.parts[0] if file.parent.parts else ".")

    pairs = dependencies(component, sources(component))
    assert [pair for pair in pairs if level(pair[1]) > level(pair[0])] == []


def test_the_core_declares_no_class_ahead_to_avoid_an_include():
    declaration = re.compile(r"^\s*(class|struct) \w+;", re.MULTILINE)
    assert [file for file, text in sources(REPLICATION).items() if declaration.search(text)] == []
