"""A client returns to its first URL. The tests advance the client's clock instead of waiting."""

import asyncio
import io
import socket
import threading
import time
from types import SimpleNamespace

import pytest
from http_client import SPACE, rule
from real_nodes import put, wait_until


@pytest.fixture
def clock(monkeypatch):
    skipped, monotonic = SimpleNamespace(seconds=0), time.monotonic
    monkeypatch.setattr(time, "monotonic", lambda: monotonic() + skipped.seconds)
    return skipped


def probes():
    return [thread for thread in threading.enumerate() if thread.name == "rejoin-probe"]


def finish_probes():
    for thread in probes():
        thread.join()


def serving(space):
    return space.node.sync.call("hello")["name"]


@pytest.fixture
def run_for(clock):
    """Makes a call every 5 s. Returns the seconds until `name` serves, or None."""

    def run(seconds, space, name="a"):
        for elapsed in range(5, seconds + 1, 5):
            clock.seconds += 5
            space.token()
            finish_probes()
            if serving(space) == name:
                return elapsed
        return None

    return run


def leave(space, first):
    first.kill()
    space.token()
    first.start()
    assert serving(space) != first.name


def test_a_client_returns_and_reads_its_writes(cluster, connect, run_for):
    a, b = cluster("ab")
    space = connect(a, b).space("s")
    a.kill()
    space["x"] = 1
    assert run_for(30, space) is None
    a.start()
    assert run_for(120, space) >= 15
    b.kill()
    assert space.call("read", paths=["/x"], timeout_ms=0)["results"][0]["value"] == 1


def test_a_client_takes_the_earliest_healthy_url(cluster, connect, run_for):
    a, b, _ = nodes = cluster("abc")
    space = connect(*nodes).space("s")
    a.kill()
    leave(space, b)
    assert run_for(120, space, "b")
    a.start()
    assert run_for(120, space, "a")


def test_a_node_that_lacks_writes_is_not_healthy(cluster, connect, run_for):
    a, b = cluster("ab", SPACE + rule("tenant", "write", "s", "/mine"))
    space = connect(a, b, rule="tenant").space("s")
    b.isolate(a)
    leave(space, a)
    space.scoped("key")["mine"] = 1
    assert run_for(20, space) is None
    b.isolate(a, up=True)
    assert run_for(600, space)


def test_spaces_that_were_opened_or_deleted_meanwhile(cluster, connect, run_for):
    a, b = cluster("ab")
    node = connect(a, b)
    space = node.space("s")
    deleted = node.space("deleted", wait=1)
    deleted["x"] = 1
    # This succeeds once b knows that a can delete spaces.
    b.ask("open", space="probe")
    wait_until(lambda: b.answer("delete_space", space="probe")["ok"], "the capabilities of a")
    a.kill()
    node.space("new")["x"] = 1
    deleted.token()
    b.ask("delete_space", space="deleted")
    a.start()
    assert run_for(600, space)
    assert a.ask("export", space="new")["json"] == {"x": 1}


def test_no_call_waits_for_a_silent_node(cluster, connect, clock, monkeypatch):
    monkeypatch.setattr("rejoin._http.failback.CONNECT_SECONDS", 600)
    (b,) = cluster("b")
    with socket.socket() as silent:
        silent.bind(("127.0.0.1", 0))
        space = connect(f"http://127.0.0.1:{silent.getsockname()[1]}", b).space("s")
        silent.listen()
        for number in range(5):
            clock.seconds += 5
            space["x"] = number
            assert asyncio.run(space.aio.get("x")) == number
        with silent.accept()[0] as probe:
            assert probe.recv(100).startswith(b"POST /v1/hello")
            assert len(probes()) == 1
    finish_probes()


