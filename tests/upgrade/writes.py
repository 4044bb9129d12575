"""Writes of every kind that a release has. `tag` names one set of them."""

from base64 import b64encode

from fleet import DURABLE, of_every_type
from real_nodes import put
from upgrade.contents import plain, redis_of
from upgrade.releases import since

REDIS = '[redis]\nlisten = "127.0.0.1:0"\ndatabases = ["s"]\nrequire_token = false\n'
INDEX = {
    "path": "/notes/*",
    "fields": {"by": "/by"},
    "text": ["/body"],
    "vector": {"path": "/embedding", "dimensions": 2},
}
BODY = "Payments for the Foldbox™ at Café Müller, 東京"
TEN_YEARS = 315_360_000  # seconds


def op(verb, path, **fields):
    return {"op": verb, "path": path, **fields}


def call_redis(node, *commands):
    with redis_of(node) as client:
        return [plain(client.call(*command)) for command in commands]


def write_redis_keys(node, tag):
    call_redis(
        node,
        ["SET", f"{tag}:string", b"\xff", "EX", str(TEN_YEARS)],
        ["SET", b"\xfe" + tag.encode(), "binary key"],
        ["SET", f"{tag}:counter", "40"],
        ["INCRBY", f"{tag}:counter", "2"],
        ["INCRBYFLOAT", f"{tag}:float", "10.5"],
        ["HSET", f"{tag}:hash", "field", "value"],
        ["HINCRBYFLOAT", f"{tag}:hash", "float", "0.25"],
        ["RPUSH", f"{tag}:list", "a", "b"],
        ["SADD", f"{tag}:set", "member"],
        ["ZADD", f"{tag}:zset", "1.5", "member"],
        ["XADD", f"{tag}:stream", "7-1", "field", "value"],
    )


def write_everything(node, tag, release, attachment_bytes=90_000):
    """Returns once the writes are durable. By default, the attachment has two chunks."""
    note = {"by": tag, "body": BODY, "embedding": [3, 4], "grid": [[1], []], "big": 2**70}
    ops = [*of_every_type(tag)]
    if release in since("0.2.0"):
        node.ask("create_index", space="s", index="notes", definition=INDEX)
        write_redis_keys(node, tag)
        content = b64encode((tag.encode() * attachment_bytes)[:attachment_bytes]).decode()
        note["file"] = node.ask("upload", space="s", data=content)["reference"]
        ops.append(op("add_score", "/board", member=tag, amount=2))
    if release in since("0.3.0"):
        ops.append(op("add_float", "/cost", amount=0.125))
    if release in since("0.1.1"):
        ops += [put(f"/notes/{tag}", note), put(f"/{tag}/counter:assigned", 5)]
        ops.append(op("expire", f"/notes/{tag}", in_ms=TEN_YEARS * 1000))
    once = {"client": tag, "number": 1}
    node.ask("apply", space="s", ops=ops, author=tag, once=once, wait=DURABLE, timeout_ms=100_000)
