"""The writes of Redis clients, and the buckets that contain them.

Each increment adds another power of two, so the bits of a counter show which increments it has.
"""

import hashlib
import itertools
from collections import defaultdict
from contextlib import contextmanager
from fractions import Fraction

from http_client import token_of
from real_nodes import PATIENCE
from redis_calls import call, pipeline, plain
from resp import Connection
from soak.accidents.ledger import labels_in
from soak.ledger import COUNTER, Write
from soak.together.buckets import QUERY_MS, Bucket, flatten
from soak.together.fleet import REDIS_PORT
from soak.together.outcomes import Attempt, Refused
from soak.together.tree_writes import LEASE_MS, note_text, session_deadline

KINDS = ["set", "hset", "rpush", "incrby", "hincrby", "set-pxat", "set-px", "set-xx", "remove"]
KINDS += ["incrbyfloat", "hincrbyfloat", "eval", "evalsha"]
UNITS = {"incrby": 1, "hincrby": 1, "incrbyfloat": 0.25, "hincrbyfloat": 0.25}
BITS = 24
WRITE_SECONDS = 2
SCRIPT = "redis.call('SET', KEYS[1], ARGV[1]); return redis.call('INCR', KEYS[2])"
SCRIPT_HASH = hashlib.sha1(SCRIPT.encode()).hexdigest()


def increments_in(kind, counters):
    """The numbers of the increments whose sums are `counters`. A wrong sum has a stray one."""
    for slot, text in counters.items():
        total = Fraction(text) / Fraction(UNITS[kind])
        if total.denominator != 1 or not 0 <= total < 1 << BITS:
            yield f"sum {text}"
        else:
            yield from (str(int(slot) * BITS + bit) for bit in range(BITS) if int(total) >> bit & 1)


class RedisBucket(Bucket):
    """The keys NAME:KIND and NAME:KIND:LABEL. `databases` lists the spaces of each node."""

    editable = ("set", "hset", "rpush")

    def __init__(self, space, name, databases):
        super().__init__(space, name)
        self.increments = {kind: itertools.count() for kind in UNITS}
        self._databases = databases

    @contextmanager
    def connect(self, node, timeout=PATIENCE):
        with Connection(REDIS_PORT, timeout=timeout, host=node.address) as connection:
            database = str(self._databases[node].index(self.space))
            replies = pipeline(connection, ["AUTH", token_of("soak")], ["SELECT", database])
            assert replies == ["OK", "OK"], (node.name, replies)
            yield connection

    def values(self, node):
        groups = defaultdict(dict)
        with self.connect(node) as connection:

            def read(*words):
                reply = connection.call(*words)
                assert reply.kind != "-", (node.name, words, reply)
                return plain(reply)

            for key in read("KEYS", f"{self.name}:*"):
                _, kind, *name = key.split(":")
                if kind == "rpush":
                    groups[kind] = read("LRANGE", key, "0", "-1")
                elif kind.startswith("h"):
                    fields = read("HGETALL", key)
                    groups[kind] = dict(zip(fields[::2], fields[1::2], strict=True))
                elif kind == COUNTER:
                    groups[kind] = read("GET", key)
                elif (value := read("GET", key)) is not None:
                    groups[kind][name[0]] = value
        for kind in groups.keys() & UNITS:
            groups[kind] = list(increments_in(kind, groups[kind]))
        return flatten(groups)

    def is_traceable(self, entry):
        """Events of Redis commands have no note, so only a labelled string identifies one."""
        return entry.kind in ("set", "set-xx", "eval", "evalsha")

    def recorded(self, node, entries, timeout_ms=QUERY_MS):
        labels = set()
        for entry in filter(self.is_traceable, entries):
            path = f"/redis/register:{self.name}%3A{entry.write.key.replace('/', '%3A')}"
            answer = node.answer("history", space=self.space, path=path, timeout_ms=timeout_ms)
            writes = (write for event in answer.get("events", []) for write in event["writes"])
            labels.update(labels_in([write.get("value") for write in writes]))
        return labels


def command(bucket, kind, label, random):
    """Returns a command, and its effect on the ledger."""
    key, value, deadline = f"{kind}/{label}", note_text(label, random), None
    if kind in ("set-xx", "remove"):
        key = bucket.take_target(random, "set/" if kind == "set-xx" else "")
    group, name = key.split("/")
    collection = f"{bucket.name}:{group}"
    string = f"{collection}:{name}"
    if kind == "remove":
        removals = {
            "set": ["DEL", string],
            "hset": ["HDEL", collection, name],
            "rpush": ["LREM", collection, "0", name],
        }
        words, value = removals[group], None
    elif kind in UNITS:
        number = next(bucket.increments[kind])
        key, value, slot = f"{kind}/{number}", "1", str(number // BITS)
        target = [collection, slot] if kind.startswith("h") else [f"{collection}:{slot}"]
        words = [kind, *target, str(UNITS[kind] * 2 ** (number % BITS))]
    elif kind == "hset":
        words = ["HSET", collection, name, value]
    elif kind == "rpush":
        words, value = ["RPUSH", collection, name], "1"
    elif kind.startswith("eval"):
        script = SCRIPT if kind == "eval" else SCRIPT_HASH
        words = [kind, script, "2", string, f"{bucket.name}:{COUNTER}", value]
    else:
        deadline = session_deadline(random) if kind == "set-pxat" else None
        options = {
            "set-xx": ["XX"],
            "set-px": ["PX", str(LEASE_MS)],
            "set-pxat": ["PXAT", str(deadline)],
        }
        words = ["SET", string, value, *options.get(kind, [])]
    return words, Write(key, value, deadline, increment=int(kind.startswith("eval")))


def write(node, bucket, kind, label, random):
    words, attempted = command(bucket, kind, label, random)
    is_sent = False
    try:
        with bucket.connect(node, WRITE_SECONDS) as connection:
            is_sent = True
            reply = connection.call(*words)
            if reply.kind == "-" and reply.value.startswith(b"NOSCRIPT"):
                call(connection, "SCRIPT", "LOAD", SCRIPT)
                reply = connection.call(*words)
    except OSError:
        if not is_sent:
            raise Refused("unreachable") from None
        return Attempt(attempted, is_acknowledged=False)
    if reply.kind == "-":
        raise Refused(*plain(reply).split(" ", 1))
    if plain(reply) is None or (attempted.value is None and plain(reply) == 0):
        raise Refused("conflict")  # a restored node lacks the target
    return Attempt(attempted, is_acknowledged=True)
