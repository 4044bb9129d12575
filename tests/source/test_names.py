"""Two classes of one name in one namespace link without a word, and share their inline functions:
the program then crashes wherever those are not inlined, as in a debug build."""

import re
from collections import defaultdict
from collections.abc import Iterator

from real_nodes import ROOT


def classes_in(text: str) -> Iterator[str]:
    """With their namespaces, of text as clang-format leaves it; not those local to a file."""
    namespaces: list[str] = []
    for line in text.splitlines():
        if opened := re.fullmatch(r"namespace ?([\w:]*) \{", line):
            namespaces.append(opened[1])
        elif line.startswith("}  // namespace"):
            namespaces.pop()
        elif found := re.match(
            r"(?:class|struct|union|enum class|enum) (\w+)(?: final)? [:{]", line
        ):
            yield from ["::".join([*namespaces, found[1]])] if all(namespaces) else []


def test_no_two_classes_have_one_name() -> None:
    files = defaultdict(list)
    for component in ["support", "crdt", "transport", "node", "simulation", "command"]:
        for file in [*(ROOT / component).rglob("*.h"), *(ROOT / component).rglob("*.cpp")]:
            text = re.sub(r"namespace [\w:]+ \{\n(.*;\n)\}\n", "", file.read_text())  # declarations
            for name in classes_in(text):
                files[name].append(str(file.relative_to(ROOT)))
    assert files["rejoin::node::Node"] == ["node/include/rejoin/api/node.h"]
    assert {name: places for name, places in files.items() if len(places) > 1} == {}
