"""Scripts on real nodes: transactions, tokens, the sandbox and its limits."""

import hashlib
import socket
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from http_client import rule, token_of
from real_nodes import PATIENCE, wait_until
from redis_calls import call, pipeline, plain
from redis_servers import RedisNode
from resp import Connection

OPEN = "require_token = false\n"
TOO_SLOW = "ERR the script was stopped and undone, because it ran for more than"
KILLED = "ERR Script killed by user"
TOO_LARGE = "ERR the script was stopped and undone, because it needed more than"
TOO_MUCH = "ERR the script was stopped and undone, because it wrote or published more than"


def run(client, script, *arguments, keys=()):
    return call(client, "EVAL", script, str(len(keys)), *keys, *arguments)


def lines_of(node, requests):
    """Sends inline commands in one piece, so that they share a batch."""
    with socket.create_connection(("127.0.0.1", node.port), PATIENCE) as connection:
        connection.sendall(f"{requests}QUIT\n".encode())
        return connection.makefile("rb").read().splitlines()[:-1]


def sha_of(script):
    return hashlib.sha1(script.encode()).hexdigest()


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    redis = OPEN + 'databases = ["redis", "second"]\nscript_timeout_ms = 20000\n'
    redis += 'script_memory_max = "4MB"'
    with RedisNode(tmp_path_factory.mktemp("scripts"), redis=redis) as started:
        yield started


@pytest.fixture
def client(node):
    with Connection(node.port) as connection:
        call(connection, "FLUSHALL")
        yield connection


@pytest.fixture
def other(node):
    with Connection(node.port) as connection:
        yield connection


# ---- Transactions ----


def test_effects_replicate_as_one_event_and_survive_a_crash(tmp_path):
    script = """
        local id = tostring(math.random())
        redis.call('SET', 'id', id) redis.call('RPUSH', 'list', id) redis.call('INCR', 'count')
        return id"""
    history = '[[spaces]]\nname = "redis"\nhistory = "full"\n'
    with RedisNode(tmp_path, "a", history) as a, RedisNode(tmp_path, "b") as b:
        a.dial(b)
        with Connection(a.port) as client:
            drawn = run(client, script)
            assert call(client, "WAIT", "1", "0") == 1
        assert len(a.ask("history", space="redis", path="/redis")["events"]) == 1
        a.kill()
        for each in b, a.start():
            with Connection(each.port) as client:
                assert call(client, "MGET", "id", "count") == [drawn, "1"]
                assert call(client, "LRANGE", "list", "0", "-1") == [drawn]


@pytest.mark.parametrize("failure", ["error('x')", "redis.call('LPUSH', 'k', 1)", "x = 1"])
def test_an_error_keeps_the_earlier_writes(client, failure):
    script = f"redis.call('INCR', 'k') {failure} redis.call('INCR', 'k')"
    assert f"script: {sha_of(script)}, on @user_script:1." in run(client, script)
    assert call(client, "GET", "k") == "1"
    replies = pipeline(client, ["MULTI"], ["EVAL", script, "0"], ["INCR", "k"], ["EXEC"])
    assert replies[-1][1] == 3


def test_a_write_that_the_node_refuses_undoes_the_script(client):
    script = "redis.call('SET', 'k', 1) pcall(redis.pcall, 'SET', ('x'):rep(5000), 1) return 1"
    assert "4096" in run(client, script)
    assert call(client, "DBSIZE") == 0


def test_a_batch_that_is_undone_runs_its_scripts_to_the_same_effect(node, client, other):
    call(other, "SUBSCRIBE", "c")
    script = "redis.call('PUBLISH', 'c', ARGV[1]) return redis.call('INCR', 'k')"
    requests = f'EVAL "{script}" 0 1\nMSET a 1 {"x" * 5000} 1\nEVAL "{script}" 0 2\n'
    assert [line[:2] for line in lines_of(node, requests)] == [b":1", b"-E", b":2"]
    assert call(client, "MGET", "k", "a") == ["2", None]
    assert [plain(other.receive())[-1] for _ in range(2)] == ["1", "2"]


