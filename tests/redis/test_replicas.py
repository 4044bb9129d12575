"""The Redis listeners of two nodes: concurrent commands, receipts, pub/sub and blocking."""

import itertools
import time

import pytest
from real_nodes import wait_until
from redis_calls import call, pipeline, plain, scan
from redis_servers import RedisNode
from resp import Connection


@pytest.fixture(scope="module")
def nodes(tmp_path_factory):
    folder = tmp_path_factory.mktemp("replicas")
    rules = 'exclusive.local = ["local"]'
    redis = 'require_token = false\ndatabases = ["redis", "local"]'
    with RedisNode(folder, "a", rules, redis) as a, RedisNode(folder, "b", rules, redis) as b:
        a.dial(b)
        yield a, b


@pytest.fixture
def clients(nodes):
    with Connection(nodes[0].port) as a, Connection(nodes[1].port) as b:
        call(a, "FLUSHDB")
        synchronize(a, b)
        yield a, b


def synchronize(*clients):
    for client in clients:
        assert pipeline(client, ["SET", "sync", ""], ["DEL", "sync"], ["WAIT", "1", "0"])[-1] == 1


def run(client, requests):
    return [call(client, *request.split()) for request in requests.split(",") if request]


# From the table in docs/how-to/redis.md: before, on A, later on B, and a read with its reply.
CONCURRENT = [
    ("", "SET k a", "SET k b", "GET k", "b"),
    ("", "SET k a NX", "SET k b NX", "GET k", "b"),
    ("SET k x", "APPEND k a", "APPEND k b", "GET k", "xb"),
    ("SET k 10", "INCR k,INCR k", "INCRBY k 5", "GET k", "17"),
    ("INCRBY k 10", "SET k 100", "INCR k", "GET k", "101"),
    ("INCRBY k 10", "SET k text", "INCR k", "GET k", "text"),
    ("SET k 10", "SET k 100", "INCR k", "GET k", "101"),
    ("", "SET k 100 NX,DECRBY k 25", "SET k 100 NX", "GET k", "75"),
    ("INCRBY k 10", "INCR k", "DEL k", "GET k", "1"),
    ("SET k x", "SET k a", "DEL k", "GET k", "a"),
    ("HSET k n 1", "HSET k f a,HINCRBY k n 1", "HSET k f b,HINCRBY k n 1", "HVALS k", ["b", "3"]),
    ("HSET k old x", "HSET k new a", "DEL k", "HKEYS k", ["new"]),
    ("SET k x", "EXPIREAT k 5000000000", "EXPIREAT k 4000000000", "EXPIRETIME k", 5000000000),
    ("SET k x EX 100", "PERSIST k", "EXPIRE k 500", "TTL k", -1),
    ("SET k x", "EXPIREAT k 4000000000", "SET k b", "EXPIRETIME k", 4000000000),
    ("INCR k,EXPIREAT k 4000000000", "INCR k", "DEL k", "EXPIRETIME k", 4000000000),
    ("HSET k f a,EXPIREAT k 4000000000", "HDEL k f", "HSET k g b", "EXPIRETIME k", 4000000000),
    ("RPUSH k a,EXPIREAT k 4000000000", "LPOP k", "RPUSH k b", "EXPIRETIME k", 4000000000),
    ("SET k x EX 100", "DEL k,SET k a", "DEL k", "TTL k", -1),
    ("", "INCRBYFLOAT k 0.1", "INCRBYFLOAT k 0.2", "GET k", "0.3"),
    ("SET k 10", "INCRBYFLOAT k 0.5", "INCRBYFLOAT k 0.25", "GET k", "10.75"),
    ("SET k 10", "INCRBYFLOAT k 0.5", "INCR k", "GET k", "11.5"),
    ("INCRBY k 10", "INCR k", "INCRBYFLOAT k 0.5", "GET k", "11.5"),
    ("INCRBYFLOAT k 9.5", "INCRBYFLOAT k 0.25", "SET k 0.0", "GET k", "0.25"),
    ("INCRBYFLOAT k 9.5", "INCRBYFLOAT k 0.25", "SET k text", "GET k", "text"),
    ("INCRBYFLOAT k 9.5", "INCRBYFLOAT k 0.25", "DEL k", "GET k", "0.25"),
    ("HSET k n 1", "HINCRBYFLOAT k n 0.5", "HINCRBYFLOAT k n 0.25", "HGETALL k", ["n", "1.75"]),
    ("", "SET k a", "HSET k f b", "TYPE k", "hash"),
    ("", "SET k a", "HSET k f b", "DEL k,EXISTS k", 0),
    ("SET k x", "EXPIRE k 100", "DEL k", "HSET k f v,TTL k", -1),
]


