"""Exclusive commands take effect in one order through any node, or else are refused."""

import re
import shutil
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from threading import Event

import pytest
from hubs import QUICK, Chain, rejoin
from real_nodes import ROOT, reserved_address, wait_until
from redis_calls import call, pipeline, plain
from redis_servers import redis_mesh, responds, take_ownership
from resp import Connection

PATIENT = "exclusive.wait_ms = 60000\n"  # so that a busy machine causes no TRYAGAIN
IMPATIENT = "exclusive.wait_ms = 300\n"
OPEN = "require_token = false\n"
SET_IF_ABSENT = "return(redis.call('GET',KEYS[1]))or(redis.call('SET',KEYS[1],'v'))"
# The text of this one has no name of a write command.
DISGUISED_INCR = "return(redis.call('IN'..'CR',KEYS[1]))"
READ = "return(redis.call('GET',KEYS[1]))"

# What precedes the command, and the command. Its replies differ if it runs three times in a row.
RACES = [
    ("", "SET {k} v NX"),
    ("", "SET {k} v GET"),
    ("", "SETNX {k} v"),
    ("", "MSETNX {k} v {k}2 v"),
    ("", "HSETNX {k} f v"),
    ("", "GETSET {k} v"),
    ("SET {k} v", "GETDEL {k}"),
    ("SET {k} v", "RENAME {k} {k}2"),
    ("SET {k} v", "RENAMENX {k} {k}2"),
    ("SET {k} v", "COPY {k} {k}2"),
    ("SET {k} v", "EXPIRE {k} 1000 NX"),
    ("SET {k} v EX 500", "EXPIREAT {k} 4000000000 GT"),
    ("SET {k} v", "PEXPIREAT {k} 4000000000000 LT"),
    ("RPUSH {k} a", "LPUSHX {k} v"),
    ("RPUSH {k} a", "RPUSHX {k} v"),
    ("RPUSH {k} a b", "LPOP {k}"),
    ("RPUSH {k} a b", "RPOP {k}"),
    ("RPUSH {k} a b", "LMPOP 1 {k} LEFT"),
    ("RPUSH {k} a b", "LMOVE {k} {k}2 LEFT RIGHT"),
    ("RPUSH {k} a b", "RPOPLPUSH {k} {k}2"),
    ("RPUSH {k} a b c", "BLPOP {k} 0"),
    ("RPUSH {k} a b c", "BRPOP {k} 0"),
    ("RPUSH {k} a b c", "BLMPOP 0 1 {k} LEFT"),
    ("RPUSH {k} a b c", "BLMOVE {k} {k}2 LEFT RIGHT 0"),
    ("RPUSH {k} a b c", "BRPOPLPUSH {k} {k}2 0"),
    ("SADD {k} a", "SPOP {k}"),
    ("SADD {k} a", "SMOVE {k} {k}2 a"),
    ("ZADD {k} 1 a 2 b", "ZPOPMIN {k}"),
    ("ZADD {k} 1 a 2 b", "ZPOPMAX {k}"),
    ("ZADD {k} 1 a 2 b", "ZMPOP 1 {k} MIN"),
    ("ZADD {k} 1 a 2 b 3 c", "BZPOPMIN {k} 0"),
    ("ZADD {k} 1 a 2 b 3 c", "BZPOPMAX {k} 0"),
    ("ZADD {k} 1 a 2 b 3 c", "BZMPOP 0 1 {k} MIN"),
    ("", "ZADD {k} NX 1 a"),
    ("ZADD {k} 1 a", "ZADD {k} XX CH 2 a"),
    ("ZADD {k} 1 a", "ZADD {k} GT CH 2 a"),
    ("ZADD {k} 3 a", "ZADD {k} LT CH 2 a"),
    ("", "XADD {k} 5-* f v"),
    ("", f"EVAL {SET_IF_ABSENT} 1 {{k}}"),
    ("", f"EVAL {DISGUISED_INCR} 1 {{k}}"),
    ("", "MULTI;SET {k}2 v;SETNX {k} v;EXEC"),
]
INCREMENTS = [
    *("INCR {k}", "DECR {k}", "INCRBY {k} 2", "DECRBY {k} 2", "INCRBYFLOAT {k} 0.5"),
    *("HINCRBY {k} f 2", "HINCRBYFLOAT {k} f 0.5", "ZINCRBY {k} 2 a", "ZADD {k} INCR 2 a"),
    "MULTI;SET {k}2 v;INCR {k};EXEC",
]
# Further exclusive commands, including some that fail or find nothing.
OTHERS = [
    ("", "SET {k} v XX"),
    ("SET {k} v", "SET {k} v NX"),
    ("", "PEXPIRE {k} 100000 XX"),
    ("", "LPOP {k}"),
    ("", "XADD {k} * f v"),
    ("", "WATCH {k};MULTI;SET {k} v;EXEC"),
]
LOCAL = [
    *("SET {k} v EX 100", "MSET {k} v", "APPEND {k} v", "GET {k}", "DEL {k}", "HSET {k} f v"),
    *("EXPIRE {k} 100", "COPY {k} {k}2 REPLACE", "RPUSH {k} a", "LREM {k} 0 a", "SADD {k} a"),
    *("ZADD {k} CH 1 a", "ZREM {k} a", "XADD {k} 5-1 f v", "BLPOP {k} 0.01", "SET {k} NX"),
    *(f"EVAL {READ} 1 {{k}}", "MULTI;SET {k} v;EXEC", "WATCH {k};UNWATCH;MULTI;SET {k} v;EXEC"),
]


