"""Float increments and the TTLs of deleted keys, with release 0.2.0 and after a downgrade."""

from real_nodes import PROGRAM, wait_until
from redis_calls import call, pipeline
from redis_servers import RedisNode
from resp import Connection

QUICK = "exchange_interval_ms = 100\n"


def run(node, requests):
    with Connection(node.port) as client:
        return pipeline(client, *map(str.split, requests.split(",")))[-1]


def synchronize(*nodes):
    for node in nodes:
        assert run(node, "INCR sync,WAIT 1 0") == 1


def concurrently(a, on_a, b, on_b):
    synchronize(a, b)
    a.ask("link", peer=b.name, up=False)
    run(a, on_a)
    run(b, on_b)
    a.ask("link", peer=b.name, up=True)
    synchronize(a, b)


def merges_floats(node):
    return run(node, "DEL probe,INCRBYFLOAT probe 1,OBJECT ENCODING probe") == "float_counter"


def restart_as(node, program, peer):
    node.stop()
    node.program = program
    peer.dial(node.start())


def test_the_new_rules_begin_with_the_last_upgrade_and_allow_a_downgrade(tmp_path, third_release):
    old = RedisNode(tmp_path, "old", QUICK)
    old.program = third_release
    with RedisNode(tmp_path, "new", QUICK) as new, old:
        new.dial(old)
        run(new, "SET spend 10,INCR tries,EXPIRE tries 600")
        concurrently(
            new, "INCRBYFLOAT spend 0.5,DEL tries", old, "INCRBYFLOAT spend 0.5,INCR tries"
        )
        for node in new, old:
            assert (run(node, "GET spend"), run(node, "TTL tries")) == ("10.5", -1)

        restart_as(old, PROGRAM, new)
        wait_until(lambda: merges_floats(new) and merges_floats(old), "the new rules")
        run(new, "EXPIRE tries 600")
        both = "INCRBYFLOAT spend 0.25,HINCRBYFLOAT team a 0.25,HINCRBYFLOAT team b 1,"
        concurrently(new, both + "DEL tries", old, both + "INCR tries")
        for node in new, old:
            assert (run(node, "GET spend"), run(node, "HGET team a")) == ("11", "0.5")
            assert run(node, "TTL tries") > 0

        assert run(new, "INCRBYFLOAT spend 1") == "12"
        synchronize(new, old)
        restart_as(old, third_release, new)
        wait_until(lambda: not merges_floats(new), "the old rules")
        assert run(old, "TTL tries") > 0
        assert run(old, "HKEYS team") == ["a", "b"]
        assert run(old, "HDEL team b,INCRBYFLOAT spend 0.5") == "12.5"
        synchronize(new, old)
        assert run(new, "INCRBYFLOAT spend 0.5") == "13"

        restart_as(old, PROGRAM, new)
        wait_until(lambda: merges_floats(new) and merges_floats(old), "the new rules")
        concurrently(new, "INCRBYFLOAT spend 1", old, "INCRBYFLOAT spend 1,HINCRBYFLOAT team b 0.5")
        with Connection(new.port) as client:
            assert (call(client, "GET", "spend"), call(client, "HGET", "team", "b")) == (
                "15",
                "0.5",
            )
