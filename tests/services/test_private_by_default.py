"""Without settings, a node lets in only its own OS user, and exposes nothing to the network."""

import os
import shutil
import signal
import socket
import subprocess
import tempfile
from pathlib import Path

import pytest
from pods import clean_environment
from real_nodes import PATIENCE, PROGRAM, Node, put, wait_until

SPACE = '[[spaces]]\nname = "s"\n'
NOBODY = 65534
SECRET = "do-not-show-this-value"


class UserNode(Node):
    """A node whose process has the given home directory, and optionally another user."""

    def __init__(self, folder, name, config, home, user=None, program=PROGRAM):
        super().__init__(folder, name, config + SPACE, program)
        self.environment = {} if home is None else {"HOME": str(home)}
        self.identity = {} if user is None else {"user": user, "group": user, "extra_groups": []}

    def launch(self):
        with self.log_file.open("ab") as log:
            command = [self.program, "node", "--config", self.config_file]
            self.process = subprocess.Popen(
                command, stdout=log, stderr=log, env=self.environment, **self.identity
            )
        return self

    def start(self):
        self.launch()
        wait_until(self._answers, f"the start of {self.name}")
        return self

    def connect_to(self, other):
        self.ask("connect", peer=other.name, endpoint=other.ask("status")["listen"])

    def card(self):
        return self.answer("export", space="s", path="/card").get("json")


def check(folder, config):
    (folder / "node.toml").write_text(f'name = "a"\n{config}')
    command = [PROGRAM, "node", "--check", "--config", "node.toml"]
    environment = clean_environment(folder)
    return subprocess.run(command, env=environment, cwd=folder, capture_output=True, text=True)


def test_nodes_of_one_user_that_start_together_share_a_private_key(tmp_path):
    first, *others = nodes = [UserNode(tmp_path, f"n{i}", "", tmp_path).launch() for i in range(4)]
    try:
        for node in nodes:
            wait_until(node._answers)
        first.ask("apply", space="s", ops=[put("/card", 4111)])
        for node in others:
            node.connect_to(first)
        wait_until(lambda: all(node.card() == 4111 for node in others))
    finally:
        for node in nodes:
            node.kill()
    assert (tmp_path / ".local/state/rejoin-keys/loopback.key").stat().st_mode & 0o777 == 0o600


@pytest.mark.parametrize("config", ["", "plaintext_links = true\n"], ids=["key", "plaintext"])
def test_a_node_without_the_users_key_gets_nothing(tmp_path, config):
    (tmp_path / "elsewhere").mkdir()
    with (
        UserNode(tmp_path, "private", "", tmp_path) as private,
        UserNode(tmp_path, "other", config, tmp_path / "elsewhere") as other,
    ):
        private.ask("apply", space="s", ops=[put("/card", 4111)])
        other.connect_to(private)
        wait_until(lambda: "refused a connection" in private.log())
        assert "rejoin keys FILE" in private.log()
        assert other.card() is None


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can start another user's node")
def test_a_user_without_a_home_has_a_key_of_its_own(tmp_path):
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        program = shutil.copy(PROGRAM, folder)
        os.chown(folder, NOBODY, NOBODY)
        with (
            UserNode(tmp_path, "private", "", tmp_path) as private,
            UserNode(folder, "a", "", tmp_path, NOBODY, program) as with_foreign_home,
            UserNode(folder, "b", "", None, NOBODY, program) as without_home,
        ):
            with_foreign_home.ask("apply", space="s", ops=[put("/card", 1)])
            without_home.connect_to(with_foreign_home)
            wait_until(lambda: without_home.card() == 1)
            with_foreign_home.connect_to(private)
            wait_until(lambda: "refused a connection" in private.log())
            assert private.card() is None


@pytest.mark.parametrize(
    "config",
    [
        'listen = "0.0.0.0:7000"',
        'listen = "tcp://*:*"',
        'peers.b = "b.test:7000"',
        'peers.b = "127.0.0.1.test:7000"',
        'peers.b = "wss://b.test/localhost"',
        'listen = "127.0.0.1:7000"\noverlay.discover = ["_peer._tcp.test"]',
    ],
)
def test_links_beyond_loopback_need_a_key_or_a_setting(tmp_path, config):
    refused = check(tmp_path, config)
    assert refused.returncode == 1 and "`rejoin keys FILE`" in refused.stderr
    subprocess.run([PROGRAM, "keys", tmp_path / "key"], check=True, capture_output=True)
    assert check(tmp_path, f'key_file = "key"\n{config}').returncode == 0
    assert check(tmp_path, f"plaintext_links = true\n{config}").returncode == 0
    both = check(tmp_path, f'key_file = "key"\nplaintext_links = true\n{config}')
    assert "conflicts with key_file" in both.stderr


def test_a_running_node_does_not_connect_beyond_loopback_without_a_key(tmp_path):
    with Node(tmp_path, "a") as node:
        assert "rejoin keys FILE" in str(node.answer("connect", peer="b", endpoint="b.test:7000"))


@pytest.mark.parametrize("table", ["http", "redis"])
def test_clients_beyond_loopback_need_tls_or_a_setting(tmp_path, table):
    config = f'directory = "data"\n[{table}]\nlisten = ":7080"\n'
    refused = check(tmp_path, config)
    assert refused.returncode == 1 and f"{table}.plaintext = true" in refused.stderr
    assert check(tmp_path, config + "plaintext = true").returncode == 0


def test_redis_is_durable_unless_the_config_declines(tmp_path):
    config = '[redis]\nlisten = "127.0.0.1:0"\n'
    refused = check(tmp_path, config)
    assert refused.returncode == 1 and "redis.durable = false" in refused.stderr
    assert check(tmp_path, config + "durable = false").returncode == 0
    for name, setting, expected in [("a", "", True), ("b", "durable = false", False)]:
        with Node(tmp_path, name, config + setting) as node:
            spaces = {space["name"]: space["durable"] for space in node.ask("status")["spaces"]}
            assert spaces["redis"] is expected


@pytest.mark.parametrize(
    "flags",
    [
        ["--backup-access-key-id", "id", "--backup-secret-access-key", SECRET],
        [f"--backup-session-token={SECRET}"],
        ["--set", f"backup.session_token={SECRET}"],
        ["--backup", f'{{"session_token": "{SECRET}"}}'],
        ["--wss-proxy", f"http://user:{SECRET}@127.0.0.1:1"],
    ],
)
def test_secrets_in_flags_leave_the_process_list(tmp_path, flags):
    command = [PROGRAM, "node", *flags, "--name", "shown", "--http-listen", ""]
    environment = clean_environment(tmp_path)
    with subprocess.Popen(command, env=environment, stdout=subprocess.PIPE) as node:
        try:
            assert b"shown is ready" in node.stdout.readline()
            listed = Path(f"/proc/{node.pid}/cmdline").read_text()
            assert SECRET not in listed and "--name\0shown" in listed
        finally:
            node.send_signal(signal.SIGTERM)
        assert node.wait(PATIENCE) == 0


def test_a_password_in_a_url_is_used_but_not_listed():
    with socket.create_server(("127.0.0.1", 0)) as source:
        url = f"redis://:{SECRET}@127.0.0.1:{source.getsockname()[1]}"
        source.settimeout(PATIENCE)
        with subprocess.Popen([PROGRAM, "import-redis", url, url + "/1"]) as importer:
            try:
                with source.accept()[0] as connection:
                    assert SECRET.encode() in connection.recv(1000)
                    assert SECRET not in Path(f"/proc/{importer.pid}/cmdline").read_text()
            finally:
                importer.kill()