def test_a_node_that_keeps_failing_must_stay_healthy_for_longer(
    cluster, relay, connect, run_for, clock
):
    a, b = cluster("ab")
    proxy = relay(a)
    space = connect(proxy, b).space("s")

    def seconds_away():
        proxy.faults.append("lose request")
        space.token()
        return run_for(600, space)

    assert seconds_away() >= 15
    assert seconds_away() >= 25
    assert seconds_away() >= 45
    assert space._mode.pool.route.hold == 40
    clock.seconds += 300
    assert seconds_away() and space._mode.pool.route.hold == 10


def test_a_lost_write_is_still_resent_after_a_return(cluster, relay, connect, run_for):
    a, b = cluster("ab")
    proxy = relay(a)
    space = connect(proxy, b).space("s")
    leave(space, a)
    assert run_for(120, space)
    proxy.faults.append("lose request")
    space.counter("n").add(1)
    assert a.value("/n") == 1


def test_neither_a_restart_nor_a_load_balancer_makes_a_client_leave(cluster, relay, connect, clock):
    a, b, c = cluster("abc")
    restarted, balanced = (connect(first, c).space("s") for first in (a, relay(a, b)))
    a.kill()
    a.start()
    clock.seconds += 61
    for space in (restarted, balanced):
        space.counter("n").add(1)
        assert serving(space) != "c"


async def test_a_call_that_began_earlier_does_not_undo_a_return(cluster, connect, run_for):
    a, b = cluster("ab")
    space = connect(a, b).space("s")
    leave(space, a)
    call = asyncio.create_task(space.aio.token())
    await asyncio.sleep(0)  # sends the request
    assert run_for(120, space)
    await call
    assert serving(space) == "a"


def test_an_upload_stays_on_its_node(cluster, connect, run_for):
    a, b = cluster("ab")
    space = connect(a, b).space("s")
    leave(space, a)
    content = bytes(range(256)) * 8000
    stream = SimpleNamespace(read=io.BytesIO(content).read)  # cannot restart
    reference = space.attachments.add(stream, progress=lambda *_: run_for(120, space))
    assert serving(space) == "a"
    assert space.attachments.read(reference, timeout=60) == content


def test_a_watch_returns_without_any_other_call(cluster, connect, clock):
    a, b = cluster("ab")
    space = connect(a, b).space("s")
    leave(space, a)
    changes = space.watch("x", timeout=60)

    def report(value):
        b.ask("apply", space="s", ops=[put("/x", value)], wait={"peers": 1}, timeout_ms=60_000)
        while next(changes).value != value:
            pass

    for number in range(100):
        clock.seconds += 5
        report(number)
        finish_probes()
        if space._mode.pool.route.current.url == a.url:
            break
    report("last")
    b.isolate(a)
    space["x"] = "only on a"
    while next(changes).value != "only on a":
        pass


def test_a_key_goes_to_the_node_that_has_its_writes(cluster, relay, connect):
    a, b = cluster("ab")
    near, far = relay(a), relay(b)
    space = connect(near, far).space("s")
    b.isolate(a)
    space.scoped("near")["near"] = 1
    near.faults.append((429, {}))
    space.scoped("far")["far"] = 1
    read = {"paths": ["/near"], "timeout_ms": 50}
    assert space.scoped("near").call("read", **read)["results"][0]
    assert serving(space) == "b"
    far.requests.clear()
    assert space.scoped("near").call("read", **read)["results"][0]
    assert serving(space.scoped("near")) == "a" and not far.requests


async def test_blocked_keys_do_not_take_all_turns(cluster, connect, monkeypatch):
    monkeypatch.setattr("rejoin._http.transport._TURN_SECONDS_MAX", 0.05)
    a, b = cluster("ab")
    space = connect(a, b, retry_for=600).space("s").aio
    b.isolate(a)
    await space.scoped("lost").counter("n").add(1)
    a.kill()
    blocked = [asyncio.create_task(space.scoped("lost").token()) for _ in range(40)]
    await asyncio.sleep(0)
    assert await asyncio.wait_for(space.scoped("other").value(), 60) == {}
    assert all(task.cancel() for task in blocked)
    await asyncio.wait(blocked)
