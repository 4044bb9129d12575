"""Clients with the same list of URLs, which a partition sends to different nodes."""

from rejoin.claude_agent import RejoinSessionStore

KEY = {"project_key": "p", "session_id": "s"}


async def test_the_turns_of_both_clients_form_one_chain(cluster, relay, connect, eventually):
    a, b = cluster("ab")
    proxy = relay(a)
    one, other = (RejoinSessionStore(connect(server, b).space("s")) for server in (a, proxy))
    proxy.targets[0] = b
    b.isolate(a)
    await one.append(KEY, [{"type": "user", "uuid": "one", "parentUuid": None}])
    await other.append(KEY, [{"type": "user", "uuid": "other", "parentUuid": None}])
    b.isolate(a, up=True)
    eventually(lambda: len(a.value("/claude/p/s/main/batches")) == 2)
    first, second = await one.load(KEY)
    assert second["parentUuid"] == first["uuid"]
