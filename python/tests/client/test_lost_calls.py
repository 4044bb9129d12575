"""A node that dies during a call, or is silent."""

import asyncio
import os
import random
import signal
import socket
import socketserver
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

import rejoin


class Relay(socketserver.ThreadingUnixStreamServer):
    """Stands before a real node. Hangs up instead of the next `losses` answers."""

    daemon_threads = True
    losses = 0
    target: str

    def finish_request(self, client: socket.socket, _: object) -> None:
        with socket.socket(socket.AF_UNIX) as node:
            node.connect(self.target)
            with client.makefile("rb") as requests, node.makefile("rb") as answers:
                for request in requests:
                    node.sendall(request)
                    answer = answers.readline()
                    if self.losses:
                        self.losses -= 1
                        return
                    client.sendall(answer)


@pytest.fixture
def relay(node: rejoin.Node, tmp_path: Path) -> Iterator[Relay]:
    with Relay(str(tmp_path / "relay"), socketserver.BaseRequestHandler) as server:
        server.target = str(node.directory / "admin.sock")
        threading.Thread(target=server.serve_forever, args=[0.01]).start()
        yield server
        server.shutdown()


async def test_a_write_whose_answer_is_lost_is_done_once(relay: Relay, space: rejoin.Space) -> None:
    space["l"] = [1, 2, 3, 4]
    with rejoin.connect(relay.server_address) as node:
        queue, awaited = node.space(space.name).list("l"), node.space(space.name).aio.list("l")
        relay.losses = 2
        assert queue.pop() == 4
        relay.losses = 2
        assert await awaited.pop() == 3
        relay.losses = 100
        with pytest.raises(rejoin.ConnectionLost, match=r"node\.repeat") as lost:
            queue.pop()
        relay.losses = 0
        queue.append(5)
        assert node.repeat(lost.value).results == node.repeat(lost.value).results == [2]
        assert queue.value() == [1, 5]


def test_what_could_happen_twice_is_not_repeated(relay: Relay, space: rejoin.Space) -> None:
    with rejoin.connect(relay.server_address) as node:
        relay.losses = 1
        with pytest.raises(rejoin.ConnectionLost, match="may have succeeded") as lost:
            node.call("apply", space=space.name, ops=[{"op": "add", "path": "/n"}])
        with pytest.raises(rejoin.InvalidArgument):
            node.repeat(lost.value)
    assert space.get("n") == 1


def test_a_silent_node_ends_the_call(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    with rejoin.open(tmp_path) as node:
        calls, pid = node.space("s").counter("calls"), node.status()["pid"]
        os.kill(pid, signal.SIGSTOP)
        try:
            os.waitpid(pid, os.WUNTRACED)
            monkeypatch.setattr("rejoin._link.pool._SILENCE_SECONDS_MAX", 0.05)
            with pytest.raises(rejoin.ConnectionLost, match="did not answer") as lost:
                calls.add()
        finally:
            monkeypatch.undo()
            os.kill(pid, signal.SIGCONT)
        node.repeat(lost.value)
        assert calls.value() == 1


@pytest.mark.parametrize("how", [signal.SIGKILL, signal.SIGTERM])
def test_killing_the_node_loses_and_doubles_nothing(
    tmp_path: Path, until: Callable, how: int
) -> None:
    draw, done = random.Random(1), threading.Event()
    written = {"sync": 0, "async": 0}

    def write(name: str) -> None:
        while not done.is_set():
            if name == "sync":
                space.list(name).append(written[name])
            else:
                asyncio.run(space.aio.list(name).append(written[name]))
            written[name] += 1

    def let_all_write(more: int) -> None:
        goals = {name: count + more for name, count in written.items()}
        until(lambda: any(w.done() for w in writers) or all(written[n] > goals[n] for n in goals))

    with rejoin.open(tmp_path) as node, ThreadPoolExecutor(2) as threads:
        space = node.space("s")
        writers = [threads.submit(write, name) for name in written]
        try:
            for _ in range(10):
                changes = space.watch("quiet")
                os.kill(node.status()["pid"], how)
                with pytest.raises(rejoin.ConnectionLost, match="start a new watch"):
                    next(changes)
                let_all_write(draw.randrange(1, 10))
        finally:
            done.set()
        for writer in writers:
            writer.result()
        assert space.value() == {name: list(range(count)) for name, count in written.items()}
