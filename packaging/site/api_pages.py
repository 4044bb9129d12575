"""MkDocs hook: adds the C++ and Python API references, which have no files in docs/."""

from pathlib import Path
from xml.etree import ElementTree

import griffe
from mkdocs.config.defaults import MkDocsConfig
from mkdocs.structure.files import File, Files

ROOT = Path(__file__).parents[2]
DOXYGEN = ROOT / "build/doxygen"
CPP_SECTIONS = {
    "node/": "Nodes",
    "crdt/types/": "Data types",
    "crdt/agent/": "Agent state",
    "crdt/": "Kernel",
    "transport/": "Transport",
    "simulation/": "Simulator",
}
CPP_INTRODUCTION = """# C++ API

Applications include `<rejoin/rejoin.h>`. This page lists the public headers and the types that they
declare. Each link opens the [Doxygen reference](cpp/index.html), which has its own search for
functions and members.
"""
PYTHON_MODULES = ["aio", "testing", "langgraph", "openai_agents", "claude_agent", "google_adk"]
PYTHON_INTRODUCTION = """# Python API

This reference is generated from the `rejoin` package. For an introduction, see the
[Python guide](../how-to/python.md).

Signatures show the synchronous form. On a node from `rejoin.aio`, await the methods that read or
write. Inside a transaction, writes return `None`.
"""


def cpp_index() -> str:
    """Lists the headers and their types, so that the site's search finds them."""
    rows: dict[str, list[str]] = {prefix: [] for prefix in CPP_SECTIONS}
    for path in sorted(DOXYGEN.glob("xml/*_8h.xml")):
        header = ElementTree.parse(path).getroot()[0]
        name = header.findall("location")[0].attrib["file"].removeprefix("rejoin/")
        prefix = next((prefix for prefix in CPP_SECTIONS if name.startswith(prefix)), "node/")
        types = [
            f"[`{(inner.text or '').rpartition('::')[2]}`](cpp/{inner.get('refid')}.html)"
            for inner in header.findall("innerclass[@prot='public']")
        ]
        rows[prefix].append(f"| [`{name}`](cpp/{header.get('id')}.html) | {', '.join(types)} |")
    sections = [
        f"## {title}\n\n| Header | Types |\n| --- | --- |\n" + "\n".join(sorted(rows[prefix]))
        for prefix, title in CPP_SECTIONS.items()
    ]
    return "\n\n".join([CPP_INTRODUCTION, *sections])


def python_bases() -> list[str]:
    """Classes that are not exported, but from which exported classes inherit public members."""
    package = griffe.load("rejoin", search_paths=[ROOT / "python"])
    exported = [member for member in package.classes.values() if member.is_exported]
    bases = {
        base.path
        for member in exported
        for base in member.mro()
        if any(not name.startswith("_") for name in base.members)
    }
    return sorted(bases - {member.canonical_path for member in exported})


def python_reference() -> str:
    modules = ["rejoin", *(f"rejoin.{name}" for name in PYTHON_MODULES)]
    options = "    options: {heading_level: 3, show_root_full_path: false}"
    sections = [
        PYTHON_INTRODUCTION,
        *(f"::: {module}" for module in modules),
        "## Base classes",
        *(f"::: {base}\n{options}" for base in python_bases()),
    ]
    return "\n\n".join(sections)


def on_files(files: Files, config: MkDocsConfig) -> Files:
    html = DOXYGEN / "html"
    for path in html.rglob("*"):
        if path.is_file():
            uri = f"reference/cpp/{path.relative_to(html)}"
            files.append(File.generated(config, uri, abs_src_path=str(path)))
    files.append(File.generated(config, "reference/cpp-api.md", content=cpp_index()))
    files.append(File.generated(config, "reference/python-api.md", content=python_reference()))
    return files