def requests_in(text, key):
    return [request.split() for request in text.format(k=key).split(";") if request]


def run(client, text, key=""):
    """Returns the last reply."""
    return pipeline(client, *requests_in(text, key))[-1]


def is_refusal(reply):
    return isinstance(reply, str) and reply.startswith("TRYAGAIN")


def synchronize(clients):
    for client in clients:
        peers = len(clients) - 1
        assert run(client, f"SET sync v;DEL sync;WAIT {peers} 0") == peers


def total(nodes, metric):
    return sum(node.metric(f"rejoin_{metric}_total") for node in nodes)


@contextmanager
def connections(nodes):
    with ExitStack() as stack:
        yield [stack.enter_context(Connection(node.port)) for node in nodes]


def make_owner(node, nodes):
    """Afterwards no request of another node is in transit."""
    with connections(nodes) as clients:
        synchronize(clients)
        take_ownership(node)
        synchronize(clients)


@contextmanager
def partition(a, b):
    a.ask("link", peer=b.name, up=False)
    yield
    a.ask("link", peer=b.name, up=True)


@pytest.fixture(scope="module")
def nodes(tmp_path_factory):
    with redis_mesh(tmp_path_factory.mktemp("exclusive"), PATIENT) as started:
        yield started
        assert total(started, "owners_met") == total(started, "nonexclusive_writes") == 0


@pytest.fixture
def clients(nodes):
    with connections(nodes) as opened:
        synchronize(opened)
        call(opened[0], "FLUSHDB")
        synchronize(opened)
        yield opened


def race(clients, text, key):
    requests = requests_in(text, key)
    for request in requests:
        for client in clients:
            client.send(*request)
    return [[plain(client.receive()) for _ in requests][-1] for client in clients]


def draw_ids(clients, count):
    def draw(client):
        return [call(client, "INCR", "id") for _ in range(count)]

    with ThreadPoolExecutor(len(clients)) as pool:
        return sorted(number for drawn in pool.map(draw, clients) for number in drawn)


# ---- Connected nodes ----


def test_concurrent_commands_reply_as_they_do_one_after_another(clients):
    cases = RACES + [("", text) for text in INCREMENTS]
    for number, (before, _) in enumerate(cases):
        for mode in "serial", "concurrent":
            pipeline(clients[0], *requests_in(before, f"{mode}:{number}:"))
    synchronize(clients)
    for number, (_, text) in enumerate(cases):
        serial = [repr(run(clients[0], text, f"serial:{number}:")) for _ in clients]
        assert len(set(serial)) > 1, text
        replies = race(clients, text, f"concurrent:{number}:")
        assert sorted(repr(r).replace("concurrent", "serial") for r in replies) == sorted(serial)


