"""The files that `rejoin search --vector`, `rejoin import` and `rejoin set` read."""

import gzip
import json
import struct
import subprocess

import pytest
from real_nodes import PROGRAM, put

NUMBERS = [3, -4, 2**-15]  # the last one is subnormal in 16 bits


def npy(numbers=NUMBERS, dtype="<f4", shape="(3,)", version=1):
    header = f"{{'descr': '{dtype}', 'fortran_order': False, 'shape': {shape}, }}".ljust(117) + "\n"
    size = struct.pack("<H" if version == 1 else "<I", len(header))
    code = {"f2": "e", "f4": "f", "f8": "d", "i8": "q"}[dtype[1:]]
    data = struct.pack(f"{dtype[0]}{len(numbers)}{code}", *numbers)
    return b"\x93NUMPY" + bytes([version, 0]) + size + header.encode() + data


@pytest.fixture
def run(node, tmp_path):
    def with_file(content, *words):
        (tmp_path / "input").write_bytes(content)
        command = [PROGRAM, *words, tmp_path / "input", "--config", node.config_file, "--space=s"]
        return subprocess.run(command, capture_output=True, text=True)

    return with_file


@pytest.fixture
def search(node, run):
    definition = {"path": "/n/*", "vector": {"path": "/", "dimensions": 3}}
    node.ask("create_index", space="s", index="i", definition=definition)
    axes = {"x": [1, 0, 0], "y": [0, 1, 0], "z": [0, 0, 1]}
    node.ask("apply", space="s", ops=[put("/n", axes)])
    return lambda content: run(content, "search", "i", "--json", "--vector")


def test_one_vector_is_read_in_any_form(search):
    for content in [
        json.dumps([NUMBERS]).encode(),
        json.dumps([[NUMBERS]], indent=1).encode("utf-16"),
        *(npy(dtype=order + kind) for order in "<>" for kind in ["f2", "f4", "f8"]),
        npy(shape="(1, 3)"),
        npy(version=2),
        gzip.compress(npy()),
    ]:
        done = search(content)
        assert done.returncode == 0, done.stderr
        scores = {hit["path"]: hit["score"] for hit in json.loads(done.stdout)["hits"]}
        assert [5 * scores[f"/n/{axis}"] for axis in "xyz"] == pytest.approx(NUMBERS), content


def test_other_vector_files_are_named(search):
    for content, message in [
        (b"[[1, 2, 3], [4, 5, 6]]", "nested array with 2 rows"),
        (b"[1, [2], 3]", "not a nested array"),
        (b'["1", "2", "3"]', "not of strings"),
        (b"[1, 2, 3]\n[4, 5, 6]\n", "JSON Lines"),
        (b'{"embedding": [1, 2, 3]}', "contains a JSON object"),
        (b"1,2,3", "as a JSON array"),
        (struct.pack("<3f", 1, 1, 1) + b"\xff", "neither Unicode text nor a NumPy file"),
        (b"PK\x03\x04\xff", ".npz"),
        (npy(NUMBERS * 2, shape="(2, 3)"), "shape (2, 3)"),
        (npy([], shape="(0,)"), "shape (0,)"),
        (npy([1, 2, 3], "<i8"), "dtype '<i8'"),
        (npy([1, 2, float("inf")], "<f2"), "NaN or infinity"),
        (npy([1], shape="(1,)"), "1 dimensions, but the index has 3"),
        (npy() * 2, "more data"),
        (npy(shape=f"({2**62},)"), "truncated"),
        *((npy()[:size], "truncated") for size in [6, 11, 50, -1]),
    ]:
        done = search(content)
        assert done.returncode == 1 and message in done.stderr, (content, done.stderr)


def test_json_lines_are_named_and_nothing_is_written(node, run):
    lines = '{"id": "a"}\n{"id": "b"}\n'
    for content in [
        lines.encode(),
        lines.replace("\n", "\r\n\r\n").encode("utf-8-sig"),
        lines.encode("utf-16"),
        gzip.compress(lines.encode() * 500_000),  # more than a commit can hold
    ]:
        for words, status in (["import", "/n"], 1), (["set", "/n", "--file"], 2):
            done = run(content, *words)
            assert done.returncode == status and "is JSON Lines" in done.stderr, done.stderr
    assert node.ask("export", space="s")["json"] == {}
    assert "JSON Lines" not in run(b'{"a":\n{"b": 1}\n', "import", "/n").stderr
    assert run(b'{"a":\n{"b": 1}}\n', "import", "/n").returncode == 0
    assert node.ask("export", space="s")["json"] == {"n": {"a": {"b": 1}}}
