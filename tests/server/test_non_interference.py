"""Two clusters that differ only outside a token's rule give that token the same answers."""

import json
import random
import re
import time
from contextlib import ExitStack

import pytest
from http_client import HTTP, SPACE, Client, rule
from real_nodes import Node, put, wait_until

RULE = rule("ann", "write", "s", "/t/a /sessions/mine /t/threads /openai/mine /adk/app/users/ann")
CONFIG = "exchange_interval_ms = 50\n" + SPACE + '[[spaces]]\nname = "other"\n' + RULE + HTTP
PATHS = ["/t/a", "/t/a/x", "/t/a/register:gone", "/t/a/list", "/t/a/never", "/sessions/mine"]
FORBIDDEN_PATHS = ["/", "/t", "/t/b", "/t/b/x", "/t/never", "/sessions"]
# Tokens, event numbers and times: these differ even between clusters with the same content.
IDENTIFIERS = re.compile(r"rj1\.[\w-]+|[0-9a-f]{32}(:\d+)?")
VARYING = {"time", "time_ms", "apart_ms", "pid", "sequence", "dependencies"}


def op(name, path, /, **fields):
    return {"op": name, "path": path, **fields}


def turn(session, content):
    return {"op": "turn", "session": session, "turn": {"role": "user", "content": content}}


def inside(draw, is_partitioned):
    """Concurrent insertions are ordered by replica id, so partitions have none."""
    value = draw.randrange(1000)
    choices = [
        [put("/t/a/x", value)],
        [put("/t/a/gone", value)],
        [put("/t/a/gone", value), op("delete", "/t/a/gone"), put("/t/a/y", value)],
        [op("add", "/t/a/count", amount=value + 1)],
        [op("include", "/t/a/tags", value=value)],
    ]
    if not is_partitioned:
        choices += [
            [op("push", "/t/a/list", value=value)],
            [turn("mine", f"word {value}")],
            [op("push", "/t/threads/one/turns", value=f"word {value}")],
        ]
    return draw.choice(choices)


def outside(draw):
    secret = f"secret {draw.random()}"
    return draw.choice(
        [
            [put("/t/b/x", secret + " word")],
            [put("/t/ab", secret)],
            [op("create", "/t"), put("/t/b/y", secret)],
            [op("create", "/sessions"), turn("theirs", secret)],
            [op("set", "/register:ta", value=secret)],
            [put("/t/b/x", secret), op("delete", "/t/b")],
            [put("/t/c/x", secret), op("expire", "/t/c", in_ms=10**9)],
            [put(f"/t/n{i}", secret) for i in range(1100)],
        ]
    )


