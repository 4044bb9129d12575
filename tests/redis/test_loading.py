"""A database that started empty replies with LOADING while a peer fills it."""

import pytest
import redis
from real_nodes import Node, wait_until
from redis_calls import call, pipeline
from redis_servers import free_port
from resp import Connection
from slow_peer import QUICK, SlowPeer


def listener(port):
    databases = 'databases = ["s", "other"]\nrequire_token = false\n'
    return f'[redis]\nlisten = "127.0.0.1:{port}"\n{databases}'


def test_commands_on_data_fail_until_the_database_is_filled(tmp_path):
    source_port, port = free_port(), free_port()
    with SlowPeer(tmp_path, listener(source_port)) as source:
        with Connection(source_port) as writer:
            assert call(writer, "SET", "user", "guest") == "OK"
        source.add_bulk()
        with (
            Node(tmp_path, "empty", QUICK + listener(port) + source.as_peer),
            Connection(port) as client,
            redis.Redis(port=port, retry=None) as library,
        ):
            for request in "GET user", "SET k v", "SCAN 0", "BLPOP list 0", "WATCH k", "PING":
                assert call(client, *request.split()).startswith("LOADING"), request
            assert "loading:1" in str(call(client, "INFO", "persistence"))
            with pytest.raises(redis.BusyLoadingError):
                library.get("user")
            begun, queued, ended = pipeline(client, ["MULTI"], ["SET", "k", "v"], ["EXEC"])
            assert (begun, queued[:7], ended[:9]) == ("OK", "LOADING", "EXECABORT")
            assert call(client, "PUBLISH", "channel", "message") == 0

            requests = [["SELECT", "1"], ["SET", "k", "v"], ["FLUSHALL"], ["EXISTS", "k"]]
            _, written, flushed, exists = pipeline(client, *requests)
            assert (written, flushed[:7], exists) == ("OK", "LOADING", 1)
            _, refused = pipeline(client, ["SELECT", "0"], ["GET", "user"])
            assert refused.startswith("LOADING")

            source.restart_without_limit()
            wait_until(lambda: call(client, "EXISTS", "user") == 1)
            assert "loading:0" in str(call(client, "INFO", "persistence"))
            assert library.mget("user", "k") == [b"guest", None]
