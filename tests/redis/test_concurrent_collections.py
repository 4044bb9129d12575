"""What concurrent commands on collections yield, as the table in docs/how-to/redis.md states it."""

from contextlib import ExitStack

from real_nodes import wait_until
from redis_servers import LOCAL_RULES, RedisNode
from resp import Connection

# Before the partition; on A; on B; a read; its result on both. Each key is named for its case.
CASES = [
    ("RPUSH pop a b", "LPOP pop", "LPOP pop", "LRANGE pop 0 -1", "b"),
    ("RPUSH lset a", "LSET lset 0 x", "LSET lset 0 x", "LRANGE lset 0 -1", "x"),
    ("RPUSH trim a", "LTRIM trim 1 0", "RPUSH trim x", "LRANGE trim 0 -1", "x"),
    ("RPUSH turn a b c", "RPOPLPUSH turn turn", "RPOPLPUSH turn turn", "LRANGE turn 0 -1", "c a b"),
    ("SADD add x y", "SADD add x", "DEL add", "SMEMBERS add", "x"),
    ("ZADD same 5 x", "ZADD same 5 x", "ZREM same x", "ZSCORE same x", "5"),
    ("ZADD sum 10 x", "ZINCRBY sum 2 x", "ZINCRBY sum 0.5 x", "ZSCORE sum x", "12.5"),
    ("ZADD both 10 x", "ZINCRBY both 2 x", "ZADD both 20 x", "ZSCORE both x", "22"),
    ("ZADD reset 10 x", "ZINCRBY reset 2 x", "DEL reset", "ZSCORE reset x", "2"),
    ("ZADD zpop 1 x 2 y", "ZPOPMIN zpop", "ZPOPMIN zpop", "ZRANGE zpop 0 -1", "y"),
    ("XADD id 1 f v", "XADD id 2 f v", "XADD id 2 f v", "XRANGE id 2 +", "2-0 f v 2-0 f v"),
    ("XADD late 1 f v", "XADD late 3 f a", "XADD late 2 f b", "XRANGE late 2 +", "2-0 f b 3-0 f a"),
    ("XADD del 1 f v", "XADD del 2 f a", "DEL del", "XRANGE del - +", "2-0 f a"),
]


def text_of(reply):
    assert reply.kind != "-", reply
    if isinstance(reply.value, tuple):
        return " ".join(map(text_of, reply.value))
    return (reply.value or b"").decode()


def run(connection, commands):
    return [text_of(connection.call(*command.split())) for command in commands]


def test_each_case_converges_to_its_documented_result(tmp_path):
    before, on_a, on_b, reads, results = zip(*CASES, strict=True)
    with ExitStack() as stack:
        nodes = [stack.enter_context(RedisNode(tmp_path, name, LOCAL_RULES)) for name in "ab"]
        nodes[0].dial(nodes[1])
        a, b = (stack.enter_context(Connection(node.port)) for node in nodes)

        def sync():
            for connection in a, b:
                connection.call("INCR", "syncs")
            wait_until(lambda: int(run(a, ["GET syncs"])[0]) % 2 == 0)
            wait_until(lambda: run(a, ["GET syncs"]) == run(b, ["GET syncs"]))

        sync()
        run(a, before)
        sync()
        nodes[0].ask("link", peer="b", up=False)
        run(a, on_a)
        run(b, on_b)
        nodes[0].ask("link", peer="b", up=True)
        sync()
        assert run(a, reads) == run(b, reads) == list(results)
