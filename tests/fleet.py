"""Nodes with one space, `s`, that keep their addresses through restarts."""

import json
import os
import socket
import subprocess
from collections.abc import Iterable, Iterator
from itertools import islice
from pathlib import Path
from typing import Any

from real_nodes import PATIENCE, PROGRAM, Node, wait_until

Json = dict[str, Any]
DURABLE = {"durable": True}


def of_every_type(at: str) -> list[Json]:
    def op(verb: str, path: str, **fields: Any) -> Json:
        return {"op": verb, "path": f"/{at}/{path}", **fields}

    registers = ["register", "multi_register", "max_register", "min_register"]
    return [
        *(op("set", f"{kind}:{kind}", value=1.5) for kind in registers),
        *(op("flag", f"{kind}:{kind}", on=True) for kind in ["enable_flag", "disable_flag"]),
        *(
            op(verb, f"{kind}:{kind}", value=value)
            for kind in ["set", "remove_wins_set"]
            for verb, value in [("include", 1), ("include", "x"), ("exclude", 1)]
        ),
        op("add", "counter", amount=5),
        op("reset", "counter"),
        op("add", "counter", amount=-2),
        op("bound", "bounded_counter:stock", value=0),
        op("add", "bounded_counter:stock", amount=7),
        op("push", "list:list", values=[1, {"a": None}, "three", {"$bytes": "AAE="}]),
        op("move", "list:list", **{"from": 0, "to": 2}),
        op("erase", "list:list", index=1),
        op("push", "log:log", values=["a", "b"]),
        op("splice", "text:text", text="grüße 🌍"),
        op("mark", "text:text", begin=0, end=3, name="bold", value=True),
        op("create_node", "tree:tree", name="top"),
        op("create_node", "tree:tree", name="leaf", parent="top"),
        op("put", "gone", value={"a": {"b": 1}}),
        op("remove", "gone"),
        {"op": "turn", "session": at, "turn": {"role": "user", "content": "hello"}},
    ]


class Member(Node):
    endpoint = ""

    def write(self, *ops: Json, **fields: Any) -> Json:
        return self.ask("apply", space="s", ops=ops, timeout_ms=int(PATIENCE * 900), **fields)

    def try_write(self, *ops: Json, **fields: Any) -> Json:
        return self.answer("apply", space="s", ops=ops, **fields)

    def write_each(self, ops: Iterable[Json]) -> Iterator[Json]:
        """A commit for each, sent some at a time; gives the answers."""
        left = iter(ops)
        with socket.socket(socket.AF_UNIX) as door, door.makefile("rb") as answers:
            door.settimeout(PATIENCE)
            door.connect(str(self.socket))
            while some := list(islice(left, 50)):
                requests = ({"command": "apply", "space": "s", "ops": [op]} for op in some)
                door.sendall("".join(json.dumps(one) + "\n" for one in requests).encode())
                yield from [json.loads(answers.readline()) for _ in some]

    def sync(self) -> None:
        token = self.ask("token", space="s")["token"]
        self.ask("wait_receipt", space="s", token=token, wait=DURABLE, timeout_ms=100_000)

    def get(self, path: str = "/") -> Any:
        return self.ask("export", space="s", path=path)["json"]

    def space(self) -> Json:
        return next(one for one in self.ask("status")["spaces"] if one["name"] == "s")

    def health(self, part: str = "reasons") -> str:
        return "\n".join(self.ask("health")[part])

    def check_understanding(self) -> None:
        counters = self.ask("status")["counters"]
        assert counters["divergences"] == 0, self.log()
        assert counters["messages_malformed"] == 0, self.log()

    def run(self, *flags: str) -> subprocess.CompletedProcess[str]:
        command = [self.program, "node", "--config", str(self.config_file), *flags]
        return subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE)

    def refusal(self, *flags: str) -> str:
        """The one line with which `rejoin node` gives up."""
        ended = self.run(*flags)
        assert ended.returncode == 1 and ended.stderr.count("\n") == 1, ended
        return ended.stderr


class Fleet:
    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.members: list[Member] = []

    def __enter__(self) -> "Fleet":
        return self

    def __exit__(self, *_: object) -> None:
        for member in self.members:
            member.kill()

    def add(self, name: str, keys: str = "", program: str = PROGRAM, space: str = "") -> Member:
        """Starts one that dials all before it. `space` has further keys of `s`."""
        # On a loopback address of its own, nobody else takes the port during a restart.
        host = f"127.{1 + os.getpid() % 250}.0.{2 + len(self.members)}"
        peers = "".join(f'{one.name} = "{one.endpoint}"\n' for one in self.members)
        rest = f'{keys}\n[peers]\n{peers}[[spaces]]\nname = "s"\n{space}\n'
        member = Member(self.folder, name, f'listen = "tcp://{host}:*"\n{rest}', program)
        self.members.append(member)
        member.endpoint = member.start().ask("status")["listen"]
        member.configure(f'listen = "{member.endpoint}"\n{rest}')
        return member

    def meet(self) -> None:
        def hears_all(member: Member) -> bool:
            return sum(peer["alive"] for peer in member.space()["peers"]) == len(self.members) - 1

        wait_until(lambda: all(map(hears_all, self.members)), "all to hear each other")

    def agree(self) -> None:
        """Until all keep the same; none has met anything that it did not understand."""

        def spaces_at_equal_clocks() -> list[Json]:
            spaces = [member.space() for member in self.members]
            first = spaces[0]["clock"]
            equal = all(one["clock"] == one["durable_clock"] == first for one in spaces)
            return spaces if equal else []

        # Each hash must come from the same reply as its clock: expiry writes in the background.
        spaces = wait_until(spaces_at_equal_clocks, "equal clocks")
        assert len({one["hash"] for one in spaces}) == 1, spaces
        for member in self.members:
            member.check_understanding()
