"""Runs the same scripts in Redis and in a node, and compares the replies with their types.

REJOIN_REDIS_SEEDS=FIRST..LAST runs other seeds.
"""

import os
import random
from contextlib import ExitStack

import pytest
from redis_servers import RedisNode, redis_server
from resp import Connection

FIRST, LAST = map(int, os.environ.get("REJOIN_REDIS_SEEDS", "1..2").split(".."))
CASES = 1000

# Describes results exactly, which the conversion to a reply would not.
SHOW = """local function show(...)
    local parts = {}
    for i = 1, select('#', ...) do
        local value, text = select(i, ...)
        if type(value) == 'table' then
            local entries = {}
            for k, v in pairs(value) do entries[#entries + 1] = show(k, v) end
            table.sort(entries)
            text = '{' .. table.concat(entries, ';') .. '}'
        elseif value ~= value then text = 'nan'
        elseif type(value) == 'number' then text = ('%.17g'):format(value)
        elseif type(value) == 'string' then text = '"' .. value .. '"'
        else text = tostring(value) end
        parts[i] = text
    end
    return table.concat(parts, ',')
end """

SCRIPTS = r"""
return {1, 2.9, -2.9, 'a', true, false, {}, {{1}}, nil, 5}
return {{ok = 'a\r\nb'}, {err = 'A b'}, {double = 1.5}, {big_number = '12'}, type, cjson.null}
return {{map = {a = 1}}, {set = {a = 1}}, {verbatim_string = {format = 'md', string = 'x'}}}
redis.setresp(3) return {true, false}
return {redis.error_reply('a'), redis.error_reply('-A b\r\n'), redis.error_reply()}
return {redis.status_reply('a'), redis.status_reply(1), redis.sha1hex('a'), redis.sha1hex(1)}
return {redis.pcall(), redis.pcall('nope'), redis.pcall('get'), redis.pcall('get', {})}
return {pcall(redis.call, 'nope')}
return {xpcall(function() redis.call('nope') end, function(e) return e.err end)}
return {redis.call('echo', 0.1), redis.call('echo', 2^53), redis.call('echo', 1e17)}
return {redis.call('echo', -1/0), redis.replicate_commands(), redis.set_repl(redis.REPL_NONE)}
error('x')
error()
error({err = 'A b'})
local function f() error('x', 2) end f()
x = 1
return x
redis.call = 1
string.x = 1
rawset(_G, 'x', 1)
setmetatable(_G, {})
x x
redis.call('multi')
redis.sha1hex()
redis.log(1)
redis.log('a', 'b')
redis.log(9, 'b')
redis.setresp(4)
redis.set_repl(9)
redis.acl_check_cmd('nope')
return ('x'):bad()
return string.rep()
table.sort({1, 'a'})
table.insert({}, 1, 2, 3)
return unpack({}, 1, 1e6)
cjson.encode_max_depth(0)
cjson.encode_max_depth(1, 2)
cjson.encode()
cjson.encode({[1] = 1, [100] = 1})
cjson.encode({[true] = 1})
cjson.encode(type)
cjson.encode(1 / 0)
cjson.decode_max_depth(1) cjson.decode('[[1]]')
cjson.decode_invalid_numbers(false) cjson.decode('0x10')
cmsgpack.pack()
cmsgpack.unpack_one('a', 5)
struct.pack('!3')
struct.pack('i33', 1)
struct.pack('c3', 'a')
struct.pack('bb', 1)
struct.size('s')
struct.unpack('b', 'a', 0)
"""

