"""The interfaces that write. Each one owns the map with its name."""

import json
from abc import ABC, abstractmethod
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from dataclasses import replace
from random import choice
from typing import Any

from http_client import Client
from real_nodes import PATIENCE, put
from resp import Connection, Reply
from soak.ledger import COUNTER, Write
from soak.member import SPACE, TOKEN, Member, cli

import rejoin

Send = Callable[[Write], object]
RECENT = "recent"  # a list to which several interfaces append concurrently


class Interface(ABC):
    name: str
    weight = 10.0  # the relative rate of writes
    value_bytes = 200
    has_transactions = True  # needed to set a TTL and increment the counter with a write
    fault_errors: tuple[type[Exception], ...] = (ConnectionError,)

    @abstractmethod
    def connect(self, members: list[Member]) -> AbstractContextManager[Send]:
        """Provide a function that returns once a write is durable. `members[0]` will fail."""

    def read(self, member: Member) -> dict[str, Any]:
        return dict(member.space[self.name].value({}))

    def operations(self, write: Write) -> list[dict[str, Any]]:
        path = f"/{self.name}/{write.key}"
        expiry = [{"op": "expire", "path": path, "at_ms": write.expires_ms}]
        return [
            {"op": "delete", "path": path} if write.value is None else put(path, write.value),
            *(expiry if write.expires_ms else []),
            {"op": "add", "path": f"/{self.name}/{COUNTER}", "amount": write.increment},
            {"op": "push", "path": f"/{RECENT}", "value": path},
        ]

    def apply(self, space: rejoin.Space[Any], write: Write) -> None:
        space.node.run(space.apply(self.operations(write)))


class Admin(Interface):
    name = "admin"
    fault_errors = (ConnectionError, rejoin.Closed)

    @contextmanager
    def connect(self, members: list[Member]) -> Iterator[Send]:
        yield lambda write: self.apply(choice(members).space, write)


class Attachments(Admin):
    name = "attachments"
    weight = 0.5
    value_bytes = 70_000  # two chunks

    def apply(self, space: rejoin.Space[Any], write: Write) -> None:
        reference = write.value and space.attachments.add(write.value.encode())
        super().apply(space, replace(write, value=reference))

    def read(self, member: Member) -> dict[str, Any]:
        values = super().read(member)
        for key in values.keys() - {COUNTER}:
            values[key] = member.space.attachments.read(values[key], timeout=PATIENCE).decode()
        return values


class Http(Interface):
    name = "http"
    fault_errors = (ConnectionError, rejoin.Timeout)

    @contextmanager
    def connect(self, members: list[Member]) -> Iterator[Send]:
        urls = [member.url for member in members]
        with rejoin.connect(urls, token=TOKEN, retry_for=1) as client:
            space = client.space(SPACE)
            yield lambda write: self.apply(space, write)

    def read(self, member: Member) -> dict[str, Any]:
        reply = Client(member, token=TOKEN).get("export", space=SPACE, path=f"/{self.name}")
        return dict(reply["json"])


class Redis(Interface):
    name = "redis"

    @contextmanager
    def connect(self, members: list[Member]) -> Iterator[Send]:
        def send(write: Write) -> None:
            expiry = ["PXAT", str(write.expires_ms)] if write.expires_ms else []
            change = ["SET", write.key, write.value, *expiry] if write.value else ["DEL", write.key]
            increment = ["INCRBY", COUNTER, str(write.increment)]
            results = self._call(choice(members), ["MULTI"], change, increment, ["EXEC"])
            assert all(result.kind in "+:" for result in results), results

        yield send

    def read(self, member: Member) -> dict[str, Any]:
        keys = [key.value.decode() for key in self._call(member, ["KEYS", "*"])]
        pairs = zip(keys, self._call(member, ["MGET", *keys]), strict=True)
        return {key: reply.value.decode() for key, reply in pairs if reply.value is not None}

    def _call(self, member: Member, *commands: list[str]) -> tuple[Reply, ...]:
        with Connection(member.ports["redis"]) as connection:
            for command in ["AUTH", TOKEN], *commands:
                reply = connection.call(*command)
                assert reply.kind != "-", f"{command[0]} failed on {member.name}: {reply}"
        return tuple(reply.value)


class Cli(Interface):
    name = "cli"
    weight = 1.0
    has_transactions = False
    fault_errors = (ChildProcessError,)

    @contextmanager
    def connect(self, members: list[Member]) -> Iterator[Send]:
        def send(write: Write) -> None:
            path = f"/{self.name}/{write.key}"
            command = ["set", path, write.value] if write.value else ["remove", path]
            cli(*command, "--socket", choice(members).socket, "--space", SPACE)

        yield send

    def read(self, member: Member) -> dict[str, Any]:
        output = cli("get", f"/{self.name}", "--socket", member.socket, "--space", SPACE)
        return dict(json.loads(output))
