"""scripts/lint picks the new files, and fails on a finding."""

import re
import runpy
import subprocess

import pytest
from real_nodes import ROOT

LINT = ROOT / "scripts/lint"


def git(folder, *words):
    identity = ["-c", "user.name=test", "-c", "user.email=test@example.org"]
    subprocess.run(["git", *identity, *words], cwd=folder, check=True, capture_output=True)


def commit_all(folder):
    git(folder, "init")
    git(folder, "add", ".")
    git(folder, "commit", "-m", "baseline")


def test_since_omits_only_unchanged_files_under_unchanged_settings(tmp_path):
    names = ["changed.cpp", "same.cpp", "untracked.cpp"]
    for name in (*names[:2], ".clang-tidy"):
        (tmp_path / name).write_text("")
    commit_all(tmp_path)
    for name in names[::2]:
        (tmp_path / name).write_text("// new\n")
    files = [tmp_path / name for name in names]
    changed_since = runpy.run_path(str(LINT))["changed_since"]
    assert changed_since("HEAD", files, tmp_path) == files[::2]
    (tmp_path / ".clang-tidy").write_text("Checks: '*'\n")
    assert changed_since("HEAD", files, tmp_path) == files


def test_files_of_the_baseline_are_exempt_even_when_moved(tmp_path):
    for name in ("changed.cpp", "moved.cpp"):
        (tmp_path / name).write_text(f"// {name}\n" * 20)
    commit_all(tmp_path)
    git(tmp_path, "mv", "moved.cpp", "elsewhere.cpp")
    for name in ("changed.cpp", "added.h", "untracked.cpp", "other.py"):
        (tmp_path / name).write_text(f"// new {name}\n")
    git(tmp_path, "add", "added.h")
    found = runpy.run_path(str(LINT))["new_files"](tmp_path, "HEAD")
    assert [file.name for file in found] == ["added.h", "untracked.cpp"]


@pytest.mark.parametrize(
    ("text", "finding"),
    [
        ("int answer() { return 42; }\n", ""),
        ("int  answer() { return 42; }\n", "clang-format"),
        ("int Answer() { return 42; }\n", "readability-identifier-naming"),
    ],
)
def test_a_finding_fails_every_run(tmp_path, text, finding):
    (tmp_path / "new.cpp").write_text(text)
    for _ in ("first", "cached"):
        ended = subprocess.run([LINT, tmp_path / "new.cpp"], capture_output=True, text=True)
        assert ended.returncode == bool(finding) and finding in ended.stdout, ended


@pytest.mark.parametrize("options", [[], ["--analyze"]])
def test_checking_files_together_loses_no_finding(tmp_path, options):
    dereference = "int NAME() {\n  int* pointer = nullptr;\n  return *pointer;\n}\n"
    texts = {
        "clean.cpp": "int clean() { return 1; }\n",
        "program.cpp": "int main() {}\n",
        "second_program.cpp": "int main() { return 0; }\n",
        "named.h": "#pragma once\nint Named();\n",
        "analyzed.cpp": dereference.replace("NAME", "in_source"),
        "analyzed.h": "#pragma once\ninline " + dereference.replace("NAME", "in_header"),
        "lacks_include.cpp": "int caller() { return clean(); }\n",
        "unused.cpp": "namespace a {\nint unused();\n}\nusing a::unused;\n",
    }
    for name, text in texts.items():
        (tmp_path / name).write_text(text)
    expected = {name for name in list(texts)[3:] if options or not name.startswith("analyzed")}
    for _ in ("first", "cached"):
        command = [LINT, *options, *texts]
        ended = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True)
        failed = set(re.findall(r"([\w.]+):\d+:\d+: error", ended.stdout))
        assert failed == expected, ended
        assert ended.stdout.endswith(f"{8 - len(expected)} passed, {len(expected)} failed\n")
