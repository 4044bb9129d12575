"""What scripts/bench http runs. Every answer is checked; the figure is the median of 3 rounds."""

import base64
import json
import socket
import statistics
import subprocess
import tempfile
from collections import defaultdict
from collections.abc import Callable
from contextlib import ExitStack, closing
from dataclasses import dataclass
from http.client import HTTPConnection
from pathlib import Path
from urllib.parse import urlsplit

from http_client import HTTP, rule, token_of
from real_nodes import Node, wait_until

KEYS = [f"k{number}" for number in range(1000)]
STEM = "v" * 96
VALUES = [STEM + "even", STEM + "odd_"]  # in turn, so that each write changes something


@dataclass
class Work:
    url: str
    body: Callable[[str, str], str]  # of a key and a value
    expected: str
    token: str = ""
    prepare: Callable[[], None] = lambda: None  # before each run

    def once(self, key: str) -> bool:
        headers = {"Authorization": f"Bearer {self.token}"} if self.token else {}
        url = urlsplit(self.url)
        try:
            with closing(HTTPConnection(url.netloc, timeout=2)) as connection:
                connection.request("POST", url.path, self.body(key, VALUES[0]), headers)
                return self.expected in connection.getresponse().read().decode()
        except OSError:
            return False

    def a_second(self, folder: Path, connections: int) -> float:
        self.prepare()
        bodies = folder / "bodies"
        bodies.write_text("".join(self.body(key, value) + "\n" for value in VALUES for key in KEYS))
        wrk = ["wrk", "-t1", f"-c{connections}", "-d2", "-s", Path(__file__).with_name("load.lua")]
        wrk += ["-H", f"Authorization: Bearer {self.token}"] if self.token else []
        output = subprocess.check_output([*wrk, self.url, bodies, self.expected], text=True)
        rate, errors = output.splitlines()[-1].split("\t")
        assert not errors, f"{self.url}, expected {self.expected}: {errors}"
        return float(rate)


def free_port() -> int:
    with socket.create_server(("127.0.0.1", 0)) as probe:
        return probe.getsockname()[1]


def start(stack: ExitStack, folder: Path, command: str) -> None:
    quiet = subprocess.DEVNULL
    process = subprocess.Popen(command.split(), cwd=folder, stdout=quiet, stderr=quiet)
    stack.callback(stack.enter_context(process).kill)


def rejoin(stack: ExitStack, folder: Path) -> tuple[Work, Work]:
    config = '[[spaces]]\nname = "s"\n' + rule("bench", "write", "s", "/m") + HTTP
    url = stack.enter_context(Node(folder, "rejoin", config)).ask("status")["http"]

    def read(key: str, _: str) -> str:
        return json.dumps({"space": "s", "path": f"/m/{key}"})

    def write(key: str, value: str) -> str:
        operation = {"op": "set", "path": f"/m/{key}", "value": value}
        return json.dumps({"space": "s", "ops": [operation], "wait": {"durable": True}})

    token = token_of("bench")
    return Work(f"{url}/v1/export", read, STEM, token), Work(
        f"{url}/v1/apply", write, "sequence", token
    )


def redis(stack: ExitStack, folder: Path) -> tuple[Work, Work]:
    port, front = free_port(), free_port()
    start(
        stack,
        folder,
        f"redis-server --bind 127.0.0.1 --port {port} --appendonly yes --appendfsync always",
    )
    config = {
        "redis_port": port,
        "http_host": "127.0.0.1",
        "http_port": front,
        "threads": 2,
        "verbosity": 0,
    }
    (folder / "webdis.json").write_text(json.dumps(config))
    url = f"http://127.0.0.1:{front}/"
    webdis = stack.enter_context(ExitStack())

    # Webdis can send a response that was pending at the end of one run to a connection of the next.
    def restart() -> None:
        webdis.close()
        start(webdis, folder, "webdis webdis.json")
        wait_until(lambda: write.once(KEYS[0]), url)

    write = Work(url, "SET/{}/{}".format, '"OK"', prepare=restart)
    restart()
    return Work(url, "GET/{}".format, STEM, prepare=restart), write


def etcd(stack: ExitStack, folder: Path) -> tuple[Work, Work]:
    url, peers = (f"http://127.0.0.1:{free_port()}" for _ in range(2))
    clients = f"--listen-client-urls {url} --advertise-client-urls {url}"
    start(stack, folder, f"etcd {clients} --listen-peer-urls {peers}")

    def coded(text: str) -> str:
        return base64.b64encode(text.encode()).decode()

    def read(key: str, _: str) -> str:
        return json.dumps({"key": coded(key), "serializable": True})

    def write(key: str, value: str) -> str:
        return json.dumps({"key": coded(key), "value": coded(value)})

    return Work(f"{url}/v3/kv/range", read, coded(STEM)), Work(
        f"{url}/v3/kv/put", write, "revision"
    )


def main() -> None:
    rates: dict[str, dict[str, list[float]]] = defaultdict(lambda: defaultdict(list))
    with ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        stores = {begin.__name__: begin(stack, folder) for begin in (rejoin, redis, etcd)}
        for _, write in stores.values():
            for key in KEYS:
                wait_until(lambda write=write, key=key: write.once(key), write.url)
        for connections in [1, 32] * 3:
            for index, kind in enumerate(["reads", "durable writes"]):
                for name, works in stores.items():
                    rates[f"{kind}, {connections} at a time"][name].append(
                        works[index].a_second(folder, connections)
                    )
    print("| a second |", " | ".join(stores), "|\n| --- | ---: | ---: | ---: |")
    for kind, row in rates.items():
        print(f"| {kind} |", *(f"{statistics.median(runs):,.0f} |" for runs in row.values()))


if __name__ == "__main__":
    main()