def test_concurrent_commands_yield_what_the_table_specifies(nodes, clients):
    a, b = clients
    assert [call(client, "SELECT", "1") for client in clients] == ["OK", "OK"]  # has local rules
    rows = [
        [f"{text} ".replace(" k ", f" k{i} ").replace(" k,", f" k{i},") for text in row[:4]]
        for i, row in enumerate(CONCURRENT)
    ]
    for before, *_ in rows:
        run(a, before.strip())
    synchronize(a, b)
    nodes[0].ask("link", peer="b", up=False)
    for _, on_a, on_b, _ in rows:
        run(a, on_a)
        time.sleep(0.002)  # so that B's clock is later
        run(b, on_b)
    assert call(a, "WAIT", "1", "50") == 0
    assert call(a, "WAITAOF", "1", "1", "50") == [1, 0]
    nodes[0].ask("link", peer="b", up=True)
    synchronize(a, b)
    for client in a, b:
        assert [run(client, row[3])[-1] for row in rows] == [row[4] for row in CONCURRENT]


def test_a_transaction_appears_whole_on_the_other_node(clients):
    a, b = clients
    for _ in range(200):
        for request in ["MULTI"], ["INCR", "x"], ["INCR", "y"], ["EXEC"]:
            a.send(*request)
        x, y = call(b, "MGET", "x", "y")
        assert x == y
    wait_until(lambda: call(b, "MGET", "x", "y") == ["200", "200"])


def test_a_write_of_the_other_node_breaks_a_watch_once_it_has_arrived(clients):
    a, b = clients
    call(a, "WATCH", "k")
    assert run(b, "HSET k f v,WAIT 1 0") == [1, 1]
    assert run(a, "MULTI,DEL k,EXEC")[-1] is None


def test_messages_reach_the_other_node_once_and_in_order(clients):
    a, b = clients
    run(b, "PSUBSCRIBE news.*")
    for i in range(1000):
        assert call(a, "PUBLISH", "news.today", str(i)) == 0
    pipeline(a, *[["PUBLISH", "news.today", str(i)] for i in range(1000, 20_000)])
    for i in range(20_000):
        assert plain(b.receive()) == ["pmessage", "news.*", "news.today", str(i)]
    assert call(b, "PING") == ["pong", ""]


def test_a_message_follows_the_write_that_it_announces(nodes, clients):
    a, b = clients
    with Connection(nodes[1].port) as subscriber:
        run(subscriber, "SUBSCRIBE changed")
        for i in map(str, range(200)):
            a.send("SET", "k", i)
            a.send("PUBLISH", "changed", i)
            assert plain(subscriber.receive()) == ["message", "changed", i]
            assert call(b, "GET", "k") == i
            assert [plain(a.receive()), plain(a.receive())] == ["OK", 0]


def test_numsub_counts_the_subscribers_of_reachable_nodes(tmp_path):
    quick = "exchange_interval_ms = 100\npeer_timeout_ms = 1000\n"
    with RedisNode(tmp_path, "a", quick) as a, RedisNode(tmp_path, "b", quick) as b:
        a.dial(b)
        with Connection(a.port) as asker, Connection(a.port) as here, Connection(b.port) as there:

            def wait_for_counts(*counts):
                request = "PUBSUB", "NUMSUB", "news", "sport"
                wait_until(lambda: tuple(call(asker, *request)[1::2]) == counts, f"{counts}")

            run(here, "SUBSCRIBE news")
            run(there, "SUBSCRIBE news,SUBSCRIBE sport")
            wait_for_counts(2, 1)
            assert run(asker, "MULTI,PUBSUB NUMSUB news,EXEC")[-1] == [["news", 1]]
            script = "return redis.call('PUBSUB', 'NUMSUB', 'news')"
            assert call(asker, "EVAL", script, "0") == ["news", 1]
            run(there, "UNSUBSCRIBE sport")
            wait_for_counts(2, 0)
            a.ask("link", peer="b", up=False)
            wait_for_counts(1, 0)
            a.ask("link", peer="b", up=True)
            wait_for_counts(2, 0)

            b.kill()
            a.dial(b.start())
            with Connection(b.port) as again:
                run(again, "SUBSCRIBE sport")
                wait_for_counts(1, 1)
            wait_for_counts(1, 0)


def test_a_scan_may_move_between_nodes(clients):
    keys = [f"key:{i}" for i in range(20_000)]
    pipeline(clients[0], *[["SET", key, ""] for key in keys])
    synchronize(*clients)
    assert sorted(scan(itertools.cycle(clients).__next__)) == sorted(keys)