def test_one_of_the_transactions_that_watch_a_key_commits(clients):
    for number in range(10):
        assert race(clients, "WATCH {k};GET {k}", f"k{number}") == [None] * 3
        replies = race(clients, "MULTI;SET {k} v;EXEC", f"k{number}")
        assert sorted(replies, key=bool) == [None, None, ["OK"]]


def test_a_cached_script_is_exclusive(clients):
    [sha] = {call(client, "SCRIPT", "LOAD", DISGUISED_INCR) for client in clients}
    replies = [reply for _ in range(5) for reply in race(clients, f"EVALSHA {sha} 1 k", "")]
    assert sorted(replies) == list(range(1, 16))


def test_a_pipeline_keeps_its_order_while_it_waits_for_ownership(clients):
    for number, client in enumerate(clients * 2):
        requests = requests_in("SET {k} 1;INCR {k};GET {k};SET {k} 7;GETDEL {k};GET {k}", number)
        assert pipeline(client, *requests) == ["OK", 2, "2", "OK", "7", None]


def test_no_job_is_popped_twice_or_lost(nodes, clients):
    def produce(node):
        with Connection(node.port) as client:
            for number in range(50):
                call(client, "RPUSH", "jobs", f"{node.name}{number}")

    def consume(client):
        return [call(client, "BLPOP", "jobs", "0")[1] for _ in range(50)]

    with ThreadPoolExecutor(6) as pool:
        consumed = pool.map(consume, clients)
        list(pool.map(produce, nodes))
        jobs = [job for popped in consumed for job in popped]
    assert sorted(jobs) == sorted(f"{node.name}{n}" for node in nodes for n in range(50))
    synchronize(clients)
    assert [call(client, "EXISTS", "jobs") for client in clients] == [0, 0, 0]


def test_a_reader_misses_no_entry_of_a_stream(clients):
    def add(client):
        return [call(client, "XADD", "events", "*", "f", "v") for _ in range(100)]

    reader, *writers = clients
    with ThreadPoolExecutor() as pool:
        writing = [pool.submit(add, writer) for writer in writers]
        seen = ["0"]
        while not all(one.done() and one.result()[-1] in seen for one in writing):
            found = call(reader, "XREAD", "BLOCK", "100", "STREAMS", "events", seen[-1])
            seen += [name for _, entries in found or [] for name, _ in entries]
    assert len(set(seen[1:])) == 200
    assert sorted(seen[1:]) == sorted(name for one in writing for name in one.result())


def test_blocked_pops_and_local_commands_move_no_ownership(nodes, clients):
    a, b, c = clients
    make_owner(nodes[0], nodes)
    before = total(nodes, "ownership_transfers")
    b.send("BLPOP", "jobs", "0")
    assert call(c, "BZPOPMIN", "ranked", "0.2") is None
    for number, text in enumerate(LOCAL):
        run(c, text, f"k{number}:")
    assert run(c, "WAIT 2 0") == 2
    assert total(nodes, "ownership_transfers") == before

    call(a, "RPUSH", "jobs", "first")
    assert plain(b.receive()) == ["jobs", "first"]
    assert total(nodes, "ownership_transfers") > before


def test_the_reference_lists_exactly_these_commands():
    page = (ROOT / "docs/reference/redis-commands.md").read_text()
    section = page.split("\n## Exclusive commands\n")[1].split("\n## ")[0]
    cells = re.findall(r"^\| (`.+?) \|", section, re.MULTILINE)
    texts = [text for _, text in RACES + OTHERS] + INCREMENTS
    tested = {requests_in(text, "k")[-1][0] for text in texts} | {"EVALSHA"}
    assert set(re.findall(r"`(\w+)`", " ".join(cells))) == tested


# ---- An unreachable owner ----


