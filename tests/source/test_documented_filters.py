"""A test's name starts with its directory, so moving a file can break a documented command."""

import re

from real_nodes import ROOT


def test_documented_test_filters_select_tests():
    names = [
        f"{file.parent.name}.{suite}.{case}"
        for file in ROOT.glob("tests/*/*_test.cpp")
        for suite, case in re.findall(r"^TEST(?:_F)?\((\w+),\s*(\w+)", file.read_text(), re.M)
    ]
    pages = [*ROOT.glob("*.md"), *ROOT.glob("docs/**/*.md"), ROOT / "scripts/test"]
    patterns = {
        pattern
        for page in pages
        for pattern in re.findall(r"scripts/test .*?-R '?([^\s'`]+)", page.read_text())
    }
    assert patterns
    assert {p for p in patterns if not any(re.search(p, name) for name in names)} == set()