def test_commands_do_not_block_and_blocked_clients_see_only_the_result(client, other):
    assert run(client, "return redis.call('BLPOP', 'q', 0)") is None
    assert run(client, "return redis.call('BLMOVE', 'q', 'r', 'LEFT', 'LEFT', 0)") is None
    assert run(client, "return redis.call('XREAD', 'BLOCK', 0, 'STREAMS', 's', '$')") is None
    other.send("BLPOP", "q", "0")
    wait_until(lambda: "blocked_clients:1\r" in call(client, "INFO"))
    assert run(client, "redis.call('LPUSH', 'q', 'a') return redis.call('LPUSH', 'q', 'b')") == 2
    assert plain(other.receive()) == ["q", "b"]


def test_watch_and_notifications_see_the_writes(client, other):
    touch = "redis.call('SET', 'k', 1) redis.call('DEL', 'k')"
    for writer in other, client:
        call(client, "WATCH", "k")
        run(writer, touch)
        assert pipeline(client, ["MULTI"], ["PING"], ["EXEC"])[-1] is None
    call(client, "CONFIG", "SET", "notify-keyspace-events", "KA")
    call(other, "SUBSCRIBE", "__keyspace@0__:k")
    run(client, touch)
    call(client, "CONFIG", "SET", "notify-keyspace-events", "")
    assert [plain(other.receive())[-1] for _ in range(2)] == ["set", "del"]


def test_commands_on_the_connection_or_on_other_databases_are_refused(client):
    pcall = "return redis.pcall(unpack(ARGV))"
    refused = "MULTI,EXEC,WATCH k,UNWATCH,AUTH x,HELLO 3,RESET,QUIT,CLIENT ID,SUBSCRIBE c,WAIT 0 0"
    for request in f"{refused},CONFIG GET save,EVAL 1 0,SCRIPT FLUSH,MODULE LIST".split(","):
        assert "not allowed from script" in run(client, pcall, *request.split()), request
    for request in "SELECT 1", "FLUSHALL":
        assert "because it is one transaction" in run(client, pcall, *request.split())
    assert run(client, pcall, "SELECT", "0") == "OK"


def test_read_only_scripts_neither_write_nor_publish(client):
    for script in "redis.call('SET', 'k', 1)", "redis.call('PUBLISH', 'c', 1)":
        for request in ["EVAL_RO", script], ["EVAL", f"#!lua flags=no-writes\n{script}"]:
            assert "not allowed from read-only scripts" in call(client, *request, "0")


def test_the_log_gets_a_few_harmless_lines(node, client):
    run(client, r"for i = 1, 1000 do redis.log(redis.LOG_WARNING, 'line', i, '\27[2J\n') end")
    wait_until(lambda: "a script logged: line 16 ?[2J?" in node.log())
    assert "line 17" not in node.log()


# ---- Tokens ----


def test_each_command_obeys_the_rule_of_the_token(tmp_path):
    rules = rule("reader", "read", "redis") + rule("tenant", "write", "second")
    rules += rule("narrow", "write", "redis", "/redis/mine")
    pcall = "return {redis.acl_check_cmd(unpack(ARGV)), redis.pcall(unpack(ARGV))}"
    with RedisNode(tmp_path, config=rules, redis="") as node, Connection(node.port) as client:
        assert run(client, "return 1").startswith("NOAUTH")
        for name, allowed, denied in [
            ("narrow", "SET mine v,GET mine", "GET k,MSET mine w k v,KEYS *,PUBLISH c m,FLUSHDB"),
            ("reader", "GET mine,KEYS *", "SET mine w,DEL mine,PUBLISH c m,FLUSHDB"),
        ]:
            call(client, "AUTH", token_of(name))
            for request in allowed.split(","):
                verdict, reply = run(client, pcall, *request.split())
                assert verdict == 1 and "NOPERM" not in reply, request
            for request in denied.split(","):
                verdict, reply = run(client, pcall, *request.split())
                assert verdict is None and reply.startswith("NOPERM"), request
        queued = [["EVAL", pcall, "0", *request] for request in (["DEL", "mine"], ["GET", "mine"])]
        denied, read = pipeline(client, ["MULTI"], *queued, ["EXEC"])[-1]
        assert denied[1].startswith("NOPERM") and read[1] == "v"
        assert call(client, "SCRIPT", "FLUSH").startswith("NOPERM")
        call(client, "AUTH", token_of("tenant"))
        assert call(client, "EVALSHA", sha_of(pcall), "0", "GET", "mine").startswith("NOPERM")


# ---- The sandbox ----