def test_a_partition_refuses_exclusive_commands_and_counts_increments_locally(tmp_path):
    cases = RACES + OTHERS + [("", "MULTI;INCR {k};SETNX {k}2 v;EXEC")]
    with redis_mesh(tmp_path, IMPATIENT, names="ab") as (a, b), connections([a, b]) as clients:
        owner, other = clients
        for number, (before, _) in enumerate(cases):
            pipeline(owner, *requests_in(before, f"k{number}:"))
        make_owner(a, [a, b])
        with partition(a, b):
            keys = sorted(call(other, "KEYS", "*"))
            for number, (_, text) in enumerate(cases):
                if text.startswith("B"):  # stays blocked until its timeout
                    assert run(other, text.replace(" 0", " 0.02"), f"k{number}:") is None, text
                else:
                    assert is_refusal(run(other, text, f"k{number}:")), text
                assert not is_refusal(run(owner, text, f"k{number}:")), text
            assert sorted(call(other, "KEYS", "*")) == keys
            for number, text in enumerate(LOCAL):
                assert not is_refusal(run(other, text, f"local{number}:")), text
            assert total([a, b], "nonexclusive_writes") == 0

            for number, text in enumerate(INCREMENTS):
                assert run(other, text, f"n{number}:") == run(owner, text, f"n{number}:"), text
            assert total([a], "nonexclusive_writes") == 0
            assert total([b], "nonexclusive_writes") == len(INCREMENTS)
            call(other, "RPUSH", "jobs", "first")
            other.send("BLPOP", "jobs", "0")
        assert plain(other.receive()) == ["jobs", "first"]
        make_owner(b, [a, b])
        assert call(other, "INCR", "n0:") == 3
        assert total([a, b], "owners_met") == 0


def test_a_database_can_refuse_increments_or_have_local_rules(tmp_path):
    config = IMPATIENT + 'exclusive.required = ["id*"]\nexclusive.local = ["cache"]\n'
    with (
        redis_mesh(tmp_path, config, OPEN + 'databases = ["ids", "cache"]', "ab") as (a, b),
        connections([a, b]) as (owner, other),
    ):
        make_owner(a, [a, b])
        with partition(a, b):
            for text in INCREMENTS:
                assert is_refusal(run(other, text, "n")), text
            assert call(other, "DBSIZE") == 0
            assert call(owner, "INCR", "n") == 1
            for client in owner, other:
                assert run(client, "SELECT 1;SET lock v NX") == "OK"
                assert run(client, f"EVAL {DISGUISED_INCR} 1 n") == 1
        synchronize([owner, other])
        assert call(other, "GET", "n") == "2"


def test_a_killed_owner_resumes_or_is_replaced_by_a_reclaim(tmp_path):
    with redis_mesh(tmp_path, QUICK + IMPATIENT) as (a, b, c), Connection(b.port) as client:
        make_owner(a, [a, b, c])
        with Connection(a.port) as owner:
            assert run(owner, "SET lock a NX") == "OK"
        a.kill()
        assert is_refusal(run(client, "SET lock b NX"))
        a.start()
        take_ownership(b)
        assert run(client, "GET lock") == "a"

        make_owner(a, [a, b, c])
        a.kill()
        assert is_refusal(run(client, "SET other b NX"))
        flags = "--space", "redis", "--ownership", "--yes"
        # It is refused until the owner's link has timed out.
        wait_until(lambda: rejoin("reclaim", "--config", b.config_file, *flags).returncode == 0)
        take_ownership(c)
        wait_until(lambda: run(client, "SET other b NX") == "OK", "the lock")


@pytest.mark.parametrize("last_owner", ["a", "b"])
@pytest.mark.parametrize("has_backup", [True, False])
def test_a_former_owner_that_has_lost_its_disk_repeats_no_id(tmp_path, last_owner, has_backup):
    backup = tmp_path / "a.backup"
    with redis_mesh(tmp_path, PATIENT + 'exclusive.required = ["*"]') as nodes:
        a, b, _ = nodes
        make_owner(a, nodes)
        assert rejoin("backup", "--config", a.config_file, backup).returncode == 0
        with connections(nodes) as clients:
            assert draw_ids(clients, 2) == list(range(1, 7))
        make_owner(a if last_owner == "a" else b, nodes)
        a.kill()
        shutil.rmtree(a.directory)
        if has_backup:
            assert rejoin("restore", "--config", a.config_file, backup).returncode == 0
        a.start()
        with connections(nodes) as clients:
            assert draw_ids(clients, 2) == list(range(7, 13))
        assert total(nodes, "owners_met") == 0


