"""Sends the same random commands to Redis and to a node, and compares the replies with their types.

REJOIN_REDIS_SEEDS=FIRST..LAST runs other seeds.
"""

import os
from contextlib import ExitStack

import pytest
from redis_commands import FORMS, Generator
from redis_servers import RedisNode, redis_server
from resp import Connection, Reply

FIRST, LAST = map(int, os.environ.get("REJOIN_REDIS_SEEDS", "1..2").split(".."))
STEPS = 600
MIXES = {family: [family, "keys", "expiry"] for family in FORMS if family not in ("keys", "expiry")}
MIXES["all"] = list(FORMS)

UNORDERED = {b"KEYS", b"HKEYS", b"HVALS", b"SMEMBERS", b"SINTER", b"SUNION", b"SDIFF", b"SSCAN"}
UNORDERED |= {b"SCAN"}
UNORDERED_PAIRS = {b"HGETALL", b"HSCAN", b"ZSCAN"}
# The two servers read their clocks at different moments. These are the tolerances.
TIMES = {b"TTL": 60, b"EXPIRETIME": 60, b"PTTL": 60_000, b"PEXPIRETIME": 60_000}
CURSOR_POSITIONS = {b"SCAN": 1, b"HSCAN": 2, b"SSCAN": 2, b"ZSCAN": 2}
# The commands that return random members, each with the command that returns all members.
SAMPLES = {
    b"SPOP": ["SMEMBERS"],
    b"SRANDMEMBER": ["SMEMBERS"],
    b"HRANDFIELD": ["HKEYS"],
    b"ZRANDMEMBER": ["ZRANGE", "0", "-1"],
}
READ_ALL = {
    b"string": [b"GET"],
    b"hash": [b"HGETALL"],
    b"list": [b"LRANGE", b"0", b"-1"],
    b"set": [b"SMEMBERS"],
    b"zset": [b"ZRANGE", b"0", b"-1", b"WITHSCORES"],
    b"stream": [b"XRANGE", b"-", b"+"],
}


def equivalent(name, expected, actual):
    if expected == actual:
        return True
    if expected.kind != actual.kind or expected.kind == "-" or None in (expected[1], actual[1]):
        return False
    if name in TIMES and expected.kind == ":":
        times = int(expected.value), int(actual.value)
        return min(times) > 0 and max(times) - min(times) <= TIMES[name]
    if name in UNORDERED:
        return sorted(expected.value) == sorted(actual.value)
    if name in UNORDERED_PAIRS:
        pairs = [sorted(zip(r.value[::2], r.value[1::2], strict=True)) for r in (expected, actual)]
        return pairs[0] == pairs[1]
    return False


def scan(connection, words):
    """Follows the cursor to its end. A scan may return an element twice, so repeats are dropped."""
    words, found = list(words), {}
    width = 2 if words[0] in UNORDERED_PAIRS else 1
    while (reply := connection.call(*words)).kind == "*":
        cursor, page = reply.value
        found |= {page.value[i : i + width]: None for i in range(0, len(page.value), width)}
        if cursor.value == b"0":
            return Reply(page.kind, tuple(part for element in found for part in element))
        words[CURSOR_POSITIONS[words[0]]] = cursor.value
    return reply


