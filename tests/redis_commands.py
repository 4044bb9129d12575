"""Random Redis commands, drawn from a grammar.

In a form, `(a | b)` is a choice, `[a | b]` an optional choice, and `{a}` one to three repetitions.
A lower-case word is drawn from ARGUMENTS, or is a key: `key` is usually one of the family's own.
"""

import re
from collections.abc import Callable
from random import Random

EXPIRY = "EX seconds | PX milliseconds | EXAT second | PXAT millisecond"
SIDE = "(LEFT | RIGHT)"
COMBINE = "[WEIGHTS weight weight] [AGGREGATE (SUM | MIN | MAX)]"
FORMS = {
    "string": f"""
        SET key value; SET key value [NX | XX] [GET] [{EXPIRY} | KEEPTTL]; GET key; GETDEL key
        GETSET key value; GETEX key [{EXPIRY} | PERSIST]; SETNX key value; SETEX key seconds value
        PSETEX key milliseconds value; MSET {{key value}}; MSETNX {{key value}}; MGET {{key}}
        APPEND key value; STRLEN key; GETRANGE key index index; SETRANGE key count value
    """,
    "counter": """
        SET key integer; GET key; INCR key; DECR key; INCRBY key integer; DECRBY key integer
        INCRBYFLOAT key float; APPEND key count; GETSET key integer; STRLEN key
    """,
    "hash": """
        HSET key {member value}; HMSET key {member value}; HSETNX key member value; HGET key member
        HMGET key {member}; HDEL key {member}; HGETALL key; HKEYS key; HVALS key; HLEN key
        HEXISTS key member; HSTRLEN key member; HINCRBY key member integer
        HINCRBYFLOAT key member float; HRANDFIELD key index; HSCAN key 0 [MATCH pattern]
    """,
    "list": f"""
        LPUSH key {{member}}; RPUSH key {{member}}; RPUSH key {{value}}; LPUSHX key {{member}}
        RPUSHX key {{member}}; LPOP key [count]; RPOP key [count]; LLEN key; LINDEX key index
        LRANGE key index index; LSET key index member; LREM key index member; LTRIM key index index
        LINSERT key (BEFORE | AFTER) member member; LPOS key member [RANK index] [COUNT count]
        RPOPLPUSH key key; LMOVE key key {SIDE} {SIDE}; LMPOP 2 key key {SIDE} [COUNT count]
        BLPOP {{key}} 0.002; BRPOP {{key}} 0.002; BLMOVE key key {SIDE} {SIDE} 0.002
        BRPOPLPUSH key key 0.002; BLMPOP 0.002 2 key key {SIDE} [COUNT count]
    """,
    "set": """
        SADD key {member}; SADD key {member}; SREM key {member}; SMEMBERS key; SCARD key
        SISMEMBER key member; SMISMEMBER key {member}; SMOVE key key member; SPOP key count
        SRANDMEMBER key index; (SINTER | SUNION | SDIFF) {key}; SINTERCARD 2 key key [LIMIT count]
        (SINTERSTORE | SUNIONSTORE | SDIFFSTORE) key {key}; SSCAN key 0 [MATCH pattern]
    """,
    "zset": f"""
        ZADD key {{score member}}; ZADD key [NX | XX] [GT | LT] [CH] {{score member}}
        ZADD key [NX | XX] [GT | LT] INCR score member; ZINCRBY key score member
        ZREM key {{member}}; ZSCORE key member; ZMSCORE key {{member}}; ZCARD key
        ZCOUNT key bound bound; (ZRANK | ZREVRANK) key member; ZRANDMEMBER key index
        ZRANGE key index index [REV] [WITHSCORES]; ZREVRANGE key index index [WITHSCORES]
        ZRANGE key bound bound BYSCORE [REV] [LIMIT count index] [WITHSCORES]
        (ZRANGEBYSCORE | ZREVRANGEBYSCORE) key bound bound [WITHSCORES] [LIMIT count index]
        ZRANGESTORE key key index index [REV]; ZREMRANGEBYRANK key index index
        ZREMRANGEBYSCORE key bound bound; (ZPOPMIN | ZPOPMAX) key [count]
        ZMPOP 2 key key (MIN | MAX) [COUNT count]; (BZPOPMIN | BZPOPMAX) {{key}} 0.002
        (ZUNION | ZINTER) 2 key key {COMBINE} [WITHSCORES]; ZDIFF 2 key key [WITHSCORES]
        (ZUNIONSTORE | ZINTERSTORE) key 2 key key {COMBINE}; ZDIFFSTORE key 2 key key
        ZINTERCARD 2 key key [LIMIT count]; ZSCAN key 0 [MATCH pattern]
    """,
    # Lexicographic ranges are defined only if all scores are equal, so these keys have no others.
    "lex": """
        ZADD own {0 member}; ZLEXCOUNT own edge edge; ZREMRANGEBYLEX own edge edge
        (ZRANGEBYLEX | ZREVRANGEBYLEX) own edge edge [LIMIT count index]
        ZRANGE own edge edge BYLEX [REV] [LIMIT count index]
    """,
    "stream": """
        XADD key id {member value}; XADD key [NOMKSTREAM] [MAXLEN count] id {member value}
        XLEN key; XRANGE key (- | position) (+ | position) [COUNT count]
        XREVRANGE key (+ | position) (- | position) [COUNT count]
        XTRIM key (MAXLEN count | MINID position)
        XREAD [COUNT count] STREAMS key key position position
    """,
    "keys": """
        DEL {key}; UNLINK key; EXISTS {key}; TYPE key; RENAME key key; RENAMENX key key
        COPY key key [REPLACE]; KEYS pattern; DBSIZE; TOUCH {key}; SCAN 0 [MATCH pattern]
        SCAN 0 COUNT 2 TYPE (STRING | HASH | LIST | SET | ZSET); ECHO value; PING [value]
    """,
    "expiry": """
        EXPIRE key seconds [NX | XX | GT | LT]; PEXPIRE key milliseconds [NX | XX | GT | LT]
        EXPIREAT key second; PEXPIREAT key millisecond; EXPIRE key -1; PEXPIREAT key 1
        PERSIST key; TTL key; PTTL key; EXPIRETIME key; PEXPIRETIME key
    """,
}
TYPED = ["string", "counter", "hash", "list", "set", "zset", "stream"]
BINARY = b"\x00\xff\r\n/*"
INVALID = [b"", b"x", b"-1", b"1.5", b" 1", b"99999999999999999999"]