def test_a_script_has_no_files_modules_or_bytecode(client):
    names = "io os package require module debug dofile loadfile print newproxy getfenv setfenv"
    for name in names.split():
        assert f"nonexistent global variable '{name}'" in run(client, f"return {name}")
    assert run(client, "return {type(string.dump), type(('').dump)}") == ["nil", "nil"]
    chunk = b"\x1bLuaQ\x00\x01\x04\x08\x04\x08\x00"
    for script in "loadstring(ARGV[1])", "load(function() return table.remove(ARGV) end)":
        assert run(client, f"return select(2, {script})", chunk) == "bytecode is not allowed"
    assert "bytecode is not allowed" in run(client, chunk)


def test_a_script_leaves_nothing_for_the_next(client):
    probe = """return {('a'):upper(), cjson.encode(1 / 3), type(rawget(_G, 'left')), #redis,
        type(getmetatable('').__call), collectgarbage('count'), redis.call('GET', 'none')}"""
    before = run(client, probe)
    assert before[:5] == ["A", "0.33333333333333", "nil", 0, "nil"]
    meddle = """
        getmetatable('').__index.upper = string.lower
        getmetatable('').__call = type
        cjson.encode_number_precision(1)
        select(2, pairs(_G)).left = 1
        table.insert(redis, 1)
        collectgarbage('stop')
        redis.setresp(3)
        return {('A'):upper(), left}"""
    assert run(client, meddle) == ["a", 1]
    assert run(client, probe) == before
    draws = [
        run(client, f"{seed} return math.random(1e9)") for seed in ["math.randomseed(1)", ""] * 2
    ]
    assert draws[0] == draws[2] and draws[1] != draws[3]


NESTED = "local t = {} for i = 1, 10000 do t = {t} end "


@pytest.mark.parametrize(
    ("script", "error"),
    [
        ("local function f() return ('a'):gsub('.', f) end f()", "C stack overflow"),
        ("local function f() coroutine.wrap(f)() end f()", "C stack overflow"),
        ("local function f() return 1 + f() end f()", "stack overflow"),
        ("assert(loadstring(('('):rep(1e5)))", "too many syntax levels"),
        ("return ('a'):rep(1e5):match(('a?'):rep(1e5))", "pattern too complex"),
        ("return unpack({}, -2, 2 ^ 31 - 1)", "too many results"),
        ("return unpack({}, -2 ^ 31, 2 ^ 31 - 1)", "too many results"),
        (NESTED + "cjson.encode_max_depth(1e9) cjson.encode(t)", "excessive nesting"),
        ("cjson.decode_max_depth(1e9) cjson.decode(('['):rep(1e6))", "too many nested"),
        (r"cmsgpack.unpack(('\145'):rep(1e6))", "too many values"),
        (r"cmsgpack.unpack('\221\255\255\255\255')", "Missing bytes"),
        (r"struct.unpack('bc0', '\255a')", "data string too short"),
        ("struct.unpack(('b'):rep(1e5), ('a'):rep(1e5))", "too many results"),
        ("error({})", "unknown error"),
        ("coroutine.yield()", "attempt to yield"),
    ],
)
def test_deep_and_malformed_input_is_an_ordinary_error(client, script, error):
    assert error in run(client, script)


def test_a_cyclic_result_ends_at_a_depth(node):
    lines = lines_of(node, 'EVAL "local t = {} t[1] = t return t" 0\n')
    assert lines == [b"*1"] * 1000 + [b"-ERR reached lua stack limit"]


# ---- Limits ----


def assert_stopped(client, subscriber, script, error, meanwhile=lambda: None):
    call(client, "DEL", "written")
    call(subscriber, "SUBSCRIBE", "c")
    effects = "redis.call('SET', 'written', 1) redis.call('PUBLISH', 'c', 'early') "
    client.send("EVAL", effects + script, "0")
    meanwhile()
    assert plain(client.receive()).startswith(error)
    assert pipeline(client, ["EXISTS", "written"], ["PUBLISH", "c", "late"])[0] == 0
    assert plain(subscriber.receive())[-1] == "late"


