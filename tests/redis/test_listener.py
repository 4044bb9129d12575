"""The Redis listener of one node: access, TLS, limits, durability and large databases."""

import re
import resource
import socket
import ssl
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

import pytest
from http_client import make_certificate, rule, token_of
from real_nodes import PATIENCE, ROOT, Node, put, wait_until
from redis_calls import call, pipeline, scan
from redis_servers import RedisNode
from resp import Connection


def exchange(port, data):
    """Everything that the node sends until it closes the connection."""
    with socket.create_connection(("127.0.0.1", port), PATIENCE) as connection:
        connection.sendall(data)
        return connection.makefile("rb").read()


@pytest.fixture
def node(tmp_path):
    with RedisNode(tmp_path) as started:
        yield started


@pytest.fixture
def client(node):
    with Connection(node.port) as connection:
        yield connection


# ---- Access ----

RULES = (
    rule("app", "write", "redis")
    + rule("reader", "read", "redis")
    + rule("narrow", "write", "redis", "/redis/mine")
    + rule("tenant", "write", "second")
)


@pytest.fixture
def guarded(tmp_path):
    history = '[[spaces]]\nname = "redis"\nhistory = "full"\n'
    with RedisNode(tmp_path, config=RULES + history, redis='databases = ["redis", "second"]') as n:
        yield n


def logged_in(node, name):
    connection = Connection(node.port)
    assert call(connection, "AUTH", token_of(name)) == "OK"
    return connection


def test_the_listener_is_off_by_default(tmp_path):
    with Node(tmp_path, "a") as node:
        assert node.ask("status")["redis"] == ""


def test_a_token_is_required_and_its_rule_is_the_author(guarded):
    with Connection(guarded.port) as client:
        for request in "GET k", "PUBLISH c m", "SUBSCRIBE c", "INFO", "HELLO 3", "MULTI":
            assert call(client, *request.split()).startswith("NOAUTH")
        assert call(client, "AUTH", "guess").startswith("WRONGPASS")
        assert client.call("HELLO", "3", "AUTH", "default", token_of("app")).kind == "%"
        assert call(client, "SET", "k", "v") == "OK"
        assert call(client, "RESET") == "RESET"
        assert call(client, "GET", "k").startswith("NOAUTH")
    events = guarded.ask("history", space="redis", path="/redis/register:k")["events"]
    assert [event["author"] for event in events] == ["app"]
    wait_until(lambda: "refused the Redis client" in guarded.log())


@pytest.mark.parametrize(
    ("name", "allowed", "denied"),
    [
        ("reader", "GET k,KEYS *,PUBSUB NUMPAT", "SET k v,DEL k,FLUSHDB,PUBLISH c m"),
        ("narrow", "SET mine v,GET mine", "GET k,RENAME mine k,WATCH k,SCAN 0,FLUSHDB,SUBSCRIBE c"),
        ("tenant", "SELECT 1,SET k v,FLUSHDB,SELECT 0", "GET k,SUBSCRIBE c,PUBLISH c m"),
        ("app", "SET k v,PUBLISH c m", "FLUSHALL,CONFIG SET notify-keyspace-events KA"),
    ],
)
def test_a_rule_limits_the_commands(guarded, name, allowed, denied):
    with logged_in(guarded, name) as client:
        for request in allowed.split(","):
            assert client.call(*request.split()).kind != "-", request
        for request in denied.split(","):
            assert call(client, *request.split()).startswith("NOPERM"), request


def test_removing_a_rule_affects_open_connections(guarded):
    with logged_in(guarded, "reader") as reader, logged_in(guarded, "reader") as subscriber:
        call(subscriber, "SUBSCRIBE", "news")
        config = guarded.config_file.read_text()
        guarded.config_file.write_text(config.replace(rule("reader", "read", "redis"), ""))
        guarded.reload()
        assert call(reader, "GET", "k").startswith("NOAUTH")
        with logged_in(guarded, "app") as publisher:
            call(publisher, "PUBLISH", "news", "secret")
        with pytest.raises(ConnectionError):
            subscriber.receive()


