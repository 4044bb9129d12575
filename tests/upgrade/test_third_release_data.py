"""The kinds of data that release 0.2.0 added, in stores and backups."""

import random
import shutil
from base64 import b64decode, b64encode

import pytest
from backed_up import WITH_HISTORY, BackedUp
from fake_s3 import FakeS3
from fleet import DURABLE, Member, of_every_type
from real_nodes import PROGRAM, put, wait_until
from resp import Connection

FULL = 'history = "full"'
REDIS = '[redis]\nlisten = "127.0.0.1:0"\ndatabases = ["s"]\nrequire_token = false\n'
INDEX = {
    "path": "/notes/*",
    "fields": {"by": "/by"},
    "text": ["/body"],
    "vector": {"path": "/embedding", "dimensions": 2},
}
BODY = "Payments for the Foldbox™ at Café Müller, 東京"
HOUR_MS = 3_600_000


@pytest.fixture
def programs(third_release):
    return {"old": third_release, "new": PROGRAM}


def redis_of(node):
    return Connection(int(node.ask("status")["redis"].rpartition(":")[2]))


def plain(reply):
    if isinstance(reply.value, tuple):
        return [plain(element) for element in reply.value]
    assert reply.kind != "-", reply
    return reply.value


def content_of(tag):
    """An attachment of two chunks."""
    return random.Random(tag).randbytes(90_000)


def write_redis_keys(node, tag):
    with redis_of(node) as redis:
        for command in [
            ["SET", f"{tag}:string", b"\xff", "EX", "3600"],
            ["SET", b"\xfe" + tag.encode(), "binary key"],
            ["SET", f"{tag}:counter", "40"],
            ["INCRBY", f"{tag}:counter", "2"],
            ["HSET", f"{tag}:hash", "field", "value"],
            ["RPUSH", f"{tag}:list", "a", "b"],
            ["SADD", f"{tag}:set", "member"],
            ["ZADD", f"{tag}:zset", "1.5", "member"],
            ["XADD", f"{tag}:stream", "7-1", "field", "value"],
        ]:
            plain(redis.call(*command))


def check_redis_keys(node, tag):
    with redis_of(node) as redis:
        wait_until(lambda: redis.call("EXISTS", "key").kind != "-", "the end of LOADING")
        for command, expected in [
            (["GET", f"{tag}:string"], b"\xff"),
            (["GET", b"\xfe" + tag.encode()], b"binary key"),
            (["GET", f"{tag}:counter"], b"42"),
            (["HGETALL", f"{tag}:hash"], [b"field", b"value"]),
            (["LRANGE", f"{tag}:list", "0", "-1"], [b"a", b"b"]),
            (["SMEMBERS", f"{tag}:set"], [b"member"]),
            (["ZSCORE", f"{tag}:zset", "member"], b"1.5"),
            (["XRANGE", f"{tag}:stream", "-", "+"], [[b"7-1", [b"field", b"value"]]]),
        ]:
            assert plain(redis.call(*command)) == expected, command
        assert 0 < int(plain(redis.call("TTL", f"{tag}:string"))) <= 3600


def write_everything(node, tag):
    """Returns once it is durable."""
    node.ask("create_index", space="s", index="notes", definition=INDEX)
    write_redis_keys(node, tag)
    uploaded = node.ask("upload", space="s", data=b64encode(content_of(tag)).decode())
    note = {"by": tag, "body": BODY, "embedding": [3, 4], "file": uploaded["reference"]}
    ops = [
        *of_every_type(tag),
        put(f"/notes/{tag}", note),
        {"op": "expire", "path": f"/notes/{tag}", "in_ms": HOUR_MS},
        {"op": "add_score", "path": "/board", "member": tag, "amount": 2},
    ]
    node.ask("apply", space="s", ops=ops, once={"client": tag, "number": 1}, wait=DURABLE)


def search(node, **query):
    hits = node.ask("search", space="s", index="notes", timeout_ms=60_000, **query)["hits"]
    return sorted(hit["value"]["by"] for hit in hits)


def check_everything(node, tags):
    assert not node.ask("status")["set_aside_store"], node.log()
    assert search(node, text="payment cafe", match="all") == sorted(tags)
    assert search(node, vector=[1, 1]) == sorted(tags)
    assert node.get("/board") == {"$sorted_set": [{"member": t, "score": 2} for t in sorted(tags)]}
    for tag in tags:
        check_redis_keys(node, tag)
        assert search(node, filter={"by": tag}) == [tag]
        reference = node.get(f"/notes/{tag}/file")
        file = node.ask("download", space="s", reference=reference, timeout_ms=60_000)
        assert b64decode(file["data"]) == content_of(tag)
        once = {"client": tag, "number": 1}
        assert node.ask("apply", space="s", ops=[put("/again", 1)], once=once)["repeated"]


def contents(node):
    events = node.ask("history", space="s", limit=1000)["events"]
    expiries = [{"path": f"/notes/{tag}", "as": "expiry"} for tag in node.get("/notes")]
    return {
        "hash": node.hashes()["s"],
        "state": node.get("/"),
        "expiries": node.ask("read", space="s", paths=expiries)["results"],
        "events": [(one["event"], one["time_ms"], len(one["writes"])) for one in events],
    }


@pytest.mark.parametrize(
    ("end", "history"),
    [(Member.stop, FULL), (Member.kill, 'history = "window"\nhistory_days = 9')],
    ids=["stopped", "killed"],
)
def test_a_store_is_opened_whole_and_goes_back_unconverted(fleet, third_release, end, history):
    node = fleet.add("a", REDIS, third_release, history)
    tags = ["checkpointed"]
    write_everything(node, tags[0])
    node.stop()
    assert node.sql("PRAGMA user_version") == [(5,)]
    node.start()
    for tag, program in [("up", PROGRAM), ("down", third_release), ("again", PROGRAM)]:
        tags.append(tag)
        write_everything(node, tag)
        check_everything(node, tags)
        before = contents(node)
        end(node)
        node.start_as(program)
        assert contents(node) == before
        check_everything(node, tags)


@pytest.mark.parametrize(("builder", "user"), [("old", "new"), ("new", "old")])
def test_an_index_of_the_other_release_answers_like_a_rebuilt_one(fleet, programs, builder, user):
    """Index files hold tokens, so a change to the tokenizer must not reuse them."""

    def answers():
        queries = ["foldbox", "foldboxtm", "pay*", "paym*", "payments", "muller", "東京"]
        return {text: search(node, text=text, match="fts5") for text in queries}

    node = fleet.add("a", REDIS, programs[builder])
    write_everything(node, "note")
    assert answers()["payments"] == ["note"]
    node.stop()
    node.start_as(programs[user])
    inherited = answers()
    node.stop()
    shutil.rmtree(node.directory / "rejoin.search")
    node.start()
    assert inherited == answers()


def test_a_chain_of_backups_is_continued_and_restored_by_both(tmp_path, programs):
    with FakeS3() as s3:
        config = WITH_HISTORY + REDIS
        node = BackedUp(tmp_path, s3.endpoint, "a", config, programs["old"])
        node.change(encryption_secret="5a" * 32)
        with node:
            tags, kinds = [], []
            for tag, side in [("first", "old"), ("second", "new"), ("third", "old")]:
                node.stop()
                node.program = programs[side]
                node.start()
                tags.append(tag)
                write_everything(node, tag)
                kinds.append(node.upload()[0])
            assert kinds == ["full", "incremental", "incremental"]
            before = contents(node)
            for node.program in programs.values():
                assert len(node.listed()) == 3
                node.restore()
                assert contents(node) == before
                check_everything(node, tags)
