"""`rejoin import-redis` against a real Redis."""

import subprocess

import pytest
from http_client import make_certificate, rule, token_of
from real_nodes import PROGRAM, Node
from redis_calls import call, pipeline
from redis_servers import RedisNode, redis_server
from resp import Connection


def import_redis(*arguments):
    command = [PROGRAM, "import-redis", *map(str, arguments)]
    return subprocess.run(command, capture_output=True, text=True)


@pytest.fixture
def source_port(tmp_path):
    with redis_server(tmp_path / "redis") as port:
        yield port


def contents(client):
    reads = {
        "string": ["GET"],
        "hash": ["HGETALL"],
        "list": ["LRANGE", "0", "-1"],
        "set": ["SMEMBERS"],
        "zset": ["ZRANGE", "0", "-1", "WITHSCORES"],
        "stream": ["XRANGE", "-", "+"],
    }
    found = {}
    for key in (reply.value for reply in client.call("KEYS", "*").value):
        kind = call(client, "TYPE", key)
        value = client.call(reads[kind][0], key, *reads[kind][1:]).value
        if kind == "hash":
            value = dict(zip(value[::2], value[1::2], strict=True))
        found[key] = kind, set(value) if kind == "set" else value
    return found


def test_all_types_and_ttls_are_copied_and_the_import_can_be_repeated(tmp_path, source_port):
    with RedisNode(tmp_path) as node, Connection(source_port) as old, Connection(node.port) as new:
        for size in 1, 500, 1234:
            for i in map(str, range(size)):
                pipeline(
                    old,
                    ["HSET", f"hash{size}", i, "v" * 200],
                    ["RPUSH", f"list{size}", i],
                    ["SADD", f"set{size}", i],
                    ["ZADD", f"zset{size}", f"{i}.1", i],
                    ["XADD", f"stream{size}", "*", "n", i],
                    ["SET", f"string{i}", i],
                )
        call(old, "SET", b"\xff\0", b"\xfe\r\n", "EX", "5000")
        call(old, "EXPIRE", "list1234", "7000")
        call(new, "SET", "list1", "another type", "EX", "100")
        for _ in range(2):
            done = import_redis(f"redis://127.0.0.1:{source_port}", f"127.0.0.1:{node.port}")
            assert done.returncode == 0 and done.stdout.startswith("copied 1250 keys"), done
            assert contents(new) == contents(old)
        for key in b"\xff\0", "list1234", "list1":
            assert abs(call(new, "PEXPIRETIME", key) - call(old, "PEXPIRETIME", key)) < 5000


def test_keys_beyond_the_limits_are_named_and_the_others_are_copied(tmp_path, source_port):
    with RedisNode(tmp_path) as node, Connection(source_port) as old, Connection(node.port) as new:
        call(old, "MSET", "large", "x" * 17_000_000, "k" * 5000, "v", "small", "v")
        call(old, "HSET", "fields", "fine", "v" * 70_000, "f" * 5000, "v")
        pipeline(old, ["SELECT", "3"], ["SET", "elsewhere", "v"])
        done = import_redis(f"127.0.0.1:{source_port}", f"127.0.0.1:{node.port}")
        assert done.returncode == 1 and "3 failed" in done.stdout
        assert '"large": a value exceeds' in done.stderr and "keys in db3" in done.stderr
        assert call(new, "KEYS", "*") == ["small"]
        swapped = import_redis(f"127.0.0.1:{node.port}", f"127.0.0.1:{source_port}")
        assert swapped.returncode == 1 and "not a Rejoin node" in swapped.stderr


def test_passwords_tokens_and_tls(tmp_path, source_port):
    make_certificate(tmp_path)
    config = rule("app", "write") + '[redis]\nlisten = "127.0.0.1:0"\n'
    config += f'certificate_file = "{tmp_path}/certificate.pem"\nkey_file = "{tmp_path}/key.pem"\n'
    token = tmp_path / "token"
    token.write_bytes(b'\xef\xbb\xbf "' + token_of("app").encode() + b'"\r\n')
    with Node(tmp_path, "a", config) as node, Connection(source_port) as old:
        pipeline(old, ["MSET", "a:1", "v", "b:1", "v"], ["CONFIG", "SET", "requirepass", "p@ss/1"])
        port = node.ask("status")["redis"].split(":")[1]
        urls = f"redis://:p%40ss%2F1@127.0.0.1:{source_port}", f"rediss://localhost:{port}"
        trust = "--ca-file", tmp_path / "certificate.pem"
        assert "not trusted" in import_redis(*urls).stderr
        assert "not trusted" in import_redis(urls[0], f"rediss://127.0.0.1:{port}", *trust).stderr
        assert "NOAUTH" in import_redis(*urls, *trust).stderr
        assert import_redis(*urls, *trust, "--token-file", token, "--match", "a:*").returncode == 0
        assert node.ask("export", space="redis", path="/redis")["json"] == {"a:1": "v"}


def test_an_empty_password_file_is_named(tmp_path, source_port):
    (tmp_path / "password").write_text("\n")
    url = f"redis://127.0.0.1:{source_port}"
    done = import_redis(url, url, "--password-file", tmp_path / "password")
    assert done.returncode == 1 and "password: is empty" in done.stderr