EXPRESSIONS = r"""
type(rawget(_G, 'redis')), rawget(_G, 'x'), _VERSION, redis.LOG_WARNING, redis.REPL_ALL
math.randomseed(7), math.random(), math.random(10), math.random(-5, 5), pcall(math.random, 0)
loadstring('return 1 + ...')(2), loadstring('x x')
load(function() return nil end)()
coroutine.wrap(function(a) coroutine.yield(redis.call('ping'), a) end)(1)
('ab'):rep(3), ('ab'):rep(0), ('ab'):rep(-1), ('ab'):rep(200):len(), unpack({1, 2, 3}, -1, 2)
(function(t) table.insert(t, 2, 'x') table.insert(t, 9, 'y') return t end)({1, 2, 3})
(function(t) return table.remove(t, 1), table.remove(t), t, table.remove(t, 7) end)({1, 2, 3})
(function(t) table.sort(t) return t end)({'b', 'c', 'a'})
('abc'):gsub('%w', {a = 1, b = false}), ('abc'):gsub('()(.)', function(i, c) return c:rep(i) end)
cjson.encode_sparse_array(true), cjson.encode({[100] = 1}), cjson.encode({[3] = 1})
cjson.new().encode_number_precision(3), cjson.encode(1 / 3)
cjson.encode_invalid_numbers('null'), cjson.encode({1 / 0})
cmsgpack.unpack_limit('abc', 2), cmsgpack.unpack_limit('abc', 0, 1), cmsgpack.unpack_one('abc', 2)
cmsgpack.pack(('x'):rep(31), ('x'):rep(32), ('x'):rep(256), ('x'):rep(65536))
cmsgpack.pack(type, 1 / 0, {[2] = 1})
struct.unpack('Bc0s', '\2abcd\0'), struct.unpack('b', 'abc', 3)
"""

NUMBERS = ["0", "1", "-1", "0.5", "1.5", "2.5", "-0.1", "1 / 3", "1e15", "123456789012345678"]
NUMBERS += [
    f"{sign}2 ^ {n} {off}"
    for sign in "- "
    for n in (5, 7, 8, 15, 16, 31, 32, 40)
    for off in ("", "- 1")
]


def joined(rng, pieces, most):
    return "".join(rng.choices(pieces, k=rng.randint(0, most)))