def test_tls(tmp_path):
    trust = make_certificate(tmp_path)
    files = f'certificate_file = "{tmp_path}/certificate.pem"\nkey_file = "{tmp_path}/key.pem"\n'
    with Node(tmp_path, "a", f'{RULES}[redis]\nlisten = "127.0.0.1:0"\n{files}') as node:
        address = "127.0.0.1", int(node.ask("status")["redis"].split(":")[1])

        def echo(trust):
            with trust.wrap_socket(
                socket.create_connection(address), server_hostname="localhost"
            ) as s:
                s.sendall(f"AUTH {token_of('app')}\r\nECHO {'x' * 60000}\r\nQUIT\r\n".encode())
                return s.makefile("rb").read()

        assert echo(trust) == b"+OK\r\n$60000\r\n" + b"x" * 60000 + b"\r\n+OK\r\n"
        renewed = make_certificate(tmp_path)
        node.reload()
        assert echo(renewed).startswith(b"+OK")
        with pytest.raises(ssl.SSLCertVerificationError):
            echo(trust)


def test_a_web_page_cannot_send_commands(node, client):
    assert b"not HTTP" in exchange(node.port, b"POST / HTTP/1.1\r\nHost: a\r\n\r\nSET k v\r\n")
    assert call(client, "EXISTS", "k") == 0


# ---- Limits ----


@pytest.mark.parametrize(
    ("request_", "error"),
    [
        (b"*1\r\n$16777217\r\n", b"the limit is 16777216 bytes"),
        (b"*1048577\r\n", b"the limit is 1048576"),
        (b"x" * 70_000, b"too big inline request"),
        (b"*" + b"1" * 100, b"invalid multibulk length"),
        (
            b"*9\r\n" + (b"$16000000\r\n" + b"x" * 16_000_000 + b"\r\n") * 2 + b"$16000000\r\n",
            b"too big",
        ),
        (b"*1\r\n+PING\r\n", b"expected '$', got '+'"),
        (b'GET "k\r\n', b"unbalanced quotes"),
    ],
    ids=range(7),
)
def test_a_bad_request_is_refused_before_its_data_arrives(node, request_, error):
    reply = exchange(node.port, b"PING\r\n" + request_)
    assert reply.startswith(b"+PONG\r\n-ERR Protocol error: ") and error in reply


def test_a_request_before_auth_must_be_small(guarded):
    assert b"the limit is 16384" in exchange(guarded.port, b"*2\r\n$4\r\nAUTH\r\n$20000\r\n")


def test_an_unfinished_request_times_out_but_an_idle_client_does_not(tmp_path):
    redis = "require_token = false\nclient_timeout_ms = 200"
    with RedisNode(tmp_path, redis=redis) as node, Connection(node.port) as idle:
        assert b"timed out" in exchange(node.port, b"*2\r\n$3\r\nGET\r\n$5\r\nab")
        assert call(idle, "PING") == "PONG"


def test_endless_transactions_and_replies_take_bounded_memory(tmp_path):
    config = 'memory_max = "256MB"'
    redis = "require_token = false\nclient_timeout_ms = 300"
    with RedisNode(tmp_path, config=config, redis=redis) as node, Connection(node.port) as client:
        value = "x" * 500_000
        call(client, "SET", "k", value)
        call(client, "HSET", "h", "f", "v")
        assert "the reply would exceed" in call(client, "MGET", *["k"] * 10_000)
        assert "the reply would exceed" in call(client, "HRANDFIELD", "h", "-4000000000")
        replies = pipeline(client, ["MULTI"], *[["SET", "k", value]] * 400, ["EXEC"])
        assert any("too large" in reply for reply in replies)
        assert replies[-1].startswith("EXECABORT")

        with Connection(node.port) as deaf, Connection(node.port) as subscriber:
            call(subscriber, "SUBSCRIBE", "c")
            for _ in range(2000):
                deaf.send("GET", "k")
            for _ in range(100):
                call(client, "PUBLISH", "c", value)
            wait_until(lambda: "connected_clients:1\r" in call(client, "INFO"))
        assert node.memory("VmHWM") < 200e6


