"""The C API, through ctypes and through the examples."""

import ctypes
import json
import os
import shutil
import subprocess
from concurrent.futures import ThreadPoolExecutor

import pytest
from real_nodes import ROOT, Node, put, wait_until

OK, ERROR, TIMEOUT, CLOSED = range(4)
SPACE = '[[spaces]]\nname = "s"\n'
ADD = {"command": "apply", "space": "s", "ops": [{"op": "add", "path": "/n"}]}
CHANGE = '{"path":"/counter:calls","value":1}\n'


class Library:
    def __init__(self, path):
        self.c = ctypes.CDLL(str(path))

    def call(self, function, *arguments):
        """Returns the status and the decoded string."""
        text = ctypes.c_char_p()
        arguments = [
            json.dumps(one, indent=1).encode() if isinstance(one, dict) else one
            for one in arguments
        ]
        status = getattr(self.c, f"rejoin_{function}")(*arguments, ctypes.byref(text))
        decoded = text.value and json.loads(text.value)
        self.c.rejoin_free(text)
        return status, decoded

    def open(self, config):
        node = ctypes.c_void_p()
        config = f'name = "embedded"\nlog_level = "off"\n{config}'.encode()
        assert self.call("open", config, ctypes.byref(node)) == (OK, None)
        return node

    def watch(self, node, **fields):
        watch = ctypes.c_void_p()
        request = {"command": "watch", "space": "s", **fields}
        assert self.call("watch_open", node, request, ctypes.byref(watch))[0] == OK
        return watch

    def value(self, node, path):
        _, response = self.call("command", node, {"command": "read", "space": "s", "paths": [path]})
        return response["results"][0] and response["results"][0]["value"]

    def refusal(self, function, *arguments):
        status, response = self.call(function, *arguments)
        assert status == ERROR
        return response["error"]["code"]


@pytest.fixture(scope="module")
def library(installed):
    return Library(installed.libraries / "librejoin_c.so.1")


@pytest.fixture
def node(library):
    opened = library.open(SPACE + "durable = false")
    yield opened
    library.c.rejoin_close(opened)


def test_it_exports_the_functions_of_its_header_and_nothing_else(installed):
    symbols = installed.run("nm -D --defined-only -j librejoin_c.so.1", cwd=installed.libraries)
    names = ["version", "open", "command", "watch_open", "watch_next", "watch_close", "close"]
    expected = {f"rejoin_{name}@@REJOIN_1" for name in [*names, "free"]}
    assert set(symbols.split()) == expected | {"REJOIN_1"}


def test_an_embedded_node_replicates_and_restarts(library, tmp_path):
    with Node(tmp_path, "peer", SPACE) as peer:
        endpoint = peer.ask("status")["listen"]
        config = f'directory = "{tmp_path}/embedded"\n[peers]\npeer = "{endpoint}"\n'
        node = library.open(config + SPACE)
        watch = library.watch(node, path="/remote")
        peer.ask("apply", space="s", ops=[put("/remote", "é")])
        while library.call("watch_next", watch, 60_000)[1].get("value") != "é":
            pass
        assert library.call("command", node, ADD | {"wait": {"peers": 1}})[0] == OK
        library.c.rejoin_close(node)
        while (status := library.call("watch_next", watch, -1)[0]) == OK:
            pass
        assert status == CLOSED
        library.c.rejoin_watch_close(watch)
        assert peer.ask("read", space="s", paths=["/n"])["results"][0]["value"] == 1
    node = library.open(config + SPACE)
    assert library.value(node, "/n") == 1
    library.c.rejoin_close(node)


def test_threads_share_a_node_and_a_waiting_command_blocks_no_other(library, node):
    with ThreadPoolExecutor(9) as threads:
        waiting = ADD | {"wait": {"peers": 1}, "timeout_ms": 1000}
        blocked = threads.submit(library.refusal, "command", node, waiting)
        wait_until(lambda: library.value(node, "/n") == 1)
        assert set(threads.map(lambda _: library.call("command", node, ADD)[0], range(999))) == {OK}
        assert blocked.result() == "timeout"
    assert library.value(node, "/n") == 1000


