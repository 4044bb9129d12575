"""Views that keep their own causal tokens."""

import asyncio
from uuid import uuid4

import pytest
from real_nodes import put

import rejoin
from rejoin._offload import offload_large_values


def token(space):
    return space.call("token", timeout_ms=50)


@pytest.fixture
def stranded(cluster, connect):
    """A space whose key "lost" has a write that only a dead node has."""
    a, b = cluster("ab")
    space = connect(a, b, retry_for=0).space("s")
    with space.scoped("safe").transaction(wait=1) as t:
        t["safe"] = 1
    b.isolate(a)
    offload_large_values(space).scoped("lost")["lost"] = 1
    a.kill()
    return space


async def test_a_stranded_write_fails_only_its_key(stranded):
    for count in (1, 2):
        with pytest.raises(rejoin.CausalTimeout):
            token(stranded.scoped("lost"))
        with pytest.raises(rejoin.CausalTimeout):
            await token(stranded.scoped("safe").aio.scoped("lost"))
        assert stranded.scoped("safe").get("safe") == 1
        await stranded.aio.scoped("new").counter("new").add(1)
        assert stranded.get("new") == count


@pytest.mark.parametrize("key", ["lost", None])
def test_resetting_tokens_frees_a_key(stranded, key):
    stranded.scoped("safe").node.reset_tokens()
    stranded.node.reset_tokens("another space")
    with pytest.raises(rejoin.CausalTimeout):
        token(stranded.scoped("lost"))
    (stranded.scoped(key) if key else stranded).node.reset_tokens("s")
    assert stranded.scoped("lost").get("lost") is None


def test_a_key_is_evicted_only_when_it_is_old_and_many_others_were_used(stranded, monkeypatch):
    def use_others(count):
        for _ in range(count):
            token(stranded.scoped(str(uuid4())))

    monkeypatch.setattr("rejoin._http.scopes._KEYS_MIN", 5)
    use_others(30)
    monkeypatch.setattr("rejoin._http.scopes._SECONDS_MIN", 0)
    for _ in range(5):
        with pytest.raises(rejoin.CausalTimeout):
            token(stranded.scoped("lost"))
        use_others(4)
    use_others(30)
    assert sum(map(len, stranded._mode.pool._scopes._state[:3])) <= 12
    assert stranded.scoped("lost").get("lost") is None


def test_a_repeated_write_belongs_to_its_key(cluster, relay, connect):
    a, b = cluster("ab")
    proxy = relay(a)
    space = connect(proxy, b, retry_for=0).space("s")
    b.isolate(a)
    proxy.faults.append("lose response")
    with pytest.raises(rejoin.OutcomeUnknown) as unknown:
        space.scoped("key")["x"] = 1
    space.node.repeat(unknown.value)
    a.kill()
    assert space.get("x") is None
    with pytest.raises(rejoin.CausalTimeout):
        token(space.scoped("key"))


def test_a_watch_advances_the_tokens_of_its_key(cluster, connect):
    a, b = cluster("ab")
    space = connect(a, b, retry_for=0).space("s")
    b.isolate(a)
    changes = space.scoped("key").watch("x")
    a.ask("apply", space="s", ops=[put("/x", 1)])
    next(changes)
    a.kill()
    assert space.get("x") is None
    with pytest.raises(rejoin.CausalTimeout):
        token(space.scoped("key"))


def test_a_view_shares_the_client(cluster, connect):
    space = connect(*cluster("a")).space("s")
    with pytest.raises(rejoin.WrongType):
        space.scoped(None)
    space.scoped("key").node.close()
    with pytest.raises(rejoin.Closed):
        space.value()


def test_views_of_a_local_node_are_the_space_itself(cluster):
    (a,) = cluster("a")
    with rejoin.connect(a.directory) as node:
        space = node.space("s")
        space.scoped("one")["x"] = 1
        assert asyncio.run(space.aio.scoped("two").value()) == {"x": 1}
