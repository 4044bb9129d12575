"""scripts/lint picks the new files, and fails on a finding."""

import re
import runpy
import shutil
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


def test_checking_files_together_loses_no_finding(tmp_path):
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
    for _ in ("first", "cached"):
        ended = subprocess.run([LINT, *texts], cwd=tmp_path, capture_output=True, text=True)
        failed = set(re.findall(r"([\w.]+):\d+:\d+: error", ended.stdout))
        assert failed == set(list(texts)[3:]), ended
        assert ended.stdout.endswith("3 passed, 5 failed\n")


def test_a_change_affects_the_files_that_include_it(tmp_path):
    lint = runpy.run_path(str(LINT))
    (tmp_path / "inner part.h").write_text("#pragma once\n")
    (tmp_path / "linked").symlink_to(tmp_path)
    (tmp_path / "outer.h").write_text('#include "linked/inner part.h"\n')
    (tmp_path / "user.cpp").write_text('#include "outer.h"\n')
    (tmp_path / "other.cpp").write_text("int other();\n")
    user, other = files = [lint["File"](tmp_path / name, []) for name in ("user.cpp", "other.cpp")]
    for file in files:
        lint["check_format_and_set_key"](file, "")
    expected = {"inner part.h": [user], "other.cpp": [other], "README.md": [], ".clang-tidy": files}
    for name, affected in expected.items():
        assert lint["affected_by"]({tmp_path / name}, files) == affected, name


def test_a_change_to_the_build_affects_the_files_whose_flags_differ(tmp_path):
    def build_file(version, definition):
        (tmp_path / "CMakeLists.txt").write_text(f"""
            cmake_minimum_required(VERSION 3.25)
            project(sample CXX)
            set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
            include_directories(include)
            add_compile_definitions(REJOIN_VERSION="{version}")
            add_library(sample same.cpp other.cpp)
            set_property(SOURCE other.cpp PROPERTY COMPILE_DEFINITIONS {definition})
        """)

    (tmp_path / "scripts").mkdir()
    for name in ("scripts/lint", "CMakePresets.json", ".gitignore"):
        shutil.copy(ROOT / name, tmp_path / name)
    for name in ("same.cpp", "other.cpp"):
        (tmp_path / name).touch()
    build_file("0.1.0", "OLD")
    commit_all(tmp_path)
    build_file("0.2.0", "NEW")
    subprocess.run(["cmake", "--preset", "release"], cwd=tmp_path, check=True)
    lint = runpy.run_path(str(tmp_path / "scripts/lint"))
    known = lint["flags_by_source"]()
    files = [lint["File"](path, lint["flags_for"](path, known)) for path in known]
    assert [file.path.name for file in lint["affected_since"]("HEAD", files)] == ["other.cpp"]