def test_a_reader_that_falls_behind_gets_the_last_state(library, node):
    watch = library.watch(node)
    assert library.call("watch_next", watch, 0)[0] == TIMEOUT
    for number in range(100):
        write = ADD | {"ops": [put("/large", f"{number:100000}")]}
        assert library.call("command", node, write)[0] == OK
    while int(library.call("watch_next", watch, 60_000)[1]["value"]) != 99:
        pass
    library.c.rejoin_watch_close(watch)


def test_mistakes_are_errors(library, node):
    handle = ctypes.c_void_p(1)
    assert library.refusal("open", b"name = ", ctypes.byref(handle)) == "malformed"
    assert handle.value is None
    assert library.refusal("open", None, ctypes.byref(handle)) == "invalid_argument"
    assert library.refusal("command", None, ADD) == "invalid_argument"
    assert library.refusal("watch_next", None, 0) == "invalid_argument"
    assert library.refusal("watch_open", node, ADD, ctypes.byref(handle)) == "invalid_argument"
    for request, code in [
        (b"", "malformed"),
        (b'{"command": "sta\ntus"}', "malformed"),
        (b'{"command": "status"}\n{"command": "status"}', "malformed"),
        (b'{"command": "\xff"}', "malformed"),
        (b" " * 100_000_000, "limit_exceeded"),
        ({"command": "watch", "space": "s"}, "invalid_argument"),
        ({"command": "token", "space": "absent"}, "not_found"),
    ]:
        assert library.refusal("command", node, request) == code
        assert library.value(node, "/n") is None


@pytest.mark.filterwarnings("ignore:.*fork")
def test_a_forked_child_is_refused_and_leaves_the_node_alone(library, node):
    assert library.call("command", node, ADD)[0] == OK
    if (child := os.fork()) == 0:
        status = library.call("command", node, ADD)[0]
        library.c.rejoin_close(node)
        os._exit(status)
    assert os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]) == CLOSED
    assert library.value(node, "/n") == 1


def test_the_page_shows_the_c_example():
    source = (ROOT / "examples/c/counter.c").read_text()
    assert source[source.index("#include") :] in (ROOT / "docs/how-to/c-api.md").read_text()


def test_the_c_example_builds_with_cmake(installed, tmp_path):
    (tmp_path / "CMakeLists.txt").write_text(
        "cmake_minimum_required(VERSION 3.25)\nproject(counter LANGUAGES C)\n"
        "find_package(rejoin 0.3 REQUIRED COMPONENTS c)\n"
        f"add_executable(counter {ROOT}/examples/c/counter.c)\n"
        "target_compile_options(counter PRIVATE -std=c99 -Wall -Wextra -Wpedantic -Werror)\n"
        "target_link_libraries(counter PRIVATE rejoin::c)\n"
    )
    configure = f"cmake -G Ninja -B build -D CMAKE_PREFIX_PATH={installed.prefix}"
    installed.run(f"{configure} && cmake --build build", cwd=tmp_path)
    assert installed.run("build/counter 2>/dev/null", cwd=tmp_path) == CHANGE


def require_toolchain(command):
    if subprocess.run(command, shell=True, capture_output=True).returncode:
        pytest.skip(f"the toolchain is missing: `{command}` fails")


def test_the_go_example(installed, tmp_path):
    require_toolchain("go version && gofmt </dev/null")
    # Go's cache notices a new source path, but not a new answer from pkg-config.
    source = shutil.copytree(ROOT / "examples/go", tmp_path / "go")
    assert installed.run("gofmt -l . && go vet . && go build -o counter .", cwd=source) == ""
    assert installed.run("./counter 2>/dev/null", cwd=source) == "/counter:calls is 1\n"


def test_the_rust_example(installed, tmp_path):
    require_toolchain("cargo --version")
    build = f"RUSTFLAGS='-D warnings' cargo build --offline --locked --target-dir {tmp_path}"
    installed.run(build, cwd=ROOT / "examples/rust")
    assert installed.run("debug/rejoin-counter 2>/dev/null", cwd=tmp_path) == CHANGE