def test_patterns_cannot_make_matching_slow(client):
    call(client, "SET", "a" * 4000, "v")
    assert call(client, "KEYS", "a*" * 2000 + "b") == []
    for request in ["KEYS"], ["PSUBSCRIBE"], ["SCAN", "0", "MATCH"]:
        assert "at most 4096 bytes" in call(client, *request, "*[" + "a" * 1_000_000)


def test_a_client_may_send_a_long_pipeline_before_it_reads(client):
    value = "x" * 1000
    assert pipeline(client, *[["ECHO", value]] * 30_000) == [value] * 30_000


def test_unsupported_commands_are_refused_with_the_reason(client):
    for request in "FCALL f 0", "MODULE LIST", "XGROUP HELP", "CLUSTER INFO", "FUNCTION LOAD x":
        assert "is not supported: " in call(client, *request.split())
    assert "configuration file" in call(client, "CONFIG", "SET", "maxmemory", "1")


def test_the_reference_lists_exactly_the_commands(client):
    page = (ROOT / "docs/reference/redis-commands.md").read_text()
    rows = re.findall(r"^\| [^|]+ \| (`.+`) \|$", page.split("## Differences")[0], re.MULTILINE)
    listed = re.findall(r"`(\w+)`", " ".join(rows))
    assert sorted(listed) == sorted(name.upper() for name in call(client, "COMMAND", "LIST"))


# ---- Data ----


def test_keys_are_ordinary_state(node, client):
    pipeline(client, ["SET", "s", "héllo"], ["INCRBY", "n", "3"], ["HSET", "h", "f", "v"])
    call(client, "SET", b"\xff", b"\xfe")
    state = node.ask("export", space="redis", path="/redis")["json"]
    assert state == {"s": "héllo", "n": 3, "h": {"f": "v"}, "base64:/w==": {"$bytes": "/g=="}}
    node.ask("apply", space="redis", ops=[put("/redis/other", 7)])
    assert call(client, "INCR", "other") == 8


def test_keys_that_look_escaped_stay_apart(client):
    keys = [b"\xff", b"base64:/w==", b"base64:", b"", b"rejoin.expiry", b"a/b:c%\0", b"a\xff"]
    for key in keys:
        call(client, "HSET", key, key, key)
    assert sorted(r.value for r in client.call("KEYS", "*").value) == sorted(keys)
    assert sorted(r.value for r in client.call("KEYS", "a*").value) == [b"a/b:c%\0", b"a\xff"]
    for key in keys:
        assert [reply.value for reply in client.call("HGETALL", key).value] == [key, key]


def test_a_refused_write_affects_no_other_command_of_its_batch(client):
    long = "k" * 5000
    replies = pipeline(
        client,
        *[["INCR", "n"], ["MSET", "half", "v", long, "v"], ["INCR", "n"]],
        *[["MULTI"], ["INCR", "n"], ["SET", long, "v"], ["EXEC"]],
        ["MGET", "n", "half"],
    )
    assert (replies[0], replies[2], replies[-1]) == (1, 2, ["2", None])
    assert "at most 4096 bytes" in replies[1] and replies[-2].startswith("EXECABORT")


def test_a_write_through_another_interface_breaks_a_watch(node, client):
    pipeline(client, ["SET", "k", "old"], ["WATCH", "k"])
    node.ask("apply", space="redis", ops=[put("/redis/k", "new")])
    assert pipeline(client, ["MULTI"], ["SET", "k", "mine"], ["EXEC"])[-1] is None
    assert call(client, "GET", "k") == "new"