class World:
    """Node a answers; b also writes inside the rule; c writes only outside it."""

    def __init__(self, stack, folder, seed):
        self.nodes = [stack.enter_context(Node(folder, name, CONFIG)) for name in "abc"]
        self.a, self.b, self.c = self.nodes
        self.b.dial(self.a)
        self.c.dial(self.a)
        self.draw = random.Random(seed)
        self.client = Client(self.a, "ann")
        self.events = {}

    def write(self, node, ops, **about):
        dot = node.ask("apply", space="s", ops=ops, wait={"durable": True}, **about)["dot"]
        time.sleep(0.002)  # so that the next write, on any node, has a later timestamp
        return dot and "{replica}:{sequence}".format(**dot)

    def write_outside(self, nodes):
        for _ in range(self.draw.randrange(3)):
            author = self.draw.choice(["ann", "bob"])
            about = {"author": author, "note": f"secret {self.draw.random()}"}
            self.write(self.draw.choice(nodes), outside(self.draw), **about)
        self.a.ask("apply", space="other", ops=[put("/t/a/x", self.draw.random())])

    def sync(self):
        for token in [node.ask("token", space="s")["token"] for node in self.nodes]:
            for node in self.nodes:
                node.ask("wait_token", token=token, timeout_ms=60_000)
        wait_until(lambda: not self.a.ask("branches", space="s", path="/none")["missing"])

    def play(self, seed, has_more_outside):
        """`seed` decides everything inside the rule."""
        shared = random.Random(seed)
        index = {"path": "/t/*/*", "text": ["/"]}
        self.a.ask("create_index", space="s", index="all", definition=index)
        for number in range(18):
            is_partitioned = number // 3 % 2 == 1
            if number % 3 == 0:
                self.a.ask("link", peer="b", up=True)
                self.sync()
                self.a.ask("link", peer="b", up=not is_partitioned)
            self.write_outside(self.nodes if has_more_outside else [self.a, self.b])
            node = shared.choice([self.a, self.b])
            about = {"author": shared.choice(["ann", "bob"]), "note": f"step {number}"}
            self.events[number] = self.write(node, inside(shared, is_partitioned), **about)
            if not is_partitioned:
                self.sync()
        self.a.ask("link", peer="b", up=True)
        self.sync()

        mixed = [put("/t/a/mixed", 1), put("/t/erased/mixed", 1)]
        self.events["mixed"] = self.write(self.a, mixed, author="ann")
        self.events["erased"] = self.write(self.a, [put("/t/erased/x", 1)])
        self.events["outside"] = self.write(self.a, [put("/t/b/last", 1)])
        self.write(self.a, [op("push", "/openai/mine", value='{"role":"user","content":"hi"}')])
        self.events["unknown"] = "1" * 32 + ":1"
        if has_more_outside:
            self.write(self.c, [put("/t/b/of-c", 1)])
            others = ["/openai/a", "/openai/mine2", "/adk/app/users/secret/sessions/s/items"]
            self.write(self.c, [op("push", path, value='"secret"') for path in others])
            self.write(self.a, [op("create", "/t")], author="ann", note="secret")
            self.a.ask("erase", space="s", path="/t/erased")
            wait_until(lambda: not self.a.ask("erasures", space="s")["erasures"][0]["open"])
            # The same event id is an event outside the rule here, and no event in the other world.
            self.events["unknown"] = self.write(self.a, [put("/t/b/extra", 1)])
        self.sync()

    def requests(self):
        space = {"space": "s"}
        token = self.a.ask("token", space="s")["token"]
        for command in ["hello", "commands", "whoami", "spaces", "status", "traffic", "metrics"]:
            yield command, {}
        for command in ["health", "members", "hold_files", "ticket", "load_access"]:
            yield command, {}
        for command in ["devices", "held"]:
            yield command, {}
        for command in ["link", "connect", "remove_member", "stop"]:
            yield command, {"never": "runs"}
        for command in [
            "invite_device",
            "revoke_device",
            "remove_device",
            "merge_cluster",
            "admit_member",
            "confirm_restore",
        ]:
            yield command, {"never": "runs"}
        for command in ["reapply_held", "discard_held", "reclaim_rights", "reclaim_ownership"]:
            yield command, space | {"never": "runs"}
        for command in ["drop_space", "delete_space", "repair_space"]:
            yield command, space | {"never": "runs"}
        for command in ["upload", "download", "attachment"]:
            yield command, space | {"never": "runs"}
        for command in ["require_attachment", "attachment_devices"]:
            yield command, space | {"never": "runs"}
        yield "best_node", {"session": "mine"}
        for command in ["token", "erasures", "open", "close_space", "watch"]:
            yield command, space
        yield "wait_members", space | {"never": "runs"}
        yield "export", {"space": "other"}
        yield "wait_token", {"token": token}
        yield "wait_receipt", space | {"token": token, "wait": {"durable": True}}
        for command in ["create_index", "drop_index", "indexes"]:
            yield command, space
        for path in ["/t/a", "/t/threads", "/t/b", "/t"]:
            for text in ["", "word 1"]:
                yield "search", space | {"index": "all", "path": path, "text": text, "limit": 2}
        for recent in [False, True]:
            yield "sessions", space | {"path": "/t/threads", "recent": recent}
        for limit in [1, 100]:
            yield "threads", space | {"limit": limit}
        for path in ["/openai/mine", "/openai/a", "/adk/app/users/ann/sessions/s"]:
            yield "thread", space | {"path": path}
        for path in PATHS + FORBIDDEN_PATHS:
            at = space | {"path": path}
            for command in ["export", "children", "why", "writers"]:
                yield command, at
            for command in ["history", "feed", "branches"]:
                for limit in [1, 3, 100]:
                    yield command, at | {"limit": limit}
            for view in ["value", "type", "size", "names", "expiry"]:
                yield "read", space | {"paths": [{"path": path, "as": view}]}
            for version in ["now", self.events[4], f"before:{self.events[13]}"]:
                yield "at", at | {"version": version}
                yield "diff", at | {"from": version}
                yield "history", at | {"until": version}
        # The rest write, in the same order in both worlds.
        for path in PATHS + FORBIDDEN_PATHS:
            for command in ["undo", "undo", "redo"]:
                yield command, space | {"path": path}
            exists = [{"path": path, "exists": True}]
            yield "apply", space | {"ops": [op("add", "/t/a/count")], "if": exists}
        for event in self.events.values():
            for command in ["preview_revert", "revert"]:
                yield command, space | {"event": event}
        for path in ["/t/a/register:x", "/t/a/never", "/t/b"]:
            yield "erase", space | {"path": path}
        yield "export", space | {"path": "/t/a"}
        for path in PATHS + FORBIDDEN_PATHS:
            yield "remove_in_steps", space | {"path": path}


