"""docs/reference/configuration.md lists exactly the keys that a node accepts, with its defaults."""

import re
import socket
import subprocess

import pytest
from real_nodes import PROGRAM, ROOT, Node

PAGE = (ROOT / "docs/reference/configuration.md").read_text()
KEYS_PART, ERRORS_PART = PAGE.split("## Startup errors")
# Key -> text of its Default column.
DEFAULTS = dict(re.findall(r"^\| `([\w.]+)` \| (.+?) \| .+ \|$", KEYS_PART, re.MULTILINE))
# Table -> TOML that opens it and sets only its required keys.
TABLES = {
    "": "",
    "peers.NAME": '[peers.b]\nendpoint = "tcp://127.0.0.1:PORT"\n',
    "overlay": "[overlay]\n",
    "exclusive": "[exclusive]\n",
    "metrics": "[metrics]\n",
    "http": "[http]\n",
    "wss": "[wss]\n",
    "redis": "[redis]\n",
    "backup": "[backup]\n",
    "encryption": "[encryption]\n",
    "access": f'[[access]]\nname = "r"\ntoken_hash = "sha256:{"0" * 64}"\nspaces = ["s"]\n',
    "spaces": '[[spaces]]\nname = "s"\n',
    "spaces.answers": '[[spaces]]\nname = "s"\n[[spaces.answers]]\ncounter = "/c"\n',
    "carry": '[[carry]]\nspaces = "t*"\n',
    "carry.answers": '[[carry]]\nspaces = "t*"\n[[carry.answers]]\ncounter = "/c"\n',
    "attachments": "[[attachments]]\n",
    "devices": 'key_file = "KEY_FILE"\n[overlay]\n[[devices]]\nnames = "d*"\n',
}
# A reload does not report changes to these, so it cannot confirm their defaults.
NOT_REPORTED = {"log_level", "set_aside_damaged_store"}


def check(folder, text):
    """Returns the output of `rejoin node --check` for a config that must be invalid."""
    file = folder / "node.toml"
    file.write_text(text)
    done = subprocess.run(
        [PROGRAM, "node", "--check", "--config", file], capture_output=True, text=True
    )
    assert done.returncode != 0, text
    return done.stderr


def literal_defaults(table):
    """Returns the documented defaults of a table that are TOML values."""
    found = {}
    for key, default in DEFAULTS.items():
        parent, _, name = key.rpartition(".")
        if parent == table and re.fullmatch(r"`[^`]+`", default) and key not in NOT_REPORTED:
            found[name] = default.strip("`")
    return found


def test_the_page_lists_exactly_the_accepted_keys(tmp_path):
    accepted = set()
    for table, header in TABLES.items():
        error = check(tmp_path, f'name = "a"\n{header}{"z" * 40} = 1\n')
        listed = re.search(r"valid keys: ([\w, ]+)", error)
        assert listed, error
        accepted |= {f"{table}.{key}".lstrip(".") for key in listed[1].split(", ")}
    assert set(DEFAULTS) == accepted - set(TABLES)


@pytest.mark.parametrize("table", [table for table in TABLES if literal_defaults(table)])
def test_setting_the_documented_defaults_changes_nothing(tmp_path, table):
    defaults = literal_defaults(table)
    defaults.pop("directory", None)  # Node sets it
    explicit = "".join(f"{key} = {value}\n" for key, value in defaults.items())
    with socket.create_server(("127.0.0.1", 0)) as peer:
        minimal = TABLES[table].replace("PORT", str(peer.getsockname()[1]))
        if "KEY_FILE" in minimal:
            subprocess.run([PROGRAM, "keys", tmp_path / "a.key"], capture_output=True, check=True)
            minimal = minimal.replace("KEY_FILE", str(tmp_path / "a.key"))
        with Node(tmp_path, "a", minimal) as node:
            node.configure(minimal + explicit)
            node.reload()
    assert "reloaded" in node.log()
    assert "require a restart" not in node.log()


def test_a_reload_reports_a_value_that_is_not_the_default(tmp_path):
    with Node(tmp_path, "a") as node:
        node.configure("peer_timeout_ms = 5001\n")
        node.reload()
        assert "require a restart: peer_timeout_ms" in node.log()


@pytest.mark.parametrize("key", [key for key, default in DEFAULTS.items() if default == "required"])
def test_a_required_key_cannot_be_omitted(tmp_path, key):
    table, _, name = key.rpartition(".")
    config = TABLES[table] + ("metered = true\n" if table == "peers.NAME" else "")
    config = 'directory = "d"\nname = "a"\n' + config
    line = re.findall(rf"^{name} = .*\n", config, re.MULTILINE)[-1]
    expected = "peers.b: " if table == "peers.NAME" else f"{name}: "
    assert expected in check(tmp_path, config.replace(line, ""))


def test_the_quoted_startup_errors_exist():
    files = [
        *ROOT.glob("node/**/*.cpp"),
        *ROOT.glob("support/**/*.cpp"),
        ROOT / "crdt/src/values/result.cpp",
    ]
    source = re.sub(r'"\s+"', "", "".join(file.read_text() for file in files))
    quoted = re.findall(r"^\| `(.+?)` \|", ERRORS_PART, re.MULTILINE)
    assert quoted
    assert [message for message in quoted if f'"{message}' not in source] == []
