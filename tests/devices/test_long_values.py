"""Lists, logs, queues, sets and streams that are larger than a node's memory."""

import random
import subprocess

import pytest
from fleet import DURABLE
from real_nodes import PROGRAM, put, wait_until
from resp import Connection

BOUND = 64_000_000
SMALL = 'exchange_interval_ms = 100\nmemory_max = "64MB"\n'
REDIS = '[redis]\nlisten = "127.0.0.1:0"\ndatabases = ["s"]\nrequire_token = false\n'


def entry(number):
    return random.Random(number).randbytes(5000).hex()


def write(node, *ops):
    def is_accepted():
        answer = node.try_write(*ops, wait=DURABLE)
        assert answer["ok"] or answer["error"]["code"] == "busy", answer
        return answer["ok"]

    wait_until(is_accepted, "room")


def append(node, numbers):
    for at in range(0, len(numbers), 20):
        values = [entry(number) for number in numbers[at : at + 20]]
        write(node, {"op": "push", "path": "/log:audit", "values": values})


def read(node, **query):
    paths = [{"path": "/log:audit", **query}]
    return node.ask("read", space="s", paths=paths)["results"][0]["value"]


def test_a_long_log_is_merged_read_and_removed(fleet):
    a, b = fleet.add("a", SMALL), fleet.add("b", SMALL)
    append(a, range(3000))
    fleet.agree()
    b.kill()
    append(a, range(3000, 6000))
    a.kill()
    b.start()
    append(b, range(6000, 8000))
    a.start()
    fleet.agree()
    ends = [read(node, **{"from": -2}) for node in (a, b)]
    assert ends[0] == ends[1] and ends[0][-1] in (entry(5999), entry(7999))
    assert read(b, **{"from": 1500, "to": 1502}) == [entry(1500), entry(1501)]

    remove = [PROGRAM, "remove", "--in-steps", "--config", a.config_file, "/log:audit"]
    subprocess.run(remove, check=True)
    write(a, put("/left", 1))
    fleet.agree()
    for node in (a, b):
        assert node.get() == {"left": 1} and node.memory("VmHWM") < BOUND


@pytest.fixture
def redis(fleet):
    node = fleet.add("node", SMALL, space=REDIS)

    def plain(reply):
        if reply.kind == ":":
            return int(reply.value)
        return (
            [plain(part) for part in reply.value] if isinstance(reply.value, tuple) else reply.value
        )

    def call(*words):
        replies = []

        def is_answered():
            replies.append(connection.call(*map(str, words)))
            return not (replies[-1].kind == "-" and b"TRYAGAIN" in replies[-1].value)

        wait_until(is_answered, "room")
        assert replies[-1].kind != "-", replies[-1]
        return plain(replies[-1])

    with Connection(int(node.ask("status")["redis"].rpartition(":")[2])) as connection:
        yield call
    assert node.memory("VmHWM") < BOUND


def test_a_long_stream_is_read_from_both_ends_and_trimmed(redis):
    ids = [f"{1 + n // 100 * 10**6}-{n % 100}" for n in range(3000)]
    for number, name in enumerate(ids):
        redis("XADD", "x", name, "text", entry(number))

    def found(*words):
        return [name.decode() for name, _ in redis(*words)]

    assert redis("XLEN", "x") == 3000
    assert found("XREVRANGE", "x", "+", "-", "COUNT", 150) == ids[:-151:-1]
    assert found("XREVRANGE", "x", ids[205], ids[195]) == ids[205:194:-1]
    assert found("XRANGE", "x", "(" + ids[99], "+", "COUNT", 2) == ids[100:102]
    assert redis("XTRIM", "x", "MINID", ids[2500]) == 2500
    redis("XADD", "x", "MAXLEN", 10, "*", "text", "last")
    assert found("XRANGE", "x", "-", "+")[:-1] == ids[-9:]
    assert redis("DEL", "x") == 1 and redis("EXISTS", "x") == 0


def test_large_keys_are_counted_trimmed_and_deleted(redis):
    for first in range(0, 2400, 20):
        values = [entry(number) for number in range(first, first + 20)]
        redis("RPUSH", "list", *values)
        redis("HSET", "hash", *(word for n, v in enumerate(values) for word in (first + n, v)))
        redis("SADD", "set", *(v[at : at + 2500] for v in values for at in range(0, 10_000, 2500)))
    assert [redis("LLEN", "list"), redis("HLEN", "hash"), redis("SCARD", "set")] == [
        2400,
        2400,
        9600,
    ]
    assert redis("SISMEMBER", "set", entry(7)[:2500]) == 1
    redis("LTRIM", "list", 1000, 1001)
    assert redis("LRANGE", "list", 0, -1) == [entry(1000).encode(), entry(1001).encode()]
    redis("EXPIRE", "hash", 3600)
    assert redis("DEL", "hash", "absent", "list") == 2
    redis("HSET", "hash", "field", "new")
    assert redis("TTL", "hash") == -1 and redis("HLEN", "hash") == 1
    redis("FLUSHDB")
    assert redis("DBSIZE") == 0


def test_a_large_sorted_set_is_ranked_and_trimmed(redis):
    size = 80_000
    for first in range(0, size, 500):
        redis("ZADD", "z", *(w for n in range(first, first + 500) for w in (n * 7 % size, f"m{n}")))
    assert [redis("ZCARD", "z"), redis("ZRANK", "z", "m5000")] == [size, 35_000]
    assert redis("ZRANGE", "z", 14, "+inf", "BYSCORE", "LIMIT", 0, 1) == [b"m2"]
    assert redis("ZREMRANGEBYSCORE", "z", "-inf", "(70000") == 70_000
    assert redis("ZREMRANGEBYRANK", "z", 1, -2) == 9998
    assert redis("ZPOPMIN", "z") == [b"m10000", b"70000"]
