"""`invite` and `join`, with a home directory for each machine."""

import json
import os
import signal
import socket
import subprocess
from base64 import urlsafe_b64decode, urlsafe_b64encode
from contextlib import ExitStack, contextmanager

import pytest
from mcp_clients import COMMAND, python_client, stdio
from real_nodes import Node, reserved_address, wait_until

import rejoin
from rejoin._link.config import last_settings
from rejoin.mcp import _machines

DATA = ".local/share/rejoin-mcp"


@contextmanager
def inviting(home, address):
    options = {"env": os.environ | {"HOME": str(home)}, "stdout": subprocess.PIPE, "text": True}
    with subprocess.Popen([*COMMAND, "invite", address], **options) as invite:
        try:
            yield invite.stdout.readline()
        finally:
            invite.send_signal(signal.SIGTERM)


@pytest.fixture
def address():
    with ExitStack() as running:
        yield reserved_address(running)


def test_a_second_machine_joins_and_edits_of_a_partition_merge(tmp_path, address):
    desktop, laptop = tmp_path / "desktop", tmp_path / "laptop"

    def window(home, *arguments):
        return python_client(stdio(*arguments, HOME=str(home)))

    def join(code):
        variables = os.environ | {"HOME": str(laptop)}
        subprocess.run([*COMMAND, "join"], input=code, env=variables, text=True, check=True)

    # This user of the laptop's node has started it, so its window is a later one.
    with window(desktop) as a, rejoin.open(laptop / DATA) as node, window(laptop) as b:
        a.append_note(path="plan.md", text="Ann meets Bob on Monday")
        b.remember(text="from before the join")
        with rejoin.open(desktop / DATA) as other:
            other.space("project")["x"] = 1
            other.close_space("project")
            with inviting(desktop, address) as code:
                join(code)
            peer = other.name
        node.call("link", peer=peer, up=False)
        assert len(a.search(query="join")["results"]) == 1
        assert node.space("project")["x"].value() == 1

        a.edit_note(path="plan.md", old_text="Bob on Monday", new_text="Bob on Friday")
        b.edit_note(path="plan.md", old_text="Bob on Monday", new_text="Eve on Monday")
        assert b.read_note(path="plan.md")["text"] == "Ann meets Eve on Monday\n"

        os.kill(node.call("hello")["pid"], signal.SIGKILL)  # the window restarts it, with its link
        merged = "Ann meets Eve on Friday\n"
        wait_until(lambda: all(t.read_note(path="plan.md")["text"] == merged for t in (b, a)))
    for home in desktop, laptop:
        (key,) = (home / DATA).glob("*.key")
        assert key.stat().st_mode & 0o777 == 0o600


def test_only_the_latest_key_admits_a_machine(tmp_path, address, monkeypatch):
    with rejoin.open(tmp_path / "a") as a, rejoin.open(tmp_path / "b") as b:
        a.space("memory")["secret"] = 1
        old = _machines.invite(a, address, new_key=False)
        assert _machines.invite(a, address, new_key=False) == old
        new = _machines.invite(a, address, new_key=True)
        before = last_settings(b.directory)
        with monkeypatch.context() as patch, pytest.raises(rejoin.Unavailable, match="cannot join"):
            patch.setattr(_machines, "_CONNECT_SECONDS", 2)
            _machines.join(b, old)
        assert last_settings(b.directory) == before and not list(b.directory.glob("*.key"))
        assert b.space("memory").value() == {}
        _machines.join(b, new)
        assert b.space("memory").value() == {"secret": 1}


def test_a_failed_command_leaves_the_node_working(tmp_path, address):
    with rejoin.open(tmp_path) as node, socket.create_server(("127.0.0.1", 0)) as taken:
        code = _machines.invite(node, address, new_key=False)
        before = last_settings(tmp_path)
        _, endpoint, _ = json.loads(urlsafe_b64decode(code))
        bad_key = urlsafe_b64encode(json.dumps(["other", endpoint, "no key"]).encode()).decode()
        with pytest.raises(rejoin.Busy):
            _machines.invite(node, f"127.0.0.1:{taken.getsockname()[1]}", new_key=True)
        for wrong in "http://localhost", "127.0.0.1:99999", "":
            with pytest.raises(rejoin.InvalidArgument):
                _machines.invite(node, wrong, new_key=False)
        for wrong in "", code[:-9], "é", code, bad_key:
            with pytest.raises(rejoin.InvalidArgument):
                _machines.join(node, wrong)
        assert last_settings(tmp_path) == before
        assert node.endpoint.endswith(address.partition(":")[2])


def test_a_node_that_runs_as_a_service_is_not_stopped(tmp_path, address):
    rejoin.open(tmp_path / "service", name="service").close()
    with Node(tmp_path, "service") as service, rejoin.open(service.directory) as node:
        with pytest.raises(rejoin.InvalidArgument, match="its own config"):
            _machines.invite(node, address, new_key=False)
        assert node.call("hello")["pid"] == service.pid