def test_databases_are_separate_spaces(tmp_path):
    redis = 'require_token = false\ndatabases = ["x", "y"]'
    with RedisNode(tmp_path, redis=redis) as node, Connection(node.port) as client:
        requests = "SET k 0,SELECT 1,GET k,SET k 1,SELECT 2,SELECT 0,GET k"
        replies = pipeline(client, *map(str.split, requests.split(",")))
        assert replies == ["OK", "OK", None, "OK", "ERR DB index is out of range", "OK", "0"]
        assert node.ask("export", space="y", path="/redis")["json"] == {"k": "1"}
        replies = pipeline(client, ["FLUSHALL"], ["DBSIZE"], ["SELECT", "1"], ["DBSIZE"])
        assert replies == ["OK", 0, "OK", 0]


def test_acknowledged_writes_of_many_clients_survive_a_kill(node):
    def count_up(key):
        acknowledged = 0
        try:
            with Connection(node.port) as client:
                while True:
                    acknowledged = call(client, "INCR", key)
        except OSError:
            return acknowledged

    keys = [f"n{i}" for i in range(20)]
    with ThreadPoolExecutor(len(keys)) as pool, Connection(node.port) as client:
        running = pool.map(count_up, keys)
        wait_until(lambda: all(int(n or 0) > 50 for n in call(client, "MGET", *keys)))
        node.kill()
        acknowledged = list(running)
    with Connection(node.start().port) as client:
        stored = call(client, "MGET", *keys)
    assert all(int(n) - least in (0, 1) for n, least in zip(stored, acknowledged, strict=True))


def test_a_write_is_not_acknowledged_while_the_disk_fails(node, client):
    def limit_files(size):
        resource.prlimit(node.process.pid, resource.RLIMIT_FSIZE, (size, resource.RLIM_INFINITY))

    limit_files(10_000)
    client.send("SET", "first", "x" * 20_000)
    wait_until(lambda: node.ask("status")["storage_error"])
    with Connection(node.port) as other, ThreadPoolExecutor(1) as pool:
        reply = pool.submit(client.receive)
        assert call(other, "SET", "second", "v").startswith("MISCONF")
        assert call(other, "STRLEN", "first") == 20_000
        assert call(other, "EVAL", "redis.pcall('SET', 'second', 1)", "0").startswith("MISCONF")
        assert call(other, "EVAL", "return redis.call('STRLEN', 'first')", "0") == 20_000
        assert not reply.done()
        limit_files(resource.RLIM_INFINITY)
        assert reply.result().value == b"OK"


def test_a_graceful_stop_does_not_wait_for_idle_or_blocked_clients(tmp_path):
    with RedisNode(tmp_path, config='shutdown_timeout_ms = "1h"') as node, ExitStack() as stack:
        clients = [stack.enter_context(Connection(node.port)) for _ in range(4)]
        call(clients[0], "SUBSCRIBE", "c")
        clients[1].send("BLPOP", "none", "0")
        pipeline(clients[2], ["SET", "k", "v"])
        clients[2].send("WAIT", "1", "0")
        wait_until(lambda: "blocked_clients:1" in call(clients[3], "INFO"))
        node.stop()


def test_a_database_larger_than_memory(tmp_path):
    count, value = 30_000, "v" * 3000
    with RedisNode(tmp_path, config='memory_max = "80MB"') as node, Connection(node.port) as client:
        for first in range(0, count, 100):
            requests = [["SET", f"key:{i}", value] for i in range(first, first + 100)]
            while set(pipeline(client, *requests)) != {"OK"}:
                time.sleep(0.05)  # the cache is full until the next checkpoint
        assert call(client, "DBSIZE") == count
        assert sorted(scan(lambda: client)) == sorted(f"key:{i}" for i in range(count))
        assert len(call(client, "KEYS", "key:123*")) == 111
        assert call(client, "MGET", "key:0", "none", "key:77") == [value, None, value]
        assert node.memory("VmHWM") < count * len(value)
        assert pipeline(client, ["FLUSHDB"], ["DBSIZE"]) == ["OK", 0]


