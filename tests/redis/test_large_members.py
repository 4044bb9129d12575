"""Members of sorted sets have the size limit of values."""

import time

from real_nodes import wait_until
from redis_calls import call, pipeline
from redis_servers import RedisNode, redis_mesh
from resp import Connection

PREFIX = "m" * 20_000


def everything(client, key="z"):
    return call(client, "ZRANGE", key, "0", "-1", "WITHSCORES")


def test_members_that_differ_only_at_their_ends(tmp_path):
    a, b, c = (PREFIX + end for end in "abc")
    with RedisNode(tmp_path) as node, Connection(node.port) as client:
        assert call(client, "ZADD", "z", "1", c, "1", a, "1", b, "1", PREFIX) == 4
        assert call(client, "ZRANGE", "z", "0", "-1") == [PREFIX, a, b, c]
        assert call(client, "ZRANGEBYLEX", "z", f"({a}", "+") == [b, c]
        assert pipeline(client, ["ZINCRBY", "z", "2", a], ["ZRANK", "z", a]) == ["3", 3]
        assert call(client, "ZREM", "z", PREFIX) == 1
        assert call(client, "ZSCAN", "z", "0") == ["0", [b, "1", c, "1", a, "3"]]
        assert call(client, "COPY", "z", "copy") == 1
        assert pipeline(client, ["EXPIRE", "copy", "1000"], ["RENAME", "copy", "y"]) == [1, "OK"]
        assert call(client, "ZPOPMIN", "y") == [b, "1"]
        assert call(client, "ZINTERSTORE", "both", "2", "z", "y") == 2
        assert everything(client, "both") == [c, "2", a, "6"]
        assert call(client, "ZDIFF", "2", "z", "y") == [b]
        assert call(client, "PEXPIRE", "y", "1") == 1
        wait_until(lambda: call(client, "EXISTS", "y") == 0)


def test_the_largest_member_replicates_and_survives_a_restart(tmp_path):
    member = b"\xff\0" * (8 << 20)
    with redis_mesh(tmp_path, "exclusive.wait_ms = 60000\n", names="ab") as (a, b):
        with Connection(a.port) as client:
            assert pipeline(client, ["ZADD", "z", "1", member], ["WAIT", "1", "0"]) == [1, 1]
        b.stop()
        with Connection(b.start().port) as client:
            assert client.call("ZPOPMIN", "z").value[0].value == member


def test_concurrent_writes_merge(tmp_path):
    shared, removed, left, right = (PREFIX + end for end in "abcd")
    with (
        RedisNode(tmp_path, "a") as a,
        RedisNode(tmp_path, "b") as b,
        Connection(a.port) as one,
        Connection(b.port) as other,
    ):
        a.dial(b)
        pipeline(one, ["ZADD", "z", "1", shared, "1", removed], ["WAIT", "1", "0"])
        a.ask("link", peer="b", up=False)
        pipeline(one, ["ZADD", "z", "5", shared, "2", left], ["ZREM", "z", removed])
        call(other, "ZADD", "z", "5", shared, "2", right)
        a.ask("link", peer="b", up=True)
        merged = [left, "2", right, "2", shared, "5"]
        wait_until(lambda: everything(one) == everything(other) == merged)


def test_a_sorted_set_of_large_members_that_exceeds_the_cache(tmp_path):
    count = 100

    def member(number):
        return f"{number:03}" + "m" * 100_000

    def patiently(client, *request):
        while str(reply := call(client, *request)).startswith("TRYAGAIN"):
            time.sleep(0.05)  # the cache is full until the next checkpoint
        return reply

    with RedisNode(tmp_path, config='memory_max = "80MB"') as node:
        with Connection(node.port) as client:
            for number in reversed(range(count)):
                assert patiently(client, "ZADD", "z", str(number // 2), member(number)) == 1
        node.stop()
        with Connection(node.start().port) as client:
            assert call(client, "ZCARD", "z") == count
            for number in 0, 77, count - 1:
                assert call(client, "ZRANK", "z", member(number)) == number
                assert call(client, "ZRANGE", "z", str(number), str(number)) == [member(number)]
            assert patiently(client, "ZPOPMIN", "z") == [member(0), "0"]
            assert patiently(client, "ZREMRANGEBYSCORE", "z", "0", "44") == 89
            assert patiently(client, "DEL", "z") == 1
        assert node.memory("VmHWM") < 100_000_000
