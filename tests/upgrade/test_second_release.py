"""Programs, configs and backups of release 0.1.1, with that release and with this build."""

import subprocess
from pathlib import Path

import pytest
from fleet import DURABLE, of_every_type
from real_nodes import PROGRAM, Node, put
from releases import old_and_new, run_script

FROZEN = Path(__file__).parent / "second_release"
DOWNGRADE = ("--downgrade", "--store-format=3")


@pytest.fixture(scope="session")
def releases(tmp_path_factory):
    return old_and_new("0.1.1", tmp_path_factory.mktemp("released"))


@pytest.fixture
def run(releases, tmp_path):
    def run_frozen(name, *arguments, node="new", package="new"):
        sides = {"node": releases[node], "package": releases[package]}
        run_script(FROZEN / name, *arguments, folder=tmp_path, **sides)

    return run_frozen


@pytest.mark.parametrize("node", ["old", "new"])
@pytest.mark.parametrize("package", ["old", "new"])
def test_the_python_program_works(run, node, package):
    run("package.py", node=node, package=package)


def test_the_adapters_read_and_continue_what_the_other_release_stored(run, tmp_path):
    for number, side in enumerate(["old", "new", "old", "new"]):
        run("adapters.py", "regions", str(number), node=side, package=side)
        for name in "ab" if number == 1 else "":
            config = tmp_path / f"{name}.toml"
            config.write_text(f'name = "{name}"\ndirectory = "{tmp_path}/regions/{name}"\n')
            subprocess.run([PROGRAM, "node", "--config", config, *DOWNGRADE], check=True)


@pytest.mark.parametrize("side", ["old", "new"])
def test_the_configs_and_the_http_client_work(run, releases, tmp_path, side):
    program = releases[side].program
    subprocess.run([program, "node", "--check", "--config", FROZEN / "device.toml"], check=True)
    with Node(tmp_path, "a", (FROZEN / "node.toml").read_text(), program) as node:
        run("http_api.py", node.ask("status")["http"].removeprefix("http://"))


@pytest.mark.parametrize(("maker", "user"), [("old", "new"), ("new", "old")])
def test_a_backup_is_restored_whole_for_the_other_release(fleet, releases, maker, user):
    def contents():
        events = node.ask("history", space="s", limit=1000)["events"]
        expiry = node.ask("read", space="s", paths=[{"path": "/brief", "as": "expiry"}])["results"]
        return node.get(), node.space()["hash"], expiry, [event["event"] for event in events]

    node = fleet.add("a", "", releases[maker].program, 'history = "full"')
    node.write(*of_every_type("checkpointed"))
    node.stop()  # writes a snapshot
    node.start()
    node.write(put("/brief", 1), {"op": "expire", "path": "/brief", "in_ms": 3_600_000})
    node.write(*of_every_type("logged"), wait=DURABLE)
    before = contents()

    backup = fleet.folder / "a.backup"
    subprocess.run([node.program, "backup", "--config", node.config_file, backup], check=True)
    node.stop()
    node.directory.rename(fleet.folder / "lost")
    program, restore = releases[user].program, ["restore", "--config", node.config_file, backup]
    if user == "old":
        refused = subprocess.run([program, *restore], capture_output=True, text=True)
        assert refused.returncode == 1 and "the store has format 5" in refused.stderr
    subprocess.run([PROGRAM, *restore], check=True)
    if user == "old":
        node.run(*DOWNGRADE).check_returncode()
    node.start_as(program)
    assert contents() == before
