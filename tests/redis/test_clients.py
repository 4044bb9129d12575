"""Client libraries and agent frameworks work unchanged. Each test also runs against Redis itself.

The tests of ioredis and go-redis download those libraries, and run only if REJOIN_ALL_CLIENTS=1.
"""

import asyncio
import hashlib
import os
import shutil
import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
import redis
from real_nodes import PATIENCE, wait_until
from redis_servers import RedisNode, redis_server

CLIENTS = Path(__file__).with_name("clients")
TOKEN = "a-token-for-the-client-tests"
ACCESS = f"""
[[access]]
name = "app"
token_hash = "sha256:{hashlib.sha256(TOKEN.encode()).hexdigest()}"
spaces = ["*"]
may = "write"
"""
downloads = pytest.mark.skipif(
    not os.environ.get("REJOIN_ALL_CLIENTS"), reason="REJOIN_ALL_CLIENTS is not set"
)


@pytest.fixture(params=["redis", "rejoin"])
def url(request, tmp_path_factory):
    folder = tmp_path_factory.mktemp("server")
    if request.param == "redis":
        with redis_server(folder, "--requirepass", TOKEN) as port:
            yield f"redis://:{TOKEN}@127.0.0.1:{port}/0"
    else:
        with RedisNode(folder, config=ACCESS, redis="") as node:
            yield f"redis://:{TOKEN}@127.0.0.1:{node.port}/0"


@pytest.fixture(params=[2, 3], ids=["resp2", "resp3"])
def client(request, url):
    with redis.from_url(url, protocol=request.param, client_name="test") as connection:
        yield connection


def test_redis_py_reads_and_writes_every_type(client):
    binary = bytes(range(256))
    assert client.set(binary, binary, ex=1000, nx=True)
    assert client.get(binary) == binary
    assert 900 < client.ttl(binary) <= 1000
    assert client.incrby("calls", 3) == 3
    assert client.hset("user", mapping={"name": "ada", "visits": 1}) == 2
    assert client.hincrby("user", "visits") == 2
    assert client.hgetall("user") == {b"name": b"ada", b"visits": b"2"}
    assert client.rpush("turns", "a", "b", "c") == 3
    assert client.lrange("turns", -2, -1) == [b"b", b"c"]
    assert client.sadd("tags", "x", "y", "x") == 2
    assert set(client.smembers("tags")) == {b"x", b"y"}
    assert client.zadd("rank", {"a": 2, "b": 1.5}) == 2
    ranked = client.zrange("rank", 0, -1, withscores=True)
    assert [tuple(pair) for pair in ranked] == [(b"b", 1.5), (b"a", 2)]
    entry = client.xadd("events", {"kind": "start"})
    assert client.xrange("events") == [(entry, {b"kind": b"start"})]
    assert set(client.scan_iter("t*", count=2)) == {b"turns", b"tags"}
    assert client.client_getname() in ("test", b"test")
    assert client.info()["redis_version"]
    with pytest.raises(redis.ResponseError, match="WRONGTYPE"):
        client.get("turns")


def test_redis_py_transactions_retry_until_every_update_is_applied(client):
    def increment(pipeline):
        value = int(pipeline.get("n") or 0)
        pipeline.multi()
        pipeline.set("n", value + 1)

    with ThreadPoolExecutor(4) as pool:
        list(pool.map(lambda _: client.transaction(increment, "n"), range(60)))
    assert client.get("n") == b"60"


def test_redis_py_blocks_and_subscribes(client):
    with ThreadPoolExecutor(1) as pool:
        popped = pool.submit(client.blpop, "jobs", 0)
        wait_until(lambda: client.info("clients")["blocked_clients"] == 1)
        client.rpush("jobs", "first")
        assert tuple(popped.result()) == (b"jobs", b"first")
    with client.pubsub() as subscriber:
        subscriber.subscribe("news")
        assert subscriber.get_message(timeout=PATIENCE)["type"] == "subscribe"
        assert client.publish("news", "hello") == 1
        assert subscriber.get_message(timeout=PATIENCE)["data"] == b"hello"


