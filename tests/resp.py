"""A RESP2 and RESP3 client that keeps the type of every reply, which client libraries hide."""

import socket
from typing import Any, NamedTuple

from real_nodes import PATIENCE


class Reply(NamedTuple):
    """`kind` is the type byte. `value` is bytes, None, or a tuple of replies; a map's is flat."""

    kind: str
    value: Any

    def __repr__(self) -> str:
        return f"{self.kind}{list(self.value) if isinstance(self.value, tuple) else self.value!r}"


class Connection:
    def __init__(
        self, port: int, protocol: int = 2, timeout: float = PATIENCE, host: str = "127.0.0.1"
    ) -> None:
        self._socket = socket.create_connection((host, port), timeout)
        self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self._input = self._socket.makefile("rb")
        if protocol == 3:
            assert self.call("HELLO", "3").kind == "%"

    def __enter__(self) -> "Connection":
        return self

    def __exit__(self, *_: object) -> None:
        self._input.close()
        self._socket.close()

    def send(self, *words: bytes | str) -> None:
        encoded = [word.encode() if isinstance(word, str) else word for word in words]
        parts = [b"$%d\r\n%s\r\n" % (len(word), word) for word in encoded]
        self._socket.sendall(b"*%d\r\n%s" % (len(parts), b"".join(parts)))

    def receive(self) -> Reply:
        line = self._input.readline()
        if not line.endswith(b"\r\n"):
            raise ConnectionError(f"the reply ends after {line!r}")
        kind, text = chr(line[0]), line[1:-2]
        if kind in "+-:,#(":
            return Reply(kind, text)
        if kind == "_" or text == b"-1":
            return Reply(kind, None)
        if kind in "$=!":
            data = self._input.read(int(text) + 2)
            assert data.endswith(b"\r\n"), data
            return Reply(kind, data[:-2])
        assert kind in "*~>%", line
        count = int(text) * (2 if kind == "%" else 1)
        return Reply(kind, tuple(self.receive() for _ in range(count)))

    def call(self, *words: bytes | str) -> Reply:
        self.send(*words)
        return self.receive()