def canonical(value, key=""):
    if key == "nodes" and isinstance(value, dict):
        return sorted(value.values())
    if isinstance(value, dict):
        return {name: canonical(one, name) for name, one in value.items() if name not in VARYING}
    if isinstance(value, list):
        items = [canonical(one) for one in value]
        return sorted(items, key=json.dumps) if key == "reasons" else items  # by replica id
    if isinstance(value, str):
        return IDENTIFIERS.sub("ID", re.sub(r'"time":\d+', "", value))
    return value


@pytest.mark.parametrize("seed", range(3))
def test_no_answer_depends_on_data_outside_the_rule(tmp_path_factory, seed):
    with ExitStack() as stack:
        worlds = [World(stack, tmp_path_factory.mktemp("n"), f"{seed} {i}") for i in range(2)]
        for has_more_outside, world in enumerate(worlds):
            world.play(seed, has_more_outside)
        asked, succeeded = set(), set()
        for requests in zip(*(world.requests() for world in worlds), strict=True):
            answers = []
            for world, (command, fields) in zip(worlds, requests, strict=True):
                reply = world.client.post(command, **fields)
                assert b"secret" not in reply.body, (command, fields)
                answers.append((reply.status, canonical(json.loads(reply.body))))
            assert answers[0] == answers[1], requests[0]
            asked.add(command)
            if reply.status == 200:
                succeeded.add(command)
        assert asked == {one["command"] for one in worlds[0].a.ask("commands")["commands"]}
        assert {"branches", "feed", "writers", "revert", "undo", "redo", "erase"} <= succeeded
        assert {"search", "thread", "threads"} <= succeeded


@pytest.mark.parametrize("command", ["watch", "feed"])
def test_a_stream_is_silent_about_writes_outside_the_rule(folder, command):
    draw = random.Random(1)
    with Node(folder, "a", CONFIG) as node:
        url = f"/v1/{command}?space=s&path=/t/a"
        stream = Client(node, "ann").request("GET", url, Accept="text/event-stream")
        for number in range(20):
            node.ask("apply", space="s", ops=outside(draw), wait={"durable": True})
            # A change inside is still reported when an ancestor is written in the same event.
            ancestor = [op("create", "/t")] if number % 2 else []
            node.ask("apply", space="s", ops=[*ancestor, put(f"/t/a/x{number % 3}", f"v{number}.")])
            assert f"v{number}." in json.dumps(stream.event())
        node.ask("apply", space="s", ops=[op("remove", "/t")])
        assert "remove" in json.dumps(stream.event())


def test_a_watch_reports_every_kind_of_change_that_arrives_with_an_ancestor(folder):
    changes = [
        put("/t/a/text:text", "some text"),
        op("mark", "/t/a/text", begin=0, end=4, name="bold", value=True),
        op("splice", "/t/a/text", index=2, count=1),
        op("push", "/t/a/list", values=[1, 1, {"k": 1}]),
        op("move", "/t/a/list", **{"from": 0, "to": 1}),
        op("within", "/t/a/list", index=2, ops=[put("/k", 2)]),
        op("erase", "/t/a/list", index=0),
        op("add", "/t/a/count"),
        op("reset", "/t/a/count"),
        op("add", "/t/a/bounded_counter:stock", amount=5),
        op("add", "/t/a/bounded_counter:stock", amount=-1),
        op("create_node", "/t/a/tree", name="x"),
        op("create_node", "/t/a/tree", name="y"),
        op("move_node", "/t/a/tree", name="y", parent="x"),
        op("remove_node", "/t/a/tree", name="y"),
        op("include", "/t/a/remove_wins_set:tags", value=1),
        op("exclude", "/t/a/remove_wins_set:tags", value=1),
        op("flag", "/t/a/flag", on=True),
        op("flag", "/t/a/flag", on=False),
        op("create", "/t/a/list:empty"),
        put("/t/a/empty", {}),
        op("delete", "/t/a/empty"),
        put("/t/a/large", {f"k{i}": i for i in range(11_000)}),
        put("/t/a/large/k1", "changed"),
    ]
    with Node(folder, "a", CONFIG) as node:
        stream = Client(node, "ann").get("watch", space="s", path="/t/a")
        for change in changes:
            node.ask("apply", space="s", ops=[op("create", "/t"), change])
            assert stream.event()["value"] == node.ask("export", space="s", path="/t/a")["json"]