SHARED = "local t = {1} for i = 1, 15 do t = {t, t, t, t, t, t} end "
HUNGRY = [
    "local t = {} while true do t[#t + 1] = {} end",
    "local s = 'x' while true do pcall(function() s = s .. s end) end",
    "xpcall(function() return ('x'):rep(1e9) end, function() end)",
    "coroutine.resume(coroutine.create(function() return ('x'):rep(2 ^ 31 - 1) end))",
    "local t, s = {}, ('x'):rep(1e5) for i = 1, 1e4 do t[i] = s end table.concat(t)",
    "string.gsub(('x'):rep(1e4), '.', ('y'):rep(1e5))",
    "load(function() return 'local a ' end)",
    "cjson.encode_sparse_array(false, 0) cjson.encode({[2e9] = 1})",
    SHARED + "cjson.encode(t)",
    SHARED + "cmsgpack.pack(t)",
    SHARED + "return t",
    "local t = {} t[1], t[2] = t, t return t",
    "struct.pack(('x'):rep(1.5e6))",
    "local t, s = {}, ('1'):rep(1e6) for i = 1, 7000 do t[i] = s end math.max(unpack(t))",
    "redis.call('SETRANGE', 'long', 5e6, 'x') redis.pcall('GET', 'long')",
]


@pytest.mark.parametrize("script", HUNGRY)
def test_the_memory_limit(client, other, script):
    assert_stopped(client, other, script, TOO_LARGE)


def test_garbage_is_collected_while_a_script_runs(client):
    assert run(client, "for i = 1, 2e5 do local t = {tostring(i), ('x'):rep(i % 999)} end") is None


@pytest.mark.parametrize("command", ["'SET', 'k'", "'PUBLISH', 'elsewhere'"])
def test_the_limit_on_writes_and_messages(client, other, command):
    script = f"local s = ('x'):rep(2e5) while true do redis.pcall({command}, s) end"
    assert_stopped(client, other, script, TOO_MUCH)


def test_commands_that_change_nothing_count_as_writes(tmp_path):
    config, redis = 'memory_max = "80MB"', OPEN + "script_timeout_ms = 20000"
    with RedisNode(tmp_path, config=config, redis=redis) as node, Connection(node.port) as client:
        assert run(client, "while true do redis.call('DEL', 'k') end") == f"{TOO_MUCH} 39062 times"


# ---- Long scripts ----

HASTY = "script_timeout_ms = 50\n"
ENDLESS = "while true do end"


@pytest.fixture(scope="module")
def hasty(tmp_path_factory):
    with RedisNode(tmp_path_factory.mktemp("hasty"), redis=OPEN + HASTY) as started:
        yield started


def wait_until_busy(connection):
    wait_until(lambda: call(connection, "PING").startswith("BUSY"), "BUSY")


def kill_script(node):
    with Connection(node.port) as killer:
        wait_until(lambda: call(killer, "SCRIPT", "KILL") == "OK", "the kill")


SPARSE = "local t = {" + ", ".join(f"[{2**i}] = 1" for i in range(30)) + "} "
ZEROS = r"local s = ('\0'):rep(1e6) "
SLOW = [
    "while true do end",
    "while true do pcall(function() while true do end end) end",
    "local function f() while true do end end while true do xpcall(f, f) end",
    "while true do coroutine.resume(coroutine.create(function() while true do end end)) end",
    "while true do redis.pcall('GET', 'n') end",
    ZEROS + "while s <= s do end",
    ZEROS + "coroutine.wrap(function() while s <= s do end end)()",
    ZEROS + "local t = {} for i = 1, 1e4 do t[i] = s end table.sort(t)",
    "local s = ('a'):rep(200) s:find(('a*'):rep(50) .. 'b')",
    "local s = ('('):rep(1e6) s:gsub('%b()', '')",
    "local s = ('a'):rep(1e6) for _ in s:gmatch('[' .. ('b'):rep(1e6) .. ']') do end",
    "local s = ('a'):rep(4e6) local p = s:sub(2e6) .. 'b' while true do s:find(p, 1, true) end",
    "while true do string.rep('', 2 ^ 31 - 1) end",
    "while true do table.insert({}, -2 ^ 31, 1) end",
    SPARSE + "table.remove(t, 1)",
    SPARSE + "table.foreachi(t, math.randomseed)",
    "loadstring('local a return a' .. (' or a'):rep(1e5))",
]


@pytest.mark.parametrize("script", SLOW)
def test_any_script_can_be_killed(hasty, script):
    with Connection(hasty.port) as client, Connection(hasty.port) as subscriber:
        before = hasty.cpu_seconds()
        assert_stopped(client, subscriber, script, KILLED, lambda: kill_script(hasty))
        assert hasty.cpu_seconds() - before < 0.5


