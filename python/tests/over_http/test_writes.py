"""A write whose attempt fails is applied once, or the client says that it cannot know."""

import asyncio
import json

import pytest
from langgraph.checkpoint.base import empty_checkpoint
from real_nodes import put

import rejoin
from rejoin.langgraph import RejoinSaver

BAD_GATEWAY = 502, {}, b"<html></html>"


@pytest.mark.parametrize("fault", ["lose request", "lose response", "truncate", BAD_GATEWAY])
async def test_the_same_process_completes_it(cluster, relay, connect, fault):
    (a,) = cluster("a")
    proxy = relay(a)
    queue = (space := connect(proxy).space("s")).list("queue")
    queue.extend([1, 2, 3])
    proxy.faults += [fault] * 2
    assert queue.pop() == 3
    proxy.faults += [fault] * 2
    assert await space.aio.list("queue").pop() == 2
    assert not proxy.faults and a.value("/queue") == [1]


def test_a_rejection_by_the_same_process_settles_it(cluster, relay, connect):
    proxy = relay(*cluster("a"))
    space = connect(proxy).space("s")
    proxy.faults.append("lose response")
    with pytest.raises(rejoin.Conflict):
        space.call("apply", ops=[], **{"if": [{"path": "/x", "equals": 1}]})


def test_another_node_returns_the_result_of_a_replicated_write(cluster, relay, connect):
    a, b, _ = cluster("abc")
    proxy = relay(a)
    queue = connect(proxy, b).space("s", wait=1, timeout=50).list("queue")
    queue.extend([1, 2, 3])
    proxy.faults.append(a.kill)
    assert queue.pop() == 3
    assert queue.value() == [1, 2]


@pytest.mark.parametrize("is_balanced", [False, True])
def test_no_other_node_repeats_an_unreplicated_write(
    cluster, relay, connect, eventually, is_balanced
):
    a, b = cluster("ab")
    proxy = relay(a)
    node = connect(*[proxy] if is_balanced else [proxy, b], retry_for=0.3)
    calls = node.space("s").counter("calls")
    b.isolate(a)

    def fail_over():
        a.kill()
        if is_balanced:
            proxy.targets[0] = b

    proxy.faults.append(fail_over)
    with pytest.raises(rejoin.OutcomeUnknown, match="outcome unknown") as unknown:
        calls.add(1)
    with pytest.raises(rejoin.OutcomeUnknown):
        node.repeat(unknown.value)
    calls.add(10)
    assert b.value("/calls") == 10

    a.start()
    b.isolate(a, up=True)
    eventually(lambda: b.value("/calls") == 11)
    assert node.repeat(unknown.value).event
    assert calls.value() == 11


def test_a_load_balancer_needs_no_configuration(cluster, relay, connect, eventually):
    a, b = cluster("ab")
    proxy = relay(a, b)
    calls = connect(proxy, retry_for=60).space("s").counter("calls")
    for _ in range(10):
        proxy.faults.append("lose response")
        calls.add(1)
    assert calls.value() == 10
    writes = [json.loads(body) for command, _, body in proxy.requests if command == "apply"]
    assert sum(bool(write["ops"]) for write in writes) == 10


def test_a_pinned_write_is_refused_by_any_other_process(cluster, relay, connect):
    a, b = cluster("ab")
    proxy = relay(a)
    calls = connect(proxy).space("s").counter("calls")
    proxy.targets[0] = b
    calls.add(1)
    pins = [
        "Rejoin-Node" in headers for command, headers, _ in proxy.requests if command == "apply"
    ]
    assert pins == [True, False] and calls.value() == 1


def test_a_write_after_a_restart_is_not_in_doubt(cluster, connect):
    (a,) = cluster("a")
    calls = connect(a).space("s").counter("calls")
    for _ in range(3):
        calls.add(1)
        a.kill()
        a.start()
    assert calls.value() == 3


def test_a_write_that_reached_no_node_is_unavailable(cluster, connect):
    (a,) = cluster("a")
    space = connect(a, retry_for=0.1).space("s")
    a.kill()
    with pytest.raises(rejoin.Unavailable, match=f"{a.url}: Connection refused"):
        space["x"] = 1


def test_closing_the_client_leaves_the_outcome_unknown(cluster, relay, connect):
    proxy = relay(*cluster("a"))
    space = connect(proxy).space("s")
    proxy.faults.append(space.node.close)
    with pytest.raises(rejoin.OutcomeUnknown):
        space["x"] = 1


def test_a_silent_node_is_left(cluster, connect, monkeypatch):
    a, b = cluster("ab")
    space = connect(a, b, retry_for=0).space("s", timeout=1)
    monkeypatch.setattr("rejoin._http.call._SILENCE_SECONDS", 0.5)
    a.suspend()
    with pytest.raises(rejoin.OutcomeUnknown, match=r"no response for 1.5 s"):
        space["x"] = 1
    monkeypatch.undo()
    assert space.node.call("hello")["name"] == "b"


async def test_a_silent_node_is_left_if_calls_are_cancelled_before_they_time_out(cluster, connect):
    a, b = cluster("ab")
    node = connect(a, b)
    space = node.space("s").aio
    for _ in range(2):  # a long wait on a healthy node is no reason to leave it
        with pytest.raises(asyncio.TimeoutError):
            await asyncio.wait_for(space.call("apply", ops=[put("/x", 1)], wait={"peers": 2}), 0.2)
        assert node.call("hello")["name"] == "a"
    a.suspend()
    for _ in range(2):
        with pytest.raises(asyncio.TimeoutError):
            await asyncio.wait_for(space.call("token"), 0.2)
    assert (await asyncio.wait_for(node.aio.call("hello"), 4))["name"] == "b"


def test_commands_that_are_not_idempotent_are_never_repeated(cluster, relay, connect):
    proxy = relay(*cluster("a"))
    space = connect(proxy).space("s")
    for value in 1, 2, 3:
        space["x"] = value
    proxy.faults.append("lose response")
    with pytest.raises(rejoin.OutcomeUnknown, match="`undo`"):
        space.undo("root")
    proxy.faults.append("lose response")
    assert space.get("x") == 2


def test_the_saver_does_not_write_a_checkpoint_on_two_nodes(cluster, relay, connect):
    a, b = cluster("ab")
    proxy = relay(a)
    saver = RejoinSaver(connect(proxy, b, retry_for=0.1).space("s"))
    thread = {"configurable": {"thread_id": "t", "checkpoint_ns": ""}}
    b.isolate(a)
    proxy.faults += [None, a.kill]  # a read, then the write
    with pytest.raises(rejoin.OutcomeUnknown):
        saver.put(thread, empty_checkpoint(), {}, {})
    assert saver.get_tuple(thread) is None


def test_a_wait_longer_than_http_allows_writes_once(cluster, relay, connect, monkeypatch):
    monkeypatch.setattr("rejoin._http.transport._SLICE_MS", 50)
    a, b = cluster("ab")
    proxy = relay(a)
    node = connect(proxy)
    b.isolate(a)
    with pytest.raises(rejoin.Timeout, match="the write is committed"):
        node.space("s", wait=1, timeout=0.3).counter("calls").add(1)
    calls = node.space("s", wait=1, timeout=120).counter("calls")
    proxy.faults += [None, None, lambda: b.isolate(a, up=True)]
    assert calls.add(1).event
    assert not proxy.faults and b.value("/calls") == 2