def test_a_rolling_restart_refuses_nothing(tmp_path):
    def draw(node, stop):
        drawn = []
        with Connection(node.port) as client:
            while not stop.wait(0.005):
                drawn.append(call(client, "INCR", "id"))
        return drawn

    ids = []
    with redis_mesh(tmp_path, PATIENT + 'exclusive.required = ["*"]') as nodes:
        for node in nodes:
            others = [other for other in nodes if other is not node]
            take_ownership(node)
            node.stop()  # as an owner that no other node has asked
            with connections(others) as clients:
                ids += draw_ids(clients, 2)
            node.start()

            stop = Event()
            with ThreadPoolExecutor() as pool:
                drawn = pool.map(draw, others, [stop, stop])
                try:
                    with connections([node]) as clients:
                        ids += draw_ids(clients, 5)
                    node.stop()  # while ownership circulates
                    node.start()
                    take_ownership(node)
                finally:
                    stop.set()
                ids += [number for each in drawn for number in each]
    assert [reply for reply in ids if not isinstance(reply, int)] == []
    assert sorted(ids) == list(range(1, len(ids) + 1))


def test_a_till_that_restarts_offline_takes_locks_and_pops_its_own_queue(tmp_path_factory):
    def serve_redis(host):
        address = reserved_address(stack)
        listener = f'[redis]\nlisten = "{address}"\ndatabases = ["shop-1"]\n{OPEN}'
        host.edit_config(top=IMPATIENT, tables=listener)
        return int(address.rpartition(":")[2])

    def start(host, port):
        host.start()
        wait_until(lambda: responds(port), f"the Redis listener of {host.name}")
        return stack.enter_context(Connection(port))

    with ExitStack() as stack, Chain(tmp_path_factory.mktemp("till")) as chain:
        hub = chain.hub()
        till = chain.device(hub, "shop-1")
        hub.stop()
        till.stop()
        hub_port, till_port = serve_redis(hub), serve_redis(till)
        on_hub, on_till = start(hub, hub_port), start(till, till_port)
        assert run(on_hub, "RPUSH orders first second") == 2
        wait_until(lambda: run(on_till, "LLEN orders") == 2, "the orders")
        assert is_refusal(run(on_hub, "LPOP orders"))

        hub.kill()
        till.kill()
        on_till = start(till, till_port)
        assert [run(on_till, "SET drawer v NX") for _ in range(2)] == ["OK", None]
        assert [run(on_till, "BLPOP orders 0"), run(on_till, "INCR n")] == [["orders", "first"], 1]
        assert till.metric("rejoin_nonexclusive_writes_total") == 0
        on_hub = start(hub, hub_port)
        wait_until(lambda: run(on_hub, "LRANGE orders 0 -1") == ["second"], "the till's pop")


# ---- With other settings ----


def test_a_database_that_is_not_durable_survives_the_restart_of_its_owner(tmp_path):
    with redis_mesh(tmp_path, QUICK + PATIENT, OPEN + "durable = false") as nodes:
        with connections(nodes) as clients:
            assert draw_ids(clients, 10) == list(range(1, 31))
            take_ownership(nodes[0])
            wait_until(lambda: all(call(client, "GET", "id") == "30" for client in clients))
        nodes[0].kill()
        nodes[0].start()
        for node in nodes:
            take_ownership(node)
        with connections(nodes) as clients:
            assert draw_ids(clients, 10) == list(range(31, 61))


def test_a_queue_that_exceeds_memory_is_popped_once(tmp_path):
    def pop(client):
        return [int(call(client, "LPOP", "jobs")) for _ in range(50)]

    config = PATIENT + 'memory_max = "64MB"\n'
    with redis_mesh(tmp_path, config, names="ab") as nodes, connections(nodes) as clients:
        for first in range(0, 3000, 10):
            call(clients[0], "RPUSH", "jobs", *(f"{n:<10000}" for n in range(first, first + 10)))
        synchronize(clients)
        with ThreadPoolExecutor() as pool:
            assert sorted(n for popped in pool.map(pop, clients) for n in popped) == [*range(100)]
