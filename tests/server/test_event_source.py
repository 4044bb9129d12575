"""Streams as npm's `eventsource` package reads them."""

import json
import shutil
import subprocess

import pytest
from http_client import HTTP, SPACE, Client, rule, token_of
from real_nodes import PATIENCE, ROOT, Node, put

# Prints each message, and each end of a stream. It reconnects only after a line on its input, so
# the test can write while it is disconnected.
CLIENT = """
import { createInterface } from "node:readline";
import { EventSource } from "eventsource";
const [url, token] = process.argv.slice(1);
const input = createInterface({ input: process.stdin })[Symbol.asyncIterator]();
const source = new EventSource(url, {
  async fetch(_, init) {
    const port = (await input.next()).value;
    const headers = { ...init.headers, Authorization: `Bearer ${token}` };
    return fetch(url.replace(":1/", `:${port}/`), { ...init, headers });
  },
});
source.onopen = () => console.log('"open"');
source.onerror = () => console.log('"disconnected"');
source.onmessage = ({ data }) => console.log(data || '"empty message"');
"""


@pytest.fixture(params=["4.1.1", "5.1.7"])
def package(request):
    """A folder in which this version is installed."""
    if not shutil.which("npm"):
        packages = "npm installs the EventSource client for the tests\n"
        installer = [ROOT / "packaging/install-packages", "/dev/stdin"]
        subprocess.run(installer, input=packages, text=True, check=True)
    folder = ROOT / f"build/npm/eventsource-{request.param}"
    if not (folder / "node_modules/.package-lock.json").exists():
        folder.mkdir(parents=True, exist_ok=True)
        options = ["--no-audit", "--no-fund", "--ignore-scripts", "--silent", "--prefix", folder]
        subprocess.run(["npm", "install", *options, f"eventsource@{request.param}"], check=True)
    return folder


@pytest.mark.timeout(PATIENCE)
def test_no_change_is_missed_across_reconnections(folder, package):
    def connect():
        print(Client(node).port, file=source.stdin, flush=True)
        assert received() == "open"

    def received():
        return json.loads(source.stdout.readline())

    def write(value):
        node.ask("apply", space="s", ops=[put("/a", value)])

    for command in ["watch", "feed"]:
        url = f"http://127.0.0.1:1/v1/{command}?space=s&path=/a"
        program = ["node", "--input-type=module", "-e", CLIENT, url, token_of("root")]
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
        with (
            Node(folder, command, SPACE + rule("root", "operate") + HTTP) as node,
            subprocess.Popen(program, cwd=package, **pipes) as source,
        ):
            try:
                connect()
                # The first stream ends before it has delivered any change.
                for missed in ["first", "second"]:
                    node.stop()
                    assert received() == "disconnected"
                    node.start()
                    write(missed)
                    connect()
                    assert missed in json.dumps(received())
            finally:
                source.kill()


def test_the_first_event_of_a_watch_has_an_id_and_is_not_a_change(client):
    stream = client.get("watch", space="s").stream
    kind, position, data, end = (stream.readline() for _ in range(4))
    assert (kind, data, end) == (b"event: position\n", b"data\n", b"\n")
    assert position.startswith(b"id: rj1.")
