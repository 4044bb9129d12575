"""An empty variable in a path, as in /users/$id or /$id, never makes a write hit the parent."""

import subprocess

import pytest
from real_nodes import PROGRAM, put

DATA = {"users": {"ada": {"seat": 1}, "": 2}, "notes": 3}
SLIPS = ["/users/", "/users//", "/users//seat", "/users/ada/", "//", "/", ""]


@pytest.fixture(autouse=True)
def data(node):
    node.ask("apply", space="s", ops=[put("/", DATA)], author="operator")


def state(node):
    return node.ask("export", space="s")["json"]


def rejoin(node, command, *words):
    arguments = [PROGRAM, command, "--socket", node.socket, *words]
    return subprocess.run(arguments, input="{}", capture_output=True, text=True)


def test_the_command_line_refuses_an_empty_step(node):
    before = node.ask("token", space="s")
    for path in SLIPS:
        for words in [
            ["set", path, "{}"],
            ["import", "--replace", path, "-"],
            ["remove", path],
            ["remove", "--in-steps", path],
            ["erase", path],
            ["erase", "--spaces", "*", path],
            ["expire", path, "1h"],
            *([["undo", path]] if path != "/" else []),
        ]:
            assert rejoin(node, *words).returncode == 1, words
    assert node.ask("token", space="s") == before
    assert "empty last step" in rejoin(node, "remove", "/users/").stderr
    assert rejoin(node, "get", "/users/").returncode == 0


def test_the_api_refuses_an_empty_step(node, client):
    before = node.ask("token", space="s")
    for path in SLIPS:
        for command in ["erase", "remove_in_steps"]:
            assert client.post(command, space="s", path=path).status == 400, (command, path)
        for operation in [
            put(path, {}),
            {"op": "import", "path": path, "json": {}},
            {"op": "import", "path": path, "json": {}, "remove_missing": True},
            {"op": "set", "path": path, "value": 1},
            {"op": "remove", "path": path},
            {"op": "delete", "path": path},
            {"op": "expire", "path": path, "in_ms": 1},
            {"op": "when", "if": [], "ops": [put(path, {})]},
        ]:
            assert client.post("apply", space="s", ops=[operation]).status == 400, operation
    assert node.ask("token", space="s") == before


def test_an_empty_name_is_reached_through_its_type(node):
    assert rejoin(node, "set", "/users/register:", "5").returncode == 0
    assert state(node)["users"][""] == 5
    assert rejoin(node, "remove", "/users/register:").returncode == 0
    assert list(state(node)["users"]) == ["ada"]


@pytest.mark.parametrize("operation", [put("/", {"a": 1}), {"op": "import", "json": {"a": 1}}])
def test_the_api_replaces_a_space_only_on_request(node, operation):
    assert "replace_space" in node.answer("apply", space="s", ops=[operation])["error"]["message"]
    node.ask("apply", space="s", ops=[operation | {"replace_space": True}])
    assert state(node) == {"a": 1}


@pytest.mark.parametrize("words", [["set", "/", "{}"], ["import", "--replace"]])
def test_a_script_replaces_a_space_only_with_yes(node, words):
    assert "--yes" in rejoin(node, *words).stderr
    assert state(node) == DATA
    assert rejoin(node, *words, "--yes").returncode == 0
    assert state(node) == {}


def test_a_merge_into_the_root_needs_no_confirmation(node):
    merge = {"op": "import", "json": {"a": 1}, "remove_missing": False}
    node.ask("apply", space="s", ops=[merge])
    assert rejoin(node, "import").returncode == 0
    assert state(node) == DATA | {"a": 1}


def test_undo_stays_within_its_path(node):
    assert rejoin(node, "set", "/users/ada/seat", "7").returncode == 0
    assert rejoin(node, "set", "/notes", "8").returncode == 0
    assert rejoin(node, "undo", "/users").returncode == 0
    assert state(node) == DATA | {"notes": 8}
