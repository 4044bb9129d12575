"""The nodes `a` and `b` that test_software.py has started. Also a pytest plugin for the checks."""

import json
import os
import socket
import subprocess
import sys
from contextlib import contextmanager
from urllib.parse import urlsplit

import pytest
import redis
from real_nodes import PATIENCE

A, B = URLS = os.environ["URL_A"], os.environ["URL_B"]
LOCAL_URLS = os.environ["LOCAL_URL_A"], os.environ["LOCAL_URL_B"]  # a database with local rules
ADDRESSES = [(url.hostname, url.port) for url in map(urlsplit, URLS)]
refused = []


def refuse_other_addresses(event, arguments):
    """Keeps the software from downloading anything, and from using its default server."""
    if event == "socket.getaddrinfo":
        address = arguments[:2]
    elif event == "socket.connect":
        address = arguments[1]
    else:
        return
    if address not in ADDRESSES and address != os.environ["ADMIN_SOCKET_A"]:
        refused.append(address)
        raise PermissionError(f"{address} is not a node of this test")


sys.addaudithook(refuse_other_addresses)


@pytest.fixture(autouse=True)
def only_the_nodes_are_used():
    yield
    assert not refused


def synchronize():
    """Returns when each node has the writes of the other."""
    for url in *URLS, *LOCAL_URLS:
        with redis.from_url(url, socket_timeout=PATIENCE) as client:
            pipeline = client.pipeline(transaction=False)
            assert pipeline.set("sync", "").delete("sync").wait(1, 0).execute()[-1] == 1


def set_link(up):
    with socket.socket(socket.AF_UNIX) as admin:
        admin.connect(os.environ["ADMIN_SOCKET_A"])
        admin.sendall(json.dumps({"command": "link", "peer": "b", "up": up}).encode() + b"\n")
        with admin.makefile() as lines:
            assert json.loads(lines.readline())["ok"]


@contextmanager
def partition():
    """Makes the block's commands on `a` concurrent with those on `b`, and merges them after it."""
    synchronize()
    set_link(up=False)
    try:
        yield
    finally:
        set_link(up=True)
    synchronize()


@contextmanager
def worker(url, module, *arguments):
    """Runs `python -m module`. Its application finds the node in WORKER_URL."""
    command = [sys.executable, "-m", module, *arguments]
    with subprocess.Popen(command, env=os.environ | {"WORKER_URL": url}) as process:
        try:
            yield
            assert process.poll() is None, f"{module} has exited"
        finally:
            process.kill()  # test_software.py ends its children
