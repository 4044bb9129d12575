"""Reads a node's data as JSON, in the same way with a release and with this build."""

import hashlib
import json
import re
from base64 import b64decode

from real_nodes import wait_until
from resp import Connection

REDIS_READS = {
    b"string": ["GET"],
    b"hash": ["HGETALL"],
    b"list": ["LRANGE", "0", "-1"],
    b"set": ["SMEMBERS"],
    b"zset": ["ZRANGE", "0", "-1", "WITHSCORES"],
    b"stream": ["XRANGE", "-", "+"],
}


def spaces(node):
    status = node.ask("status")
    assert not status["set_aside_store"], node.log()
    durable = (one for one in status["spaces"] if one["durable"])
    return {one["name"]: one for one in durable if not one["name"].startswith("rejoin.")}


def export(node, path="/", space="s"):
    return node.ask("export", space=space, path=path)["json"]


def states(node):
    """Without the node's own keys, some of which it writes in the background."""

    def state(name):
        root = export(node, space=name)
        return {key: value for key, value in root.items() if not key.startswith("rejoin.")}

    return {name: state(name) for name in spaces(node)}


def hashes(node):
    return {name: space["hash"] for name, space in spaces(node).items()}


def clock(node):
    return spaces(node)["s"]["clock"]


def history(node):
    events = node.ask("history", space="s", limit=1000)["events"]
    return [[one["event"], one["time_ms"], one["author"], len(one["writes"])] for one in events]


def without_authored_counts(events):
    return [event[:3] if event[2] else event for event in events]


def first_history(node):
    """0.1.0 counted the record of an idempotency key, which each authored event has, as writes."""
    return without_authored_counts(history(node))


def past(node):
    """The value at the version that the recording has saved in /version."""
    return node.ask("at", space="s", path="/past", version=export(node, "/version"))["json"]


def expiries(node):
    paths = [{"path": f"/notes/{tag}", "as": "expiry"} for tag in sorted(export(node, "/notes"))]
    return node.ask("read", space="s", paths=paths)["results"]


def attachments(node):
    def digest(reference):
        file = node.ask("download", space="s", reference=reference, timeout_ms=60_000)
        return hashlib.sha256(b64decode(file["data"])).hexdigest()

    references = re.findall(r'"(rejoin-attachment:[^"]+)"', json.dumps(export(node)))
    return {reference: digest(reference) for reference in references}


def search(node, **query):
    hits = node.ask("search", space="s", index="notes", timeout_ms=60_000, **query)["hits"]
    return sorted(hit["value"]["by"] for hit in hits)


def searches(node):
    return {
        "text": search(node, text="payment cafe", match="all"),
        "vector": search(node, vector=[1, 1]),
        "filter": search(node, filter={"by": "checkpointed"}),
    }


def redis_of(node):
    client = Connection(int(node.ask("status")["redis"].rpartition(":")[2]))
    wait_until(lambda: client.call("EXISTS", "key").kind != "-", "the end of LOADING")
    return client


def plain(reply):
    assert reply.kind != "-", reply
    if isinstance(reply.value, tuple):
        return [plain(element) for element in reply.value]
    return reply.value and reply.value.decode("latin-1")


def redis(node):
    """The type, value and deadline of each key."""
    with redis_of(node) as client:

        def entry(key):
            kind = client.call("TYPE", key)
            command, *arguments = REDIS_READS[kind.value]
            value = client.call(command, key, *arguments)
            return [plain(kind), plain(value), plain(client.call("PEXPIRETIME", key))]

        return {plain(key): entry(key.value) for key in client.call("KEYS", "*").value}


def held(node):
    return [[one["space"], one["id"], one["reason"]] for one in node.ask("held")["held"]]


READERS = {
    reader.__name__: reader
    for reader in [
        states,
        hashes,
        clock,
        history,
        first_history,
        past,
        expiries,
        attachments,
        searches,
        redis,
        held,
    ]
}


def read(node, names):
    return {name: READERS[name](node) for name in names}


def wait_for_sync(nodes):
    """Waits until the nodes that share a space have the same writes and state in it."""

    def are_equal():
        replicas = [spaces(node) for node in nodes]
        versions = {
            (name, json.dumps(space[field], sort_keys=True), space["hash"])
            for of_node in replicas
            for name, space in of_node.items()
            for field in ("clock", "durable_clock")
        }
        return len(versions) == len(set().union(*replicas))

    wait_until(are_equal, "equal replicas")


def check(node, expected):
    for name, value in expected.items():
        assert READERS[name](node) == value, f"{name} on {node.name}"
