"""MkDocs hook: adds the C++ and Python API references, which have no files in docs/."""

import re
from pathlib import Path
from xml.etree import ElementTree

import griffe
from mkdocs.config.defaults import MkDocsConfig
from mkdocs.structure.files import File, Files

ROOT = Path(__file__).parents[2]
DOXYGEN = ROOT / "build/doxygen"
HEADER_FOLDERS = [ROOT / name / "include/rejoin" for name in ("crdt", "transport", "node")]
APPLICATION_API = "## Application API\n\nEverything that `<rejoin/api.h>` includes."
OTHER_HEADERS = """## Other headers

These are for further features, and for programs that host the kernel, the protocol or the
simulator. `<rejoin/rejoin.h>` includes the application API, history, attachments and `Document`."""
CPP_SECTIONS = {
    "api": "Nodes, spaces and transactions",
    "rejoin_c": "C API",
    "node/": "Node features and settings",
    "crdt/types/": "Data types",
    "crdt/agent/": "Agent state",
    "crdt/": "Kernel",
    "transport/": "Transport",
    "simulation/": "Simulator",
}
CPP_INTRODUCTION = """# C++ API

This page lists the public headers and the types that they declare. Each link opens the
[Doxygen reference](cpp/index.html), which has its own search for functions and members. For an
introduction, see the [C++ guide](../how-to/cpp.md).
"""
PYTHON_MODULES = [
    "aio",
    "testing",
    "langgraph",
    "openai_agents",
    "claude_agent",
    "google_adk",
    "pydantic_ai",
]
PYTHON_INTRODUCTION = """# Python API

This reference is generated from the `rejoin` package. For an introduction, see the
[Python guide](../how-to/python.md).

Signatures show the synchronous form. On a node from `rejoin.aio`, await the methods that read or
write. Inside a transaction, writes return `None`.
"""


def application_headers() -> set[str]:
    found, unread = set(), ["api.h"]
    while unread:
        found.add(name := unread.pop())
        path = next(folder / name for folder in HEADER_FOLDERS if (folder / name).exists())
        unread += set(re.findall(r'#include "rejoin/(.+)"', path.read_text())) - found
    return found


def cpp_tables(headers: dict[str, ElementTree.Element]) -> list[str]:
    rows: dict[str, list[str]] = {prefix: [] for prefix in CPP_SECTIONS}
    for name, header in headers.items():
        prefix = next((prefix for prefix in CPP_SECTIONS if name.startswith(prefix)), "node/")
        types = [
            f"[`{(inner.text or '').rpartition('::')[2]}`](cpp/{inner.get('refid')}.html)"
            for inner in header.findall("innerclass[@prot='public']")
        ]
        rows[prefix].append(f"| [`{name}`](cpp/{header.get('id')}.html) | {', '.join(types)} |")
    return [
        f"### {title}\n\n| Header | Types |\n| --- | --- |\n" + "\n".join(sorted(rows[prefix]))
        for prefix, title in CPP_SECTIONS.items()
        if rows[prefix]
    ]


def cpp_index() -> str:
    """Lists the headers and their types, so that the site's search finds them."""
    others = {}
    for path in DOXYGEN.glob("xml/*_8h.xml"):
        header = ElementTree.parse(path).getroot()[0]
        others[header.findall("location")[0].attrib["file"].removeprefix("rejoin/")] = header
    application = {name: others.pop(name) for name in application_headers()}
    parts = [APPLICATION_API, *cpp_tables(application), OTHER_HEADERS, *cpp_tables(others)]
    return "\n\n".join([CPP_INTRODUCTION, *parts])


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
