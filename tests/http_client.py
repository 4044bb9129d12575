"""A node's HTTP door as its clients see it."""

import copy
import hashlib
import http.client
import json
import socket
import ssl
import subprocess
from dataclasses import dataclass
from pathlib import Path
from typing import Any
from urllib.parse import urlencode, urlsplit

from real_nodes import PATIENCE, Node

SPACE = '[[spaces]]\nname = "s"\nhistory = "full"\n'
HTTP = '[http]\nlisten = "127.0.0.1:0"\n'


def token_of(name: str) -> str:
    return "token-" + hashlib.sha256(name.encode()).hexdigest()


def rule(name: str, may: str, spaces: str = "*", paths: str = "/") -> str:
    """An [[access]] table for token_of(name); spaces and paths have blanks between them."""
    digest = hashlib.sha256(token_of(name).encode()).hexdigest()
    return (
        f'[[access]]\nname = "{name}"\ntoken_hash = "sha256:{digest}"\nmay = "{may}"\n'
        f"spaces = {json.dumps(spaces.split())}\npaths = {json.dumps(paths.split())}\n"
    )


def make_certificate(folder: Path, names: str = "DNS:localhost") -> ssl.SSLContext:
    """Writes certificate.pem and key.pem. Gives what trusts it."""
    command = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=a"
    command += f" -addext subjectAltName={names} -keyout key.pem -out certificate.pem"
    subprocess.run(command.split(), cwd=folder, check=True, capture_output=True)
    return ssl.create_default_context(cafile=folder / "certificate.pem")


def query(fields: dict[str, Any]) -> str:
    return urlencode({k: v if isinstance(v, str) else json.dumps(v) for k, v in fields.items()})


@dataclass
class Reply:
    status: int
    headers: http.client.HTTPMessage
    body: bytes
    stream: http.client.HTTPResponse
    last_id: str = ""

    def __getitem__(self, key: str) -> Any:
        return json.loads(self.body)[key]

    def event(self) -> Any:
        """The next one of a stream; None at its end."""
        while line := self.stream.readline():
            if line.startswith(b"id: "):
                self.last_id = line[4:].strip().decode()
            if line.startswith(b"data: "):
                return json.loads(line[6:])
        return None


def reply_of(response: http.client.HTTPResponse) -> Reply:
    streams = response.headers["Content-Type"] == "text/event-stream"
    return Reply(response.status, response.headers, b"" if streams else response.read(), response)


class Client:
    def __init__(self, node: Node, name: str = "root", token: str | None = None) -> None:
        self.url = node.ask("status")["http"]
        self.port = urlsplit(self.url).port
        token = token_of(name) if token is None else token
        self.headers = {"Authorization": f"Bearer {token}"} if token else {}

    def through(self, port: int) -> "Client":
        """The same client, connecting to a proxy."""
        other = copy.copy(self)
        other.port = port
        return other

    def request(self, method: str, url: str, body: Any = None, **headers: str) -> Reply:
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=PATIENCE)
        more = {name.replace("_", "-"): value for name, value in headers.items()}
        connection.request(method, url, body, self.headers | {"Connection": "close"} | more)
        return reply_of(connection.getresponse())

    def post(self, command: str, **fields: Any) -> Reply:
        return self.request("POST", f"/v1/{command}", json.dumps(fields))

    def get(self, command: str, **fields: Any) -> Reply:
        return self.request("GET", f"/v1/{command}?{query(fields)}")

    def head(self, line: str, *more: str) -> bytes:
        own = [f"{name}: {value}" for name, value in self.headers.items()]
        return "\r\n".join([f"{line} HTTP/1.1", "Host: localhost", *own, *more, "", ""]).encode()

    def say(self, said: bytes) -> socket.socket:
        connection = socket.create_connection(("127.0.0.1", self.port), PATIENCE)
        connection.sendall(said)
        return connection


def heard(connection: socket.socket) -> bytes:
    """All until the node closes it."""
    with connection, connection.makefile("rb") as stream:
        return stream.read()