BUSY = """
    local function now() local t = redis.call('TIME') return t[1] * 1000 + t[2] / 1000 end
    local stop = now() + ARGV[1]
    while now() < stop do end
    return redis.call('INCR', KEYS[1])"""


def test_a_kill_undoes_the_whole_multi(hasty):
    with Connection(hasty.port) as client:
        pipeline(client, ["MULTI"], ["INCR", "shared"], ["EVAL", ENDLESS, "0"])
        client.send("EXEC")
        kill_script(hasty)
        reply = plain(client.receive())
        assert reply.startswith("EXECABORT") and KILLED in reply
        assert call(client, "EXISTS", "shared") == 0


def test_a_script_finishes_however_long_it_takes(tmp_path):
    with (
        RedisNode(tmp_path, config="acknowledge_within_ms = 2000", redis=OPEN + HASTY) as node,
        Connection(node.port) as client,
    ):
        assert run(client, BUSY, "2100", keys=["done"]) == 1
        assert node.log().count("other clients get BUSY") == 1


@pytest.mark.parametrize("command", ["EVAL", "EVAL_RO"])
def test_other_clients_get_busy(hasty, command):
    with Connection(hasty.port) as client, Connection(hasty.port) as queuing:
        pipeline(queuing, ["MULTI"], ["SET", "queued", "1"])
        client.send(command, ENDLESS, "0")
        with Connection(hasty.port) as other:
            wait_until_busy(other)
            for request in "GET k", "SET k v", "INFO", "WATCH k", "SCRIPT FLUSH", "SUBSCRIBE c":
                assert call(other, *request.split()).startswith("BUSY "), request
            assert "proto" in call(other, "HELLO", "2")
            assert pipeline(other, ["MULTI"], ["DISCARD"], ["UNWATCH"]) == ["OK"] * 3
            assert call(queuing, "EXEC").startswith(
                "EXECABORT Transaction discarded because of: BUSY"
            )
            assert pipeline(other, ["SCRIPT", "KILL"], ["EXISTS", "queued"]) == ["OK", 0]
        assert plain(client.receive()).startswith(KILLED)


def test_waiting_clients_outlast_a_busy_script(hasty):
    with (
        Connection(hasty.port) as client,
        Connection(hasty.port) as popping,
        Connection(hasty.port) as other,
    ):
        with Connection(hasty.port) as leaving:
            for each in leaving, popping:
                each.send("BLPOP", "jobs", "0")
            wait_until(lambda: call(other, "CLIENT", "LIST").count("flags=b") == 2)
            client.send("EVAL", f"redis.call('RPUSH', 'jobs', 'undone') {ENDLESS}", "0")
            wait_until_busy(other)
        assert call(other, "PING").startswith("BUSY")
        assert call(other, "SCRIPT", "KILL") == "OK"
        wait_until(lambda: call(other, "CLIENT", "LIST").count("flags=b") == 1)
        call(other, "RPUSH", "jobs", "kept")
        assert plain(popping.receive()) == ["jobs", "kept"]


def test_only_tokens_that_may_write_can_keep_a_node_busy_or_kill(tmp_path):
    rules = rule("reader", "read", "redis") + rule("tenant", "write", "second")
    rules += rule("writer", "write", "redis")
    redis = HASTY + 'databases = ["redis", "second"]'
    with RedisNode(tmp_path, config=rules, redis=redis) as node, Connection(node.port) as client:
        call(client, "AUTH", token_of("reader"))
        assert run(client, ENDLESS).startswith(TOO_SLOW)
        with Connection(node.port) as tenant:
            pipeline(tenant, ["AUTH", token_of("tenant")], ["SELECT", "1"])
            call(client, "AUTH", token_of("writer"))
            client.send("EVAL", ENDLESS, "0")
            wait_until_busy(tenant)
            assert call(tenant, "SCRIPT", "KILL").startswith("NOPERM")
        with Connection(node.port) as other:
            assert call(other, "SCRIPT", "KILL").startswith("NOAUTH")
            for name, reply in ("reader", "NOPERM"), ("writer", "OK"):
                assert call(other, "AUTH", token_of(name)) == "OK"
                assert call(other, "SCRIPT", "KILL").startswith(reply)
        assert plain(client.receive()).startswith(KILLED)


