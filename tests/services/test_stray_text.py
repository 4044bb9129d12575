"""Warnings about the comments, quotes and blanks that env files leave in variables."""

import subprocess

import pytest
import tomllib
from pods import clean_environment
from real_nodes import PATIENCE, PROGRAM

SECRET = "do-not-print-this-value"


def environment_with(folder, variables):
    own = {f"REJOIN_{name}": value for name, value in variables.items()}
    return clean_environment(folder) | {"REJOIN_DIRECTORY": str(folder / "data")} | own


def check(folder, **variables):
    return subprocess.run(
        [PROGRAM, "node", "--check"],
        env=environment_with(folder, variables),
        cwd=folder,
        capture_output=True,
        text=True,
    )


@pytest.mark.parametrize(
    ("value", "cause"),
    [
        ("frankfurt  # checked", "comment"),
        ("frankfurt #checked", "comment"),
        ('"frankfurt" # checked', "comment"),
        ("# set by the installer", "comment"),
        ('"frankfurt', "quotation mark"),
        ('""frankfurt""', "quotation mark"),
        ("\u201cfrankfurt\u201d", "quotation mark"),
        ("frankfurt\u00a0", "white space"),
    ],
)
def test_stray_text_is_reported_and_kept(tmp_path, value, cause):
    done = check(tmp_path, NAME=value)
    assert done.stderr.startswith("warning: REJOIN_NAME ") and cause in done.stderr
    assert tomllib.loads(done.stdout.split("\n", 1)[1])["name"] == value


@pytest.mark.parametrize(
    ("name", "value", "cause"),
    [
        ("NAME", '"frankfurt "', "white space"),
        ("NAME", '"frankfurt\r"', "carriage return"),
        ("NAME", "frankfurt\t# checked", "comment"),
        ("SPACES", "a,b # two", "comment"),
        ("SPACES", 'a,"b', "quotation mark"),
        ("SPACES", '[{"name": "a"}] # one', "comment"),
        ("PEERS", "b=127.0.0.1:1 # virginia", "comment"),
        ("METERED", "true # LTE", "comment"),
        ("HTTP_LISTEN", "[::1]:7080 # local", "comment"),
        ("KEY_FILE", "cluster.key # shared", "comment"),
        ("CLUSTER_FILE", "cluster # mounted", "comment"),
        ("CONFIG", "node.toml # production", "comment"),
    ],
)
def test_the_cause_is_named_for_every_kind_of_key_even_in_an_error(tmp_path, name, value, cause):
    said = check(tmp_path, **{name: value}).stderr
    assert cause in said.partition(f"REJOIN_{name} s")[2], said


@pytest.mark.parametrize(
    "variables",
    [
        {"NAME": "till#4"},
        {"NAME": '"Shop #1"'},
        {"NAME": "o'hare"},
        {"NAME": ' "frankfurt" \r'},
        {"SPACES": '[{"name": "a #1"}]'},
        {"PEERS": "b=\"127.0.0.1:1\", c='127.0.0.1:2'"},
        {"URL": "http://127.0.0.1:1 # of a client"},
    ],
    ids=str,
)
def test_a_value_that_is_read_as_intended_causes_no_warning(tmp_path, variables):
    done = check(tmp_path, **variables)
    assert (done.returncode, done.stderr) == (0, "")


@pytest.mark.parametrize("form", ["{} # rotated", '{}"', '"{} "'])
def test_a_secret_is_not_printed(tmp_path, form):
    secret = form.format(SECRET)
    done = check(tmp_path, BACKUP_SECRET_ACCESS_KEY=secret, BACKUP_ENCRYPTION_SECRET=secret)
    assert "REJOIN_BACKUP_SECRET_ACCESS_KEY s" in done.stderr
    assert SECRET not in done.stdout + done.stderr


@pytest.mark.parametrize(
    ("name", "value"), [("NAME", "frankfurt  # checked"), ("LISTEN", "tcp://127.0.0.1:0 # any")]
)
def test_a_node_logs_the_warning_even_if_it_cannot_start(tmp_path, name, value):
    environment = environment_with(tmp_path, {"HTTP_LISTEN": "", name: value})
    pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE}
    with subprocess.Popen([PROGRAM, "node"], env=environment, text=True, **pipes) as node:
        node.stdout.readline()
        node.terminate()
        assert f"REJOIN_{name} seems to end in a comment" in node.communicate(timeout=PATIENCE)[1]
