"""The libraries in others' builds. Build folders stay in build/, for the next run."""

import json
import re
import subprocess
from pathlib import Path

from real_nodes import ROOT

PROJECTS = ROOT / "tests/package"
OF_THE_NODE = ("CapnProto", "cppzmq", "SQLite3", "spdlog", "tomlplusplus", "ZLIB", "CLI11", "GTest")
WITHOUT_THOSE = [f"-DCMAKE_DISABLE_FIND_PACKAGE_{name}=ON" for name in OF_THE_NODE]


def run(*command: str | Path, succeeds: bool = True) -> str:
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    assert (done.returncode == 0) == succeeds, done.stdout
    return done.stdout.strip()


def build(source: Path, folder: Path, *options: str) -> None:
    run("cmake", "-G", "Ninja", "-S", source, "-B", folder, *options)
    run("cmake", "--build", folder)


def test_shared_libraries_work_wherever_they_are_moved(tmp_path: Path) -> None:
    folder, prefix = ROOT / "build/shared", tmp_path / "moved"
    build(ROOT, folder, "-DBUILD_SHARED_LIBS=ON", "-DREJOIN_BUILD_TESTS=OFF")
    run("cmake", "--install", folder, "--prefix", tmp_path / "installed")
    (tmp_path / "installed").rename(prefix)
    run(prefix / "bin/rejoin", "sim", "partition_heal")

    build(PROJECTS / "consumer", tmp_path, f"-DCMAKE_PREFIX_PATH={prefix}", *WITHOUT_THOSE)
    flags = run("pkg-config", f"--with-path={prefix}/lib/pkgconfig", "--cflags", "--libs", "rejoin")
    flags += f" -std=c++20 -Wl,-rpath,{prefix}/lib -o {tmp_path}/by_pkg_config"
    run("g++", PROJECTS / "consumer/main.cpp", *flags.split())
    for program in (tmp_path / "consumer", tmp_path / "by_pkg_config"):
        assert run(program) == '{"runs":1}'
        assert f"{prefix}/lib/librejoin_node.so" in run("ldd", program)


def test_one_component_is_fetched_and_built_without_what_the_others_need() -> None:
    folder, commit = ROOT / "build/fetched", run("git", "-C", ROOT, "rev-parse", "HEAD")
    options = [f"-Durl=file://{ROOT}", f"-Dcommit={commit}", "-DCMAKE_EXPORT_COMPILE_COMMANDS=ON"]
    build(PROJECTS / "kernel_alone", folder, *options, *WITHOUT_THOSE)
    assert run(folder / "kernel_alone") == '{"runs":1}'
    commands = json.loads((folder / "compile_commands.json").read_text())
    (own,) = (one["command"] for one in commands if one["file"].endswith("kernel_alone/main.cpp"))
    assert not re.search(r" -[WfOg]", own)
    assert not any("-Werror" in one["command"] for one in commands)


def test_a_parent_links_a_node_with_all_that_it_needs(tmp_path: Path) -> None:
    """By the parent's own commands; the archives are taken from the release build."""
    source = f"-DFETCHCONTENT_SOURCE_DIR_REJOIN={ROOT}"  # which comes to add_subdirectory
    run("cmake", "-G", "Ninja", "-S", PROJECTS / "part", "-B", tmp_path, source)
    commands = run("ninja", "-C", tmp_path, "-t", "commands", "all").splitlines()
    assert not any("rejoin_simulation" in command for command in commands)
    for command in (command for command in commands if "CMakeFiles/part.dir" in command):
        (tmp_path / re.findall(r" -o (\S+)", command)[0]).parent.mkdir(parents=True, exist_ok=True)
        command = command.replace(" _deps/rejoin-build/", f" {ROOT}/build/release/")
        run("env", "-C", tmp_path, "sh", "-c", command)
    assert run(tmp_path / "part") == '{"runs":1}'


def test_a_component_that_is_not_there_is_named(tmp_path: Path) -> None:
    said = run("cmake", "-S", ROOT, "-B", tmp_path / "a", "-DREJOIN_COMPONENTS=nod", succeeds=False)
    assert 'there is no component "nod"' in said

    build(ROOT, ROOT / "build/kernel", "-DREJOIN_COMPONENTS=crdt", *WITHOUT_THOSE)
    run("cmake", "--install", ROOT / "build/kernel", "--prefix", tmp_path)
    (tmp_path / "CMakeLists.txt").write_text(
        "cmake_minimum_required(VERSION 3.25)\nproject(p CXX)\n"
        "find_package(rejoin REQUIRED ${part})"
    )
    find = ["cmake", "-S", tmp_path, "-B", tmp_path / "b", f"-DCMAKE_PREFIX_PATH={tmp_path}"]
    run(*find, "-Dpart=crdt", *WITHOUT_THOSE)
    assert 'built without the component "node"' in run(*find, "-Dpart=node", succeeds=False)