class Comparison:
    """Two connections to each server: the second one interferes with WATCH, and subscribes."""

    def __init__(self, stack, ports, protocol, generator):
        self.main, self.other = (
            [stack.enter_context(Connection(port, protocol)) for port in ports] for _ in range(2)
        )
        self.generator = generator
        self.random = generator.random
        self.history = []
        self.both([b"FLUSHALL"])

    def check(self, holds, words, expected, actual):
        related = [old for old in self.history if set(old[1:]) & set(words[1:3]) or len(old) == 1]
        assert holds, "\n".join(
            [*map(str, related[-30:]), f"{words}", f"Redis:  {expected}", f"Rejoin: {actual}"]
        )

    def both(self, words, connections=None):
        expected, actual = (each.call(*words) for each in connections or self.main)
        self.check(equivalent(words[0], expected, actual), words, expected, actual)
        self.history.append(words)
        return expected

    def command(self):
        words = self.generator.command()
        if words[0] in SAMPLES and len(words) > 1:
            self.sample(words)
        elif words[0] in CURSOR_POSITIONS:
            if words[CURSOR_POSITIONS[words[0]] :][:1] == [b"0"]:  # other cursors are opaque
                expected, actual = (scan(each, words) for each in self.main)
                self.check(equivalent(words[0], expected, actual), words, expected, actual)
        else:
            self.both(words)

    def sample(self, words):
        redis = self.main[0]
        name, *rest = SAMPLES[words[0]]
        members = redis.call(name, words[1], *rest).value
        expected, actual = (each.call(*words) for each in self.main)
        if expected.kind == "-" or expected.value in (None, ()):
            return self.check(expected == actual, words, expected, actual)
        self.check(
            expected.kind == actual.kind and actual.value is not None, words, expected, actual
        )
        theirs, ours = ((r,) if r.kind == "$" else r.value for r in (expected, actual))
        may_repeat = words[-1].startswith(b"-")
        valid = set(ours) <= set(members) and (may_repeat or len(set(ours)) == len(ours))
        self.check(valid and len(ours) == len(theirs), words, expected, actual)
        if words[0] == b"SPOP":  # make Redis remove the same members, and keep the key's TTL
            redis.call("SADD", words[1], *(member.value for member in theirs))
            redis.call("SREM", words[1], *(member.value for member in ours))
            self.history.append(words)

    def deterministic_command(self):
        while (words := self.generator.command())[0] in SAMPLES.keys() | CURSOR_POSITIONS.keys():
            pass
        return words

    def transaction(self):
        if self.random.random() < 0.5:
            # Both servers abort if the key has changed. Redis also aborts after some writes that
            # change nothing, so the other connection makes a certain change or none.
            key = self.generator.key()
            self.both([b"WATCH", key])
            self.both([self.random.choice([b"DEL", b"EXISTS"]), key], self.other)
        self.both([b"MULTI"])
        commands = [self.deterministic_command() for _ in range(self.random.randint(0, 5))]
        queued = [words for words in commands if self.both(words) == Reply("+", b"QUEUED")]
        if self.random.random() < 0.1:
            self.both([b"DISCARD"])
            return
        expected, actual = (each.call("EXEC") for each in self.main)
        if expected.kind == actual.kind == "*" and expected.value and actual.value:
            for words, *replies in zip(queued, expected.value, actual.value, strict=True):
                self.check(equivalent(words[0], *replies), words, *replies)
        else:
            self.check(expected == actual, [b"EXEC"], expected, actual)
        self.history.append([b"EXEC"])

    def publish(self):
        kind, name = self.random.choice([(b"", b"news"), (b"P", b"n*"), (b"P", b"x?")])
        self.both([kind + b"SUBSCRIBE", name], self.other)
        self.both([b"PUBSUB", b"NUMSUB", b"news"])
        words = [b"PUBLISH", b"news", self.generator.key()]
        if self.both(words).value == b"1":
            expected, actual = (each.receive() for each in self.other)
            self.check(expected == actual, words, expected, actual)
        self.both([b"PING"], self.other)
        self.both([kind + b"UNSUBSCRIBE"], self.other)

    def whole_state(self):
        for key in self.both([b"KEYS", b"*"]).value:
            name, *rest = READ_ALL[self.both([b"TYPE", key.value]).value]
            self.both([name, key.value, *rest])
            self.both([b"PEXPIRETIME", key.value])

    def run(self, steps):
        actions = [self.command, self.transaction, self.publish, self.whole_state]
        for action in self.random.choices(actions, [92, 5, 1, 2], k=steps):
            action()
        self.whole_state()


@pytest.fixture(scope="module")
def redis_port(tmp_path_factory):
    # Redis checks the timeouts of blocked clients `hz` times a second.
    with redis_server(tmp_path_factory.mktemp("redis"), "--hz", "500") as port:
        yield port


@pytest.fixture(scope="module")
def node_port(tmp_path_factory):
    with RedisNode(tmp_path_factory.mktemp("node")) as node:
        yield node.port


@pytest.mark.parametrize("seed", range(FIRST, LAST + 1))
@pytest.mark.parametrize("mix", MIXES)
def test_replies_are_those_of_redis(redis_port, node_port, mix, seed):
    """Odd seeds use RESP3."""
    with ExitStack() as stack:
        generator = Generator(seed, MIXES[mix])
        Comparison(stack, [redis_port, node_port], 2 + seed % 2, generator).run(STEPS)


def test_a_server_that_lacks_one_command_is_detected(redis_port, tmp_path):
    with ExitStack() as stack:
        port = stack.enter_context(redis_server(tmp_path, "--rename-command", "HLEN", ""))
        with pytest.raises(AssertionError, match="HLEN"):
            Comparison(stack, [redis_port, port], 2, Generator(1, MIXES["hash"])).run(STEPS)