def lua_value(rng, depth=0):
    """Objects have one key, since the order of several is unspecified."""
    kind = rng.randrange(6 if depth < 3 else 3)
    if kind == 0:
        return rng.choice(NUMBERS)
    if kind == 1:
        return "'" + joined(rng, ["a", "/", '"', r"\\", r"\n", r"\000", r"\127", r"\200"], 5) + "'"
    if kind == 2:
        return rng.choice(["true", "false", "cjson.null"])
    if kind == 3:
        key = rng.choice(["1", "3", "0", "1.5", "20", "'k'"])
        return f"{{[{key}] = {lua_value(rng, depth + 1)}}}"
    size = rng.choice([0, 1, 2, 3, 16])
    return "{" + ", ".join(lua_value(rng, depth + 1 + size // 8) for _ in range(size)) + "}"


def pattern_case(rng):
    items = "a a b . %a %d %W %s %z [ab] [^a] [a-c] []] [%d-] ( ) () (a) (.-) * + - ? ^ $ % [ ]"
    pattern = joined(rng, [*items.split(), "%b()", "%f[%w]", "%1", "%2", "%.", "\0"], 5)
    position = rng.randint(-9, 9)
    expression = rng.choice(
        [
            "s:find(p)",
            f"s:find(p, {position})",
            f"s:find(p, {position}, true)",
            f"s:match(p, {position})",
            "s:gsub(p, r)",
            f"s:gsub(p, r, {position})",
            "(function(t) for a, b in s:gmatch(p) do t[#t + 1] = {a, b} end return t end)({})",
        ]
    )
    replacement = joined(rng, ["x", "%0", "%1", "%2", "%%", "%x"], 3)
    return expression, joined(rng, "aaabbc1 ().]-\0", 8), pattern, replacement


def json_case(rng):
    if rng.random() < 0.5:
        return (f"cjson.encode({lua_value(rng)}), cjson.decode(cjson.encode({lua_value(rng)}))",)
    words = r'[ ] { } , : {"a": "a" " 1 -2.5e3 0x1f 01 + - . nan inf true nul null \ \n \q'
    tokens = words.split()
    tokens += [" ", '"\\u00e9\\u20ac\\u0000"', '"\\ud83d\\ude00"', "\\ud83d", "\\u12", "\0"]
    return "cjson.decode(s)", joined(rng, tokens, 5)


def message_pack_case(rng):
    if rng.random() < 0.5:
        return (
            f"cmsgpack.pack({lua_value(rng)}), cmsgpack.unpack(cmsgpack.pack({lua_value(rng)}))",
        )
    tags = [0, 0, 1, 1, 0x7F, 0x91, 0x92, 0xA1, 0xFF, *range(0xC0, 0xDE)]
    return "cmsgpack.unpack(s)", bytes(rng.choices(tags, k=rng.randint(0, 10)))


def struct_case(rng):
    options = "< > ! !2 !4 x b B h H i I i3 I2 l L T f d s c c2 c0"
    layout = joined(rng, options.split(), 4)
    values = ", ".join(rng.choices(NUMBERS, k=4))
    expression = rng.choice([f"struct.pack(p, {values})", "struct.unpack(p, s)", "struct.size(p)"])
    return expression, bytes(rng.choices([0, 1, 2, 0x80, 0xFF], k=rng.randint(0, 24))), layout


def bit_case(rng):
    names = "tobit bnot band bor bxor lshift rshift arshift rol ror bswap"
    first, second = rng.choices([number for number in NUMBERS if "678" not in number], k=2)
    hexadecimal = f"bit.tohex({first}), bit.tohex({first}, {rng.randint(-10, 10)})"
    return (f"bit.{rng.choice(names.split())}({first}, {second}), {hexadecimal}",)


@pytest.fixture(scope="module")
def ports(tmp_path_factory):
    folder = tmp_path_factory.mktemp("libraries")
    with redis_server(folder / "redis") as port, RedisNode(folder) as node:
        yield port, node.port


@pytest.fixture
def compare(ports, request):
    def run(script, *arguments, is_fresh=False):
        if is_fresh:  # Redis keeps the settings of cjson until then
            connections[0].call("SCRIPT", "FLUSH")
        expected, actual = (each.call("EVAL", script, "0", *arguments) for each in connections)
        if actual != expected:
            differences.append(f"{script.removeprefix(SHOW)} {arguments}\n  {expected}\n  {actual}")

    differences = []
    with ExitStack() as stack:
        protocol = getattr(request, "param", 2)
        connections = [stack.enter_context(Connection(port, protocol)) for port in ports]
        connections[0].call("SCRIPT", "FLUSH")
        yield run
    assert not differences, "\n".join(differences[:20])


@pytest.mark.parametrize("compare", [2, 3], indirect=True)
def test_conversions_and_errors(compare):
    for script in SCRIPTS.strip().splitlines():
        compare(script, is_fresh=True)
    for shebang in "lua", "lua\n", "x\n", "lua a=b\n", "lua flags=a\n", "lua flags=allow-oom\n":
        compare(f"#!{shebang}error('x')")
    for expression in EXPRESSIONS.strip().splitlines():
        compare(f"{SHOW}return show({expression})", is_fresh=True)


@pytest.mark.parametrize("version", [2, 3])
def test_replies_of_commands(compare, version):
    requests = "FLUSHDB,SET k v,GET k,GET no,MGET k no,TYPE k,HSET h f v,HGETALL h,SADD s a"
    requests += ",SMEMBERS s,ZADD z 1.5 a inf b,ZSCORE z b,ZRANGE z 0 -1 WITHSCORES,LPOP no 1"
    requests += ",XADD x 1-1 f v,XREAD STREAMS x 0"
    for request in requests.split(","):
        script = f"{SHOW}redis.setresp({version}) return show(redis.call(unpack(ARGV)))"
        compare(script, *request.split())


@pytest.mark.parametrize("seed", range(FIRST, LAST + 1))
@pytest.mark.parametrize(
    "case", [pattern_case, json_case, message_pack_case, struct_case, bit_case]
)
def test_random_calls(compare, case, seed):
    rng = random.Random(seed)
    for _ in range(CASES):
        expression, *arguments = case(rng)
        compare(f"{SHOW}local s, p, r = unpack(ARGV) return show({expression})", *arguments)
