"""A request beyond a limit is refused before the work is done, with a message that names it."""

import json
import resource
import socket
import subprocess

import pytest
from real_nodes import PATIENCE, PROGRAM


def put(value):
    operation = f'{{"op":"put","path":"/x","value":{value}}}'
    return f'{{"command":"apply","space":"s","ops":[{operation}]}}'


def members(count):
    return ",".join(f'"{number:x}":0' for number in range(count))


REQUESTS = {
    "arrays": (lambda: put("[" + "[]," * 4_000_000 + "0]"), "32 MiB"),
    "fewer arrays": (lambda: put("[" + "[]," * 1_000_000 + "0]"), "32 MiB"),
    "objects": (lambda: put("[" + "{}," * 4_000_000 + "0]"), "32 MiB"),
    "members": (lambda: put("{" + members(1_200_000) + "}"), "1048576 writes"),
    "name": (lambda: put("{" + members(900_000) + f',"{"z" * 5000}":0}}'), "4096 bytes"),
    "depth": (
        lambda: put("{" + members(900_000) + ',"z":' + '{"z":' * 70 + "0" + "}" * 71),
        "64 steps",
    ),
    "paths": (
        lambda: '{"command":"read","space":"s","paths":[' + '"",' * 4_000_000 + '""]}',
        "500000 paths",
    ),
}


@pytest.mark.parametrize("kind", REQUESTS)
def test_a_refusal_takes_under_a_second_and_five_times_the_size_of_the_request(fleet, kind):
    make, limit = REQUESTS[kind]
    request = make().encode() + b"\n"
    node = fleet.add("a")
    with socket.socket(socket.AF_UNIX) as client, client.makefile("rb") as answers:
        client.settimeout(PATIENCE)
        client.connect(str(node.socket))
        client.sendall(b'{"command":"hello"}\n')  # starts the connection's thread
        answers.readline()
        cap = node.memory("VmData") + 5 * len(request)
        resource.prlimit(node.process.pid, resource.RLIMIT_DATA, (cap, cap))
        before = node.cpu_seconds()
        client.sendall(request)
        error = json.loads(answers.readline())["error"]
    assert error["code"] == "limit_exceeded" and limit in error["message"]
    assert node.cpu_seconds() - before < 1
    assert node.get() == {}


@pytest.mark.parametrize(
    ("keys", "make", "limit"),
    [
        ("", lambda: json.dumps("x" * 50_000_000), "16 MiB"),
        ('memory_max = "64MB"', lambda: json.dumps("x" * 15_000_000), "memory_max of 64 MB"),
        ("", lambda: "[" + "[]," * 4_000_000 + "0]", "32 MiB"),
    ],
    ids=["request", "memory", "writes"],
)
def test_the_command_line_names_the_limit(fleet, keys, make, limit):
    node = fleet.add("a", keys)
    command = [PROGRAM, "set", "--config", str(node.config_file), "/x", "-"]
    ended = subprocess.run(command, input=make(), capture_output=True, text=True)
    assert ended.returncode == 1 and limit in ended.stderr