def one_of(*choices: object) -> Callable[[Random], object]:
    return lambda random: random.choice(choices)


# Fractions are exact in binary, and no key expires during a test.
ARGUMENTS: dict[str, Callable[[Random], object]] = {
    "value": one_of("", "a", "hello", "7", "-3", "007", "2.5", "é", BINARY, "long" * 100),
    "member": one_of("", "a", "b", "c", "d", "ab", "1", "10", "é", BINARY),
    "integer": one_of(0, 1, -1, 5, -17, 1000, 2**40),
    "float": one_of(0, 1, -2, 0.5, -0.25, "1e3"),
    "weight": one_of(1, 2, -1),
    "score": one_of(0, 1, 1, 2, -3, 0.5, 2.25, "1e3", "inf", "-inf"),
    "bound": one_of("-inf", "+inf", 0, 1, "(1", 2.25, "(2.25", -3, 1000),
    "edge": one_of("-", "+", "[a", "(a", "[c", "(d", "[", "[1"),
    "index": lambda random: random.randint(-6, 6),
    "count": lambda random: random.randint(0, 5),
    "pattern": one_of("*", "s*", "*:1", "?", "[a-c]*", "[^s]*", "*\\*", "a"),
    "id": lambda random: f"{random.randint(0, 60)}-{random.choice('012*')}",
    "position": lambda random: f"{random.randint(0, 60)}{random.choice(['', '-1'])}",
    "seconds": lambda random: random.randrange(10**5, 10**8),
    "milliseconds": lambda random: random.randrange(10**8, 10**11),
    "second": lambda random: random.randrange(4 * 10**9, 5 * 10**9),
    "millisecond": lambda random: random.randrange(4 * 10**12, 5 * 10**12),
}


def keys_of(family: str) -> list[bytes]:
    return [f"{family}:".encode() + suffix for suffix in (b"1", b"2", BINARY)]


class Generator:
    def __init__(self, seed: int, families: list[str]) -> None:
        self.random = Random(seed)
        self._forms = [
            (family, re.findall(r"[][(){}|]|[^][(){}|\s]+", form))
            for family in families
            for form in re.split(r"[;\n]", FORMS[family].strip())
        ]
        self._typed = [family for family in TYPED if family in families] or TYPED

    def key(self, family: str = "") -> bytes:
        if family not in TYPED or self.random.random() < 0.05:
            family = self.random.choice(self._typed)
        return self.random.choice(keys_of(family))

    def command(self) -> list[bytes]:
        """Returns a command. One in 25 has a missing, additional or invalid argument."""
        family, tokens = self.random.choice(self._forms)
        words = self._expand(tokens, family)
        # A damaged timeout could block for long, and a damaged score would break the order.
        if self.random.random() < 0.04 and not words[0].startswith(b"B") and family != "lex":
            position = self.random.randint(1, len(words))
            if self.random.random() < 0.3 and len(words) > 1:
                words.pop()
            else:
                words[position : position + 1] = [self.random.choice(INVALID)]
        return words

    def _expand(self, tokens: list[str], family: str) -> list[bytes]:
        words: list[bytes] = []
        rest = iter(tokens)
        for token in rest:
            if token not in "([{":
                words.append(self._word(token, family))
                continue
            choices: list[list[str]] = [[]]
            depth = 1
            for inner in rest:
                depth += (inner in "([{") - (inner in ")]}")
                if depth == 0:
                    break
                if inner == "|" and depth == 1:
                    choices.append([])
                else:
                    choices[-1].append(inner)
            least, most = {"(": (1, 1), "[": (0, 1), "{": (1, 3)}[token]
            for _ in range(self.random.randint(least, most)):
                words += self._expand(self.random.choice(choices), family)
        return words

    def _word(self, token: str, family: str) -> bytes:
        if token == "key":
            return self.key(family)
        if token == "own":
            return self.random.choice(keys_of(family))
        word = ARGUMENTS[token](self.random) if token.islower() else token
        return word if isinstance(word, bytes) else str(word).encode()
