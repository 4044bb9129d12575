"""Real nodes, one of which starts with a clock that is years wrong."""

import time

import pytest
from fake_clocks import clock_off_by
from hubs import Chain, agree
from real_nodes import put, wait_until
from redis_calls import plain
from redis_servers import RedisNode
from resp import Connection

DAY_MS = 86_400_000


@pytest.fixture
def chain(tmp_path_factory):
    with Chain(tmp_path_factory.mktemp("clocks")) as nodes:
        yield nodes


def restart(node, days=0):
    node.stop()
    with clock_off_by(days):
        node.start()


def expiring(path, value, in_ms):
    return put(path, value), {"op": "expire", "path": path, "in_ms": in_ms}


def wait_for_deletion(writer, deleter, space):
    """Shows that the node deletes what has truly expired, and has had the chance to delete more."""
    writer.write(space, *expiring("/brief", {str(i): i for i in range(500)}, 500))
    agree(space, writer, deleter)
    wait_until(lambda: deleter.space(space)["cells"] < 500, "the deletion of a short-lived entry")


def test_a_hub_that_starts_a_year_ahead_deletes_no_live_session(chain):
    hub = chain.hub()
    shops = [chain.device(hub, f"shop-{number}") for number in (1, 2)]
    for shop in shops:
        shop.write(shop.name, *expiring("/session", "hello", 30 * DAY_MS))
        agree(shop.name, hub, shop)
    restart(hub, days=365)
    hub.wait_for_health("the clock of hub is 365 days ahead of the time that its peers confirm")
    assert not hub.ask("health")["healthy"]
    for shop in shops:
        wait_for_deletion(shop, hub, shop.name)
        assert hub.get(shop.name, "/session") is None
    restart(hub)
    for shop in shops:
        agree(shop.name, hub, shop)
        assert hub.get(shop.name, "/session") == shop.get(shop.name, "/session") == "hello"
    wait_until(lambda: hub.ask("health")["healthy"])


def test_a_device_with_an_old_date_refuses_or_corrects_a_ttl(chain):
    hub = chain.hub()
    shop = chain.device(hub, "shop-1")
    hub.stop()
    restart(shop, days=-1800)
    session = expiring("/session", "hello", 30 * DAY_MS)
    assert shop.answer("apply", space="shop-1", ops=session)["error"]["code"] == "busy"
    assert "it refuses relative TTLs" in shop.health()

    hub.start()
    shop.wait_for_health("the clock of shop-1 is 1800 days behind the time of its peers")
    assert not shop.ask("health")["healthy"]
    shop.write("shop-1", *session)
    restart(shop)
    wait_for_deletion(shop, hub, "shop-1")
    assert hub.get("shop-1", "/session") == shop.get("shop-1", "/session") == "hello"


def test_a_node_alone_keeps_entries_history_and_idempotency_keys_through_a_jump(chain):
    node = chain.host("a", '[[spaces]]\nname = "s"\nhistory = "window"\nhistory_days = 1\n')
    node.start()

    def count_once(client):
        once = {"client": client, "number": 1}
        node.ask("apply", space="s", ops=[{"op": "add", "path": "/count"}], once=once)

    node.write("s", *expiring("/session", "hello", 30 * DAY_MS))
    for client in range(300):
        count_once(str(client))
    node.write("s", put("/last", 1))
    restart(node, days=365)
    assert "the clock of a is 365 days ahead of the last verified time" in node.health()
    count_once("ahead")
    before = node.space("s")["cells"]
    node.write("s", *expiring("/brief", {str(i): i for i in range(500)}, 500))
    wait_until(lambda: node.space("s")["cells"] < before + 100, "the deletion of a new entry")

    restart(node)
    count_once("0")
    assert node.get("s") == {"session": "hello", "count": 301, "last": 1}
    assert node.ask("history", space="s", path="/session")["events"]
    assert "clock" not in node.health()


def test_a_node_alone_accepts_a_jump_after_the_period_of_doubt(chain):
    node = chain.host("a", 'clock_doubt_ms = 1000\n[[spaces]]\nname = "s"\n')
    node.start()
    node.write("s", *expiring("/session", "hello", 30 * DAY_MS))
    restart(node, days=365)
    wait_until(lambda: node.space("s")["cells"] == 0, "the deletion")
    assert "clock" not in node.health()