@pytest.mark.parametrize("restarts", [False, True])
def test_the_other_databases_work_after_a_space_is_deleted(tmp_path, restarts):
    with RedisNode(tmp_path, redis='require_token = false\ndatabases = ["gone", "kept"]') as node:
        for space in "gone", "gone.channels":
            node.ask("delete_space", space=space)
        if restarts:
            node.stop()
            assert "the space gone was deleted; replace it in redis.databases" in node.start().log()
        with Connection(node.port) as client, Connection(node.port) as subscriber:
            for request in "GET k", "SET k v", "BLPOP k 0", "WATCH k", "WAIT 0 0", "FLUSHDB":
                assert "was deleted" in call(client, *request.split())
            assert "was deleted" in pipeline(client, ["MULTI"], ["GET", "k"], ["EXEC"])[-1]
            assert pipeline(client, ["PING"], ["GET", "k"])[0] == "PONG"
            assert pipeline(client, ["SELECT", "1"], ["INCR", "k"]) == ["OK", 1]
            call(subscriber, "SUBSCRIBE", "c")
            assert call(client, "PUBLISH", "c", "m") == 1
            assert subscriber.receive().value[-1].value == b"m"


@pytest.mark.parametrize("restarts", [False, True])
def test_flushall_skips_deleted_spaces(tmp_path, restarts):
    redis = 'require_token = false\ndatabases = ["a", "b", "c", "d", "e"]'
    with RedisNode(tmp_path, redis=redis) as node:
        for space in "ace":
            node.ask("delete_space", space=space)
        if restarts:
            node.stop()
            node.start()
        with Connection(node.port) as client:
            for number in "13":
                assert pipeline(client, ["SELECT", number], ["INCR", "k"]) == ["OK", 1]
            assert pipeline(client, ["SELECT", "0"], ["FLUSHALL"]) == ["OK", "OK"]
            for number in "13":
                assert pipeline(client, ["SELECT", number], ["DBSIZE"]) == ["OK", 0]
            for space in "bd":
                node.ask("delete_space", space=space)
            assert "was deleted" in call(client, "FLUSHALL")


# ---- The state of a connection ----


@pytest.mark.parametrize(
    "request_",
    ["WAIT 0 0", "WAIT 1 1", "WAIT 0 x", "WAITAOF 1 0 0", "FLUSHALL", "FLUSHALL x", "BLPOP k 0.01"],
)
def test_client_reply_suppresses_exactly_the_specified_replies(tmp_path, request_):
    redis = 'require_token = false\ndatabases = ["a", "b"]'
    with RedisNode(tmp_path, redis=redis) as node, Connection(node.port) as client:
        for request in "CLIENT REPLY OFF", request_, "CLIENT REPLY ON":
            client.send(*request.split())
        assert client.receive().value == b"OK"
        for request in "CLIENT REPLY SKIP", request_:
            client.send(*request.split())
        assert call(client, "PING") == "PONG"


@pytest.mark.parametrize("command", ["SUBSCRIBE", "PSUBSCRIBE", "WATCH"])
def test_a_command_that_exceeds_the_registration_limit_registers_nothing(tmp_path, command):
    with RedisNode(tmp_path, config='memory_max = "64MB"') as node, Connection(node.port) as client:
        assert "too many subscriptions" in call(client, command, *map(str, range(5000)))
        assert pipeline(client, ["SET", "0", "v"], ["MULTI"], ["EXEC"]) == ["OK", "OK", []]
        assert call(client, command, *["same"] * 5000) in ("OK", [command.lower(), "same", 1])


def test_a_denied_watch_watches_nothing(guarded):
    with logged_in(guarded, "narrow") as client:
        assert call(client, "WATCH", "mine", "other").startswith("NOPERM")
        assert pipeline(client, ["HSET", "mine", "f", "v"], ["MULTI"], ["EXEC"]) == [1, "OK", []]
