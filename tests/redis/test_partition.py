"""With local rules, nodes take all Redis writes on both sides of a partition, and lose none."""

import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

import redis
from real_nodes import wait_until
from redis_servers import LOCAL_RULES, RedisNode
from resp import Connection

PARTITION_SECONDS = 20  # four times peer_timeout_ms


def knows_that_its_peers_support_sorted_sets(node):
    with Connection(node.port) as connection:
        return connection.call("ZADD", f"probe:{node.name}", "0", "a").kind == ":"


def write_until(node, end):
    """Returns the number of rounds. Every write in them was acknowledged."""
    client = redis.Redis("127.0.0.1", node.port, retry=None)
    rounds = 0
    while time.monotonic() < end:
        item = f"{node.name}{rounds}"
        pipeline = client.pipeline(transaction=rounds % 2 == 0)
        pipeline.set(f"own:{item}", item).set("overwritten", item).incr("counter")
        pipeline.hset("hash", item, item).hincrby("hash", "counter").hset("hash", "last", item)
        pipeline.rpush("list", item).sadd("set", item).xadd("stream", {"item": item})
        pipeline.zadd("zset", {item: rounds}).zincrby("zset", 1, "counter")
        pipeline.execute()
        rounds += 1
        time.sleep(0.02)
    return rounds


def contents(client):
    return {
        "own": {key: client.get(key) for key in client.scan_iter("own:*", count=1000)},
        "overwritten": client.get("overwritten"),
        "counter": client.get("counter"),
        "hash": client.hgetall("hash"),
        "list": client.lrange("list", 0, -1),
        "set": set(client.smembers("set")),
        "zset": dict(client.zrange("zset", 0, -1, withscores=True)),
        "stream": client.xrange("stream"),
    }


def test_no_write_is_lost_except_concurrent_overwrites(tmp_path):
    with ExitStack() as stack:
        nodes = a, b, c = [stack.enter_context(RedisNode(tmp_path, n, LOCAL_RULES)) for n in "abc"]
        for one, other in (a, b), (a, c), (b, c):
            one.dial(other)
        clients = [redis.Redis("127.0.0.1", node.port, decode_responses=True) for node in nodes]
        clients[0].set("counter", 100)
        wait_until(lambda: all(client.get("counter") == "100" for client in clients))
        wait_until(lambda: all(map(knows_that_its_peers_support_sorted_sets, nodes)))

        for peer in "bc":
            a.ask("link", peer=peer, up=False)
        end = time.monotonic() + PARTITION_SECONDS
        with ThreadPoolExecutor() as pool:
            rounds = list(pool.map(lambda node: write_until(node, end), nodes))
        assert min(rounds) > 20
        assert clients[0].get("counter") == str(100 + rounds[0])
        assert not clients[1].exists("own:a0")

        for peer in "bc":
            a.ask("link", peer=peer, up=True)
        written = {n.name: [f"{n.name}{i}" for i in range(rounds[k])] for k, n in enumerate(nodes)}
        items = {item for sequence in written.values() for item in sequence}
        last = {sequence[-1] for sequence in written.values()}
        wait_until(lambda: all(client.zcard("zset") > len(items) for client in clients))
        wait_until(lambda: all(c.zscore("zset", "counter") == len(items) for c in clients))

        merged, *others = map(contents, clients)
        assert others == [merged, merged]
        assert merged["own"] == {f"own:{item}": item for item in items}
        assert merged["counter"] == str(100 + len(items))
        assert merged["overwritten"] in last
        assert merged["hash"].pop("last") in last
        assert merged["hash"] == {"counter": str(len(items))} | {item: item for item in items}
        assert merged["set"] == items
        assert merged["zset"] == {"counter": len(items)} | {item: int(item[1:]) for item in items}
        for sequence in merged["list"], [fields["item"] for _, fields in merged["stream"]]:
            assert {name: [i for i in sequence if i[0] == name] for name in written} == written