def test_redis_py_reports_a_wrong_password(url):
    with pytest.raises(redis.AuthenticationError):
        redis.from_url(url.replace(TOKEN, "wrong")).ping()


async def test_the_session_store_of_the_openai_agents_sdk(url):
    from agents import Agent, RunConfig, Runner
    from agents.extensions.memory import RedisSession
    from agents.testing import ScriptedModel, assistant_message

    async def turn(text):
        session = RedisSession.from_url("trip", url=url, ttl=1000)
        model = ScriptedModel([[assistant_message("done", item_id=f"done-{text}")]])
        config = RunConfig(tracing_disabled=True)
        await Runner.run(Agent(name="a", model=model), text, session=session, run_config=config)
        await session.close()
        return [item["content"] for item in model.calls[0].input if item["role"] == "user"]

    assert await turn("flight") == ["flight"]
    assert await turn("hotel") == ["flight", "hotel"]

    sessions = [RedisSession.from_url("trip", url=url, ttl=1000) for _ in range(4)]
    items = [{"role": "user", "content": f"é{number}"} for number in range(4)]
    await asyncio.gather(*(s.add_items([item]) for s, item in zip(sessions, items, strict=True)))
    session = sessions[0]
    latest = await session.get_items(limit=4)
    assert sorted(latest, key=lambda item: item["content"]) == items
    assert await session.pop_item() == latest[-1]
    assert len(await session.get_items()) == 7
    with redis.from_url(url) as client:
        assert {0 < client.ttl(key) <= 1000 for key in client.scan_iter()} == {True}
        await session.clear_session()
        assert client.dbsize() == 0
    await asyncio.gather(*(each.close() for each in sessions))


async def test_the_session_service_of_google_adk(url):
    from google.adk.errors.already_exists_error import AlreadyExistsError
    from google.adk.events import Event, EventActions
    from google.adk.integrations.redis import RedisSessionService, RedisSessionServiceConfig

    writer, reader = (RedisSessionService(RedisSessionServiceConfig(uri=url)) for _ in range(2))
    ada = {"app_name": "trips", "user_id": "ada"}
    session = await writer.create_session(**ada, session_id="s1", state={"app:plan": "free"})
    with pytest.raises(AlreadyExistsError):
        await reader.create_session(**ada, session_id="s1")
    for city in "Oslo", "Köln":
        actions = EventActions(state_delta={"city": city, "user:last": city})
        await writer.append_event(session, Event(author=city, actions=actions))

    stored = await reader.get_session(**ada, session_id="s1")
    assert [event.author for event in stored.events] == ["Oslo", "Köln"]
    assert stored.state == {"app:plan": "free", "city": "Köln", "user:last": "Köln"}
    second = await reader.create_session(**ada, session_id="s2")
    assert second.state == {"app:plan": "free", "user:last": "Köln"}
    assert {each.id for each in (await writer.list_sessions(**ada)).sessions} == {"s1", "s2"}
    await writer.delete_session(**ada, session_id="s1")
    assert await reader.get_session(**ada, session_id="s1") is None


@downloads
def test_ioredis(url, tmp_path):
    shutil.copytree(CLIENTS / "ioredis", tmp_path, dirs_exist_ok=True)
    subprocess.run(["npm", "ci", "--no-audit", "--no-fund"], cwd=tmp_path, check=True)
    subprocess.run(["node", "check.js", url], cwd=tmp_path, check=True, timeout=PATIENCE)


@downloads
def test_go_redis(url):
    command = ["go", "test", "-count=1", f"-timeout={PATIENCE}s", "."]
    subprocess.run(command, cwd=CLIENTS / "go-redis", env={**os.environ, "URL": url}, check=True)
