"""Causal tokens and watches across nodes."""

import asyncio
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from proxies import nginx
from real_nodes import put

import rejoin


def test_threads_read_their_writes_through_a_load_balancer(cluster, relay, connect):
    space = connect(relay(*cluster("abc"))).space("s", wait="applied")

    def write_and_read(name):
        for number in range(15):
            space[name] = number
            assert space[name].value() == number

    with ThreadPoolExecutor(4) as threads:
        list(threads.map(write_and_read, "wxyz"))


def test_a_node_that_lacks_a_durable_write_never_answers(cluster, connect):
    a, b = cluster("ab")
    node = connect(a, b, retry_for=0.1)
    space = node.space("s", timeout=0.05)
    b.isolate(a)
    node.space("s")["x"] = 1
    a.kill()
    for _ in range(2):
        with pytest.raises(rejoin.CausalTimeout, match="did not run"):
            space["y"] = 1
    assert b.value("/y") is None
    node.reset_tokens("s")
    assert space.get("x") is None


def test_a_client_gives_up_on_what_it_has_only_read(cluster, connect):
    a, b = cluster("ab")
    node = connect(a, b, retry_for=0.1)
    space = node.space("s")
    node.space("s", wait=1)["own"] = 1
    b.isolate(a)
    a.ask("apply", space="s", ops=[put("/foreign", 1)])
    assert space.get("foreign") == 1
    a.kill()
    with pytest.raises(rejoin.CausalTimeout):
        space.call("read", paths=["/own"], timeout_ms=50)
    assert space.value() == {"own": 1}


def test_a_node_that_is_behind_is_skipped(cluster, relay, connect):
    a, b = cluster("ab")
    proxy = relay(a)
    space = connect(proxy, b).space("s")
    b.isolate(a)
    space["x"] = 1
    proxy.faults.append("lose request")
    assert space.call("read", paths=["/x"], timeout_ms=50)["results"][0]["value"] == 1


def test_many_tokens_are_merged_to_fit_a_header(cluster, connect, tmp_path):
    a, b = cluster("ab")
    with nginx(tmp_path, f"location / {{ proxy_pass {a.url}; }}") as port:
        node = connect(f"http://127.0.0.1:{port}", b, retry_for=0)
        space, tokens = node.space("s"), node._mode.pool.tokens_of("s")
        b.isolate(a)
        for number in range(400):  # as if as many threads had written at once
            tokens.seen[-1 - number] = a.ask("apply", space="s", ops=[put("/x", number)])["token"]
        assert space.get("x") == 399
        assert len(tokens.seen) == 1
    with pytest.raises(rejoin.CausalTimeout):
        space.call("token", timeout_ms=50)


def test_a_space_is_opened_on_every_node_and_again_when_one_has_lost_it(cluster, connect):
    a, b = cluster("ab", spaces="")
    space = connect(a, b).space("s", wait=1)
    space["x"] = 1
    assert b.value("/x") == 1
    a.kill()
    ephemeral = space.node.space("e", durable=False)
    b.kill()
    b.start()
    assert ephemeral.value() == {}


@pytest.mark.parametrize("is_async", [False, True])
async def test_a_watch_resumes_on_another_node(cluster, connect, is_async):
    a, b = cluster("ab")
    space = connect(a, b).space("s")
    changes = (space.aio if is_async else space).watch("chat", timeout=60)

    async def change():
        return await anext(changes) if is_async else next(changes)

    if is_async:
        await changes.__aenter__()
    a.ask("apply", space="s", ops=[put("/chat/one", 1)], wait={"peers": 1})
    assert (await change()).value in (1, {"one": 1})
    a.kill()
    b.ask("apply", space="s", ops=[put("/chat/missed", 2)])
    while (whole := await change()).value != {"one": 1, "missed": 2}:
        assert whole.value in (1, {"one": 1})
    b.ask("apply", space="s", ops=[put("/chat/one", "two\nlines"), put("/chat/missed", 3)])
    assert {(await change()).value for _ in range(2)} == {"two\nlines", 3}


def test_a_watch_reports_an_outage_and_then_continues(cluster, connect, tmp_path):
    (a,) = cluster("a")
    with nginx(tmp_path, f"location /db/ {{ proxy_pass {a.url}/; }}") as port:
        changes = connect(f"http://127.0.0.1:{port}/db/", retry_for=0.1).space("s").watch("x")
        a.kill()
        with pytest.raises(rejoin.ConnectionLost, match="502"):
            next(changes)
        a.start()
        a.ask("apply", space="s", ops=[put("/x", "y" * 300_000)])
        assert next(changes).value == "y" * 300_000


def test_a_silent_watch_reconnects(cluster, connect, monkeypatch):
    monkeypatch.setattr("rejoin._http.stream._SILENCE_SECONDS_MAX", 0.1)
    space = connect(*cluster("a")).space("s")
    space["x"] = 1
    assert next(space.watch("x", timeout=60)).value == 1


def test_a_read_that_follows_a_change_sees_it(cluster, connect):
    a, b = cluster("ab")
    space = connect(a, b, retry_for=0).space("s")
    b.isolate(a)
    changes = space.watch("x")
    a.ask("apply", space="s", ops=[put("/x", 1)])
    next(changes)
    a.kill()
    with pytest.raises(rejoin.CausalTimeout):
        space.call("token", timeout_ms=50)


async def test_closing_a_watch_ends_its_reconnection(cluster, connect):
    (a,) = cluster("a")
    async with connect(a, retry_for=600).space("s").aio.watch() as changes:
        a.kill()
        asyncio.get_running_loop().call_later(0.2, changes.close)
        assert await anext(changes, "end") == "end"


def test_a_feed_waits_longer_than_http_allows(cluster, connect, monkeypatch):
    monkeypatch.setattr("rejoin._http.transport._SLICE_MS", 50)
    space = connect(*cluster("a")).space("s")
    began = time.monotonic()
    assert space.feed(timeout=0.3) == []
    assert time.monotonic() - began >= 0.29
