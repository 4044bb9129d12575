"""Programs, scripts and configs of release 0.2.0, with that release and with this build."""

import os
import subprocess
from pathlib import Path

import pytest
from backed_up import URL
from fake_s3 import ACCESS_KEY, SECRET_KEY, FakeS3
from real_nodes import PATIENCE, Node
from releases import old_and_new, run_script

FROZEN = Path(__file__).parent / "third_release"
SIDES = ["old", "new"]


@pytest.fixture(scope="session")
def sides(tmp_path_factory):
    return old_and_new("0.2.0", tmp_path_factory.mktemp("released"))


@pytest.mark.parametrize("node", SIDES)
@pytest.mark.parametrize("package", SIDES)
def test_the_python_program_works(sides, tmp_path, node, package):
    run_script(FROZEN / "package.py", folder=tmp_path, node=sides[node], package=sides[package])


def test_the_adapters_read_and_continue_what_the_other_release_stored(sides, tmp_path):
    for number, name in enumerate(["old", "new", "old"]):
        side = sides[name]
        run_script(FROZEN / "adapters.py", str(number), folder=tmp_path, node=side, package=side)


@pytest.mark.parametrize("side", SIDES)
def test_the_configs_and_the_remote_clients_work(sides, tmp_path, side):
    program = sides[side].program
    subprocess.run([program, "keys", tmp_path / "hub.key"], check=True)
    (tmp_path / "app.token").write_text("a-token-from-a-file\n")
    for name in "hub.toml", "discovery.toml":
        check = [program, "node", "--check", "--config", FROZEN / name]
        subprocess.run(check, cwd=tmp_path, check=True)
    with Node(tmp_path, "a", (FROZEN / "node.toml").read_text(), program) as node:
        url = node.ask("status")["http"]
        for package in sides.values():
            run_script(
                FROZEN / "remote.py", url, folder=tmp_path, node=sides[side], package=package
            )


@pytest.mark.parametrize("side", SIDES)
def test_the_shell_script_works(sides, tmp_path, side):
    with FakeS3() as s3:
        variables = {
            "PROGRAM": sides[side].program,
            "REJOIN_BACKUP_URL": URL,
            "REJOIN_BACKUP_ENDPOINT": s3.endpoint,
            "REJOIN_BACKUP_ACCESS_KEY_ID": ACCESS_KEY,
            "REJOIN_BACKUP_SECRET_ACCESS_KEY_FILE": str(tmp_path / "secret"),
        }
        (tmp_path / "secret").write_text(SECRET_KEY + "\n")
        command = ["timeout", str(PATIENCE), "bash", "-x", FROZEN / "commands.sh"]
        subprocess.run(command, cwd=tmp_path, env=os.environ | variables, check=True)