@pytest.mark.parametrize("text", ["", "[]", '{"trusted_ms": -1}', '{"trusted_ms": 1e99}'])
def test_the_last_write_replaces_a_damaged_record(chain, text):
    node = chain.host("a", '[[spaces]]\nname = "s"\n')
    node.start()
    node.write("s", put("/x", 1))
    node.stop()
    (node.directory / "clock.json").write_text(text)
    restart(node, days=365)
    assert "365 days ahead of the last verified time" in node.health()


def connected_redis_nodes(chain):
    endpoint = chain.address()
    peer = RedisNode(chain.folder, "a", f'listen = "{endpoint}"\n')
    node = RedisNode(chain.folder, "b", f'[peers]\na = "{endpoint}"\n')
    chain.hosts += [peer, node]
    peer.start()
    node.start()
    with Connection(node.port) as redis:
        redis.call("SET", "key", "1")
        assert redis.call("WAIT", "1", "100000").value == b"1"
    return peer, node


def test_redis_commands_count_from_the_time_of_the_peers(chain):
    peer, node = connected_redis_nodes(chain)
    peer.stop()
    restart(node, days=-1800)
    commands = [("SET", "key", "1", "EX", "3600"), ("SETEX", "key", "3600", "1")]
    commands += [("GETEX", "key", "EX", "3600"), ("EXPIRE", "key", "3600")]
    with Connection(node.port) as redis:
        for command in commands:
            assert redis.call(*command).value.startswith(b"TRYAGAIN"), command
        peer.start()
        wait_until(lambda: redis.call("EXPIRE", "key", "3600").value == b"1")
        for command in commands:
            redis.call("PERSIST", "key")
            redis.call(*command)
            assert int(redis.call("EXPIRETIME", "key").value) == pytest.approx(
                time.time() + 3600, abs=60
            )


def test_a_redis_deadline_that_only_a_wrong_clock_has_passed_deletes_nothing(chain):
    peer, node = connected_redis_nodes(chain)
    restart(node, days=365)
    future, past = (str(int(time.time()) + seconds) for seconds in (3600, -3600))
    kept = {
        "a": ("SET", "a", "new", "EXAT", future),
        "b": ("GETEX", "b", "EXAT", future),
        "c": ("EXPIREAT", "c", future),
    }
    deleted = {"d": ("EXPIREAT", "d", past), "e": ("EXPIRE", "e", "0")}
    with Connection(node.port) as ahead, Connection(peer.port) as correct:
        for key, command in (kept | deleted).items():
            ahead.call("SET", key, "old")
            assert ahead.call(*command).kind != "-", command
            assert ahead.call("EXISTS", key).value == b"0", command
        assert ahead.call("WAIT", "1", "100000").value == b"1"
        assert plain(correct.call("MGET", *kept, *deleted)) == ["new", "old", "old", None, None]
        assert [correct.call("EXPIRETIME", key).value for key in kept] == [future.encode()] * 3
    restart(node)
    with Connection(node.port) as corrected:
        assert plain(corrected.call("MGET", *kept)) == ["new", "old", "old"]


def test_a_ttl_that_a_device_sets_offline_on_a_slow_clock_lasts_its_full_length(chain):
    with clock_off_by(-30):
        hub = chain.hub()
        shop = chain.device(hub, "shop-1")
    hub.stop()
    restart(shop, days=-20)
    shop.write("shop-1", *expiring("/session", "hello", DAY_MS))
    restart(shop)
    wait_until(lambda: shop.get("shop-1", "/session") == "hello", "the correction")
    hub.start()
    wait_for_deletion(shop, hub, "shop-1")
    assert hub.get("shop-1", "/session") == shop.get("shop-1", "/session") == "hello"


def test_a_correction_moves_redis_ttls_but_no_absolute_deadline(chain):
    with clock_off_by(-3):
        peer, node = connected_redis_nodes(chain)
    peer.stop()
    restart(node, days=-2)
    deadline = int(time.time()) + 3600
    with Connection(node.port) as redis:
        for command in (
            "SET a 1 EX 3600,SET a 2 KEEPTTL,SETEX b 3600 1,SET c 1,GETEX c PX 3600000,SET d 1,"
            f"EXPIRE d 3600,SET e 1 EXAT {deadline},SET f 1 EX 60,EXPIREAT f {deadline}"
        ).split(","):
            assert redis.call(*command.split()).kind != "-", command
    peer.start()
    with Connection(peer.port) as redis:
        wait_until(lambda: redis.call("EXISTS", *"abcdef").value == b"6", "the correction")
        deadlines = [int(redis.call("EXPIRETIME", key).value) for key in "abcdef"]
    assert deadlines == pytest.approx([deadline] * 6, abs=60)
