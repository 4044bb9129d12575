"""INCRBYFLOAT and HINCRBYFLOAT: Redis's replies on one node, and exact sums on several."""

import random
from concurrent.futures import ThreadPoolExecutor

import pytest
from real_nodes import wait_until
from redis_calls import call, pipeline
from redis_servers import LOCAL_RULES, RedisNode, redis_server
from resp import Connection

AMOUNTS = "0.1 0.2 -0.3 5000.1 1e-7 1.5e-20 0.000123456789 3 -3 1e17 -1e17 9.9e17 1e300 -1e300"
VALUES = "0 0.0 1.50 -0 7 007 1e3 .5 5. text 9007199254740993 1000000000000000000"


@pytest.fixture
def node(tmp_path):
    with RedisNode(tmp_path) as started:
        yield started


def random_request(dice):
    key, other = dice.sample("ab", 2)
    amount, value = dice.choice(AMOUNTS.split()), dice.choice(VALUES.split())
    common = [["INCRBYFLOAT", key, amount], ["HINCRBYFLOAT", "h", key, amount]]
    rare = [
        *(["SET", key, value], ["HSET", "h", key, value], ["INCR", key], ["APPEND", key, "0"]),
        *(["HINCRBY", "h", key, "2"], ["DEL", key], ["HDEL", "h", key], ["RENAME", key, other]),
        *(["COPY", key, other, "REPLACE"], ["MGET", "a", "b"], ["HMGET", "h", "a", "b"]),
        *(["HLEN", "h"], ["DBSIZE"], ["TYPE", key], ["EXPIREAT", key, "4000000000"]),
        *(["EXPIRETIME", key], ["STRLEN", key], ["HGET", key, "rejoin.units"]),
    ]
    return dice.choice(common if dice.random() < 0.4 else rare)


def test_one_node_replies_as_redis_does(node, tmp_path):
    dice = random.Random(1)
    requests = [random_request(dice) for _ in range(20_000)]
    with redis_server(tmp_path / "redis") as port, Connection(port) as redis:
        expected = pipeline(redis, *requests)
    with Connection(node.port) as client:
        replies = pipeline(client, *requests)
    for number, request in enumerate(requests):
        assert replies[number] == expected[number], (number, request)


@pytest.mark.parametrize("rules", ["", LOCAL_RULES], ids=["exclusive", "local"])
def test_concurrent_costs_add_up_exactly(tmp_path, rules):
    def spend(node):
        with Connection(node.port) as client:
            for _ in range(200):
                pipeline(client, ["INCRBYFLOAT", "k", "0.25"], ["HINCRBYFLOAT", "h", "f", "0.5"])

    with RedisNode(tmp_path, "a", rules) as a, RedisNode(tmp_path, "b", rules) as b:
        a.dial(b)
        with Connection(a.port) as on_a, Connection(b.port) as on_b:
            wait_until(lambda: call(on_a, "INCRBYFLOAT", "k", "0") and is_counter(on_a, "k"))
            wait_until(lambda: call(on_b, "INCRBYFLOAT", "b", "0") and is_counter(on_b, "b"))
            with ThreadPoolExecutor() as pool:
                list(pool.map(spend, (a, b)))
            for client in on_a, on_b:
                assert pipeline(client, ["INCR", "sync"], ["WAIT", "1", "0"])[-1] == 1
            for client in on_a, on_b:
                assert pipeline(client, ["GET", "k"], ["HGETALL", "h"]) == ["100", ["f", "200"]]


def is_counter(client, key):
    return call(client, "OBJECT", "ENCODING", key) == "float_counter"


def test_other_interfaces_read_and_add_to_the_same_number(node):
    with Connection(node.port) as client:
        pipeline(client, ["INCRBYFLOAT", "k", "0.1"], ["HINCRBYFLOAT", "h", "f", "2.5"])
        node.ask(
            "apply", space="redis", ops=[{"op": "add_float", "path": "/redis/k", "amount": 0.2}]
        )
        assert call(client, "GET", "k") == "0.3"
    [result] = node.ask("read", space="redis", paths=["/redis"])["results"]
    assert result["value"] == {"k": 0.3, "h": {"f": 2.5}}


@pytest.mark.parametrize("path", ["/redis/k", "/redis/map:k", "/redis/list:k"])
def test_an_erasure_leaves_neither_the_counter_nor_its_total(tmp_path, path):
    history = '[[spaces]]\nname = "redis"\nhistory = "full"\n'
    with RedisNode(tmp_path, config=history) as node, Connection(node.port) as client:
        pipeline(client, ["INCRBYFLOAT", "k", "0.5"], ["EXPIRE", "k", "600"])
        node.ask("erase", space="redis", path=path)
        assert len(node.ask("erasures", space="redis")["erasures"]) == 1
        assert call(client, "EXISTS", "k") == 0
        assert pipeline(client, ["INCRBYFLOAT", "k", "2"], ["TTL", "k"]) == ["2", -1]


def test_counters_and_their_ttls_may_exceed_memory(tmp_path):
    keys = [f"team:{number}" for number in range(30_000)]
    with RedisNode(tmp_path, config='memory_max = "64MB"') as node, Connection(node.port) as client:

        def for_each_key(name, *words, step=1):
            requests = [[name, key, *words] for key in keys[::step]]
            parts = (requests[at : at + 500] for at in range(0, len(requests), 500))
            return {reply for part in parts for reply in pipeline(client, *part)}

        assert for_each_key("INCRBYFLOAT", "0.1") == {"0.1"}
        assert for_each_key("EXPIRE", "3600") == {1}
        assert for_each_key("INCRBYFLOAT", "0.2", step=10) == {"0.3"}
        assert for_each_key("DEL", step=10) == {1}
        assert for_each_key("INCRBYFLOAT", "0.5", step=10) == {"0.5"}
        assert for_each_key("TTL", step=10) == {-1}
        assert call(client, "TTL", keys[1]) > 0