@pytest.mark.parametrize("config", ["", 'memory_max = "80MB"'])
def test_a_node_that_stops_undoes_a_busy_script(tmp_path, config):
    with RedisNode(tmp_path, config=config, redis=OPEN + HASTY) as node:
        with Connection(node.port) as client, Connection(node.port) as other:
            call(client, "SET", "k", "kept")
            client.send("EVAL", f"redis.call('SET', 'k', 'undone') {ENDLESS}", "0")
            wait_until_busy(other)
            node.stop()
            assert plain(client.receive()).endswith("while the node was stopping")
        with Connection(node.start().port) as client:
            assert call(client, "GET", "k") == "kept"


def test_a_script_removes_100_000_finished_jobs(tmp_path):
    fill = """for i = ARGV[1], ARGV[1] + 9999 do
        redis.call('HSET', KEYS[1] .. i, 'data', '{}') redis.call('ZADD', KEYS[1], i, i) end"""
    trim = """for _, id in ipairs(redis.call('ZRANGE', KEYS[1], 0, -1)) do
        local job = KEYS[1] .. id
        redis.call('DEL', job, job .. ':logs', job .. ':dependencies', job .. ':processed',
            job .. ':failed', job .. ':unsuccessful') end
        return redis.call('ZREMRANGEBYRANK', KEYS[1], 0, -1)"""
    keys = ["bull:order-confirmations:completed:"]
    with RedisNode(tmp_path) as node, Connection(node.port) as client:
        for first in range(0, 100_000, 10_000):
            assert run(client, fill, str(first), keys=keys) is None
        assert run(client, trim, keys=keys) == 100_000
        assert call(client, "DBSIZE") == 0


@pytest.mark.parametrize(("count", "milliseconds"), [(20, 40), (400, 2)])
def test_other_clients_are_served_during_a_pipeline_of_scripts(node, other, count, milliseconds):
    call(other, "DEL", "done")
    with Connection(node.port) as client, ThreadPoolExecutor() as pool:
        request = ["EVAL", BUSY, "1", "done", str(milliseconds)]
        replies = pool.submit(pipeline, client, *[request] * count)
        seen = [0]
        while not replies.done():
            seen.append(int(call(other, "GET", "done") or 0))
        assert replies.result() == list(range(1, count + 1))
    assert len(set(seen)) > 10


def test_the_cache_drops_the_least_recently_used_scripts(tmp_path):
    with RedisNode(tmp_path, config='memory_max = "80MB"') as node, Connection(node.port) as client:
        used, unused = (call(client, "SCRIPT", "LOAD", f"return {i}") for i in (1, 2))
        for i in range(20):
            assert run(client, f"return #'{'x' * 100_000}' + {i}") == 100_000 + i
            assert call(client, "EVALSHA", used, "0") == 1
        assert call(client, "EVALSHA", unused, "0").startswith("NOSCRIPT")
        assert call(client, "SCRIPT", "KILL").startswith("NOTBUSY")


def test_scripts_on_a_database_larger_than_memory(tmp_path):
    count, value = 30_000, "v" * 3000
    fill = "for i = ARGV[1], ARGV[1] + 99 do redis.call('SET', 'key:' .. i, ARGV[2]) end return 1"
    redis = OPEN + "script_timeout_ms = 20000"
    with (
        RedisNode(tmp_path, config='memory_max = "80MB"', redis=redis) as node,
        Connection(node.port) as client,
    ):
        for first in range(0, count, 100):
            while (reply := run(client, fill, str(first), value)) != 1:
                assert reply.startswith("TRYAGAIN")
                time.sleep(0.05)  # the cache is full until the next checkpoint
        append = "return {redis.call('APPEND', KEYS[1], 'x'), redis.call('APPEND', ARGV[1], 'x')}"
        assert run(client, append, "key:777", keys=["key:7"]) == [3001, 3001]
        assert run(client, "return redis.call('DBSIZE')") == count
        assert run(client, "return ('x'):rep(6e6)").startswith(f"{TOO_LARGE} 5000000 bytes")
        for step in "'COPY', 'key:1', 'copy:' .. i", "'SETRANGE', 'copy:' .. i, 3e5, 'x'":
            assert run(client, f"for i = 1, 1e9 do redis.call({step}) end").startswith(TOO_MUCH)
            assert call(client, "EXISTS", "copy:1") == 0
        assert node.memory("VmHWM") < count * len(value)
