"""A disposable node hands over its writes and rights, and leaves the cluster."""

import subprocess
import sys
from contextlib import ExitStack

import pytest
from langgraph.graph import START, MessagesState, StateGraph

import rejoin
from rejoin._link.handover import Handover
from rejoin.langgraph import RejoinSaver


@pytest.fixture
def settings():
    return {}


@pytest.fixture
def hub(tmp_path, settings):
    with rejoin.open(tmp_path / "hub", name="hub", **settings) as node:
        node.space("s")
        yield node


@pytest.fixture
def start(tmp_path, hub, settings, until):
    with ExitStack() as nodes:

        def start_worker(name="worker"):
            peers = {"hub": hub.endpoint}
            node = rejoin.open(tmp_path / name, name=name, peers=peers, disposable=True, **settings)
            nodes.enter_context(node)
            until(lambda: name in members(hub) and "hub" in members(node))
            return node

        yield start_worker


def members(node):
    return [member["name"] for member in node.call("members")["all_members"]]


@pytest.mark.parametrize("settings", [{}, {"overlay": {}}], ids=["peers", "overlay"])
def test_writes_and_rights_reach_a_peer_that_never_wrote(hub, start, until):
    worker = start()
    with worker.space("s", wait="applied").transaction() as t:
        t["note"] = "kept"
        t.bounded_counter("seats").add(7)
        for number in range(450):
            t["a/b"][str(number)].bounded_counter("x:y").add(1)
    worker.close()
    space = hub.space("s")
    assert space.get("note") == "kept"
    with space.transaction() as t:
        t.bounded_counter("seats").take(7)
        for number in range(450):
            t["a/b"][str(number)].bounded_counter("x:y").take(1)
    until(lambda: members(hub) == ["hub"])


def test_unspent_funds_of_a_budget_are_handed_over(hub, start):
    with start() as worker:
        worker.space("s").budget("tokens").fund(100)
    assert hub.space("s").budget("tokens").balance()["available_here"] == 100


def test_a_worker_returns_the_rights_and_the_ownership_that_it_fetched(hub, start, until):
    seats = hub.space("s").bounded_counter("seats")
    seats.add(1000)
    with start() as worker:
        space = worker.space("s")
        space.wait_for(hub.space("s").token())
        with space.transaction(exclusive="required") as t:
            t.bounded_counter("seats").take(1)
    until(lambda: members(hub) == ["hub"])
    with hub.space("s").transaction(exclusive="required") as t:
        t.bounded_counter("seats").take(999)


def test_a_worker_holds_no_rights_that_a_kill_would_strand(hub, start):
    hub.space("s").bounded_counter("seats").add(1000)
    space = start().space("s")
    space.wait_for(hub.space("s").token())
    for _ in range(3):
        space.bounded_counter("seats").take(1)
    hub.space("s").wait_for(space.token())
    with hub.space("s").transaction(exclusive="local") as t:  # which fetches no rights
        t.bounded_counter("seats").take(997)


def test_a_departed_worker_does_not_block_prune(hub, start, until):
    def chat(node):
        builder = StateGraph(MessagesState).add_node("n", lambda _: {"messages": [("ai", "ok")]})
        return builder.add_edge(START, "n").compile(checkpointer=RejoinSaver(node.space("s")))

    thread = {"configurable": {"thread_id": "t"}}
    with start() as worker:
        chat(worker).invoke({"messages": [("user", "hi")]}, thread)
    until(lambda: members(hub) == ["hub"])
    graph = chat(hub)
    graph.invoke({"messages": [("user", "again")]}, thread)
    graph.checkpointer.prune(["t"])
    [latest] = graph.get_state_history(thread)
    assert len(latest.values["messages"]) == 4


def test_without_a_peer_it_stays_a_member_and_can_leave_later(tmp_path, hub, start, until):
    worker = start()
    worker.space("s").bounded_counter("seats").add(3).wait(peers=1)
    worker.call("link", peer="hub", up=False)
    worker.space("s")["late"] = 1
    with pytest.raises(rejoin.Timeout, match=r"worker: .*space s.*keep the directory"):
        worker.close(timeout=0.2)
    assert "worker" in members(hub)
    with pytest.raises(rejoin.Unavailable):
        rejoin.connect(tmp_path / "worker")

    rejoin.open(tmp_path / "worker").close(timeout=60)
    assert hub.space("s").get("late") == 1
    hub.space("s").bounded_counter("seats").take(3)
    until(lambda: members(hub) == ["hub"])


def test_a_space_that_no_peer_replicates_is_not_abandoned(hub, start):
    worker = start()
    worker.space("private")["only"] = "here"
    with pytest.raises(rejoin.Timeout, match="space private"):
        worker.close(timeout=0.3)
    assert "worker" in members(hub)


def test_only_the_last_user_leaves(tmp_path, hub, start, until):
    first = start()
    first.space("s").bounded_counter("seats").add(2)
    with rejoin.open(tmp_path / "worker") as second:
        first.close()
        second.space("s").bounded_counter("seats").take(1)
        assert "worker" in members(second)
        with pytest.raises(rejoin.Busy, match="disposable=False"):
            rejoin.open(tmp_path / "worker", disposable=False)
    assert hub.space("s").bounded_counter("seats").rights().here == 1
    until(lambda: members(hub) == ["hub"])


def test_a_program_that_exits_without_closing_leaves_too(tmp_path, hub, until):
    program = f"""
import rejoin
node = rejoin.open("worker", peers={{"hub": "{hub.endpoint}"}}, disposable=True)
node.space("s", wait="applied").bounded_counter("seats").add(2)
"""
    subprocess.run([sys.executable, "-c", program], cwd=tmp_path, check=True)
    assert hub.space("s").bounded_counter("seats").rights().here == 2
    until(lambda: members(hub) == ["hub"])


def test_short_lived_workers_all_leave(tmp_path, hub, until):
    for number in range(10):
        rejoin.open(tmp_path / str(number), peers={"hub": hub.endpoint}, disposable=True).close()
    until(lambda: members(hub) == ["hub"])


async def test_a_node_with_nothing_to_hand_over_just_stops(tmp_path):
    async with rejoin.aio.open(tmp_path, disposable=True) as node:
        await node.space("s")
    with pytest.raises(rejoin.Unavailable):
        rejoin.connect(tmp_path)


def test_it_leaves_only_after_it_has_seen_the_peer_add_it():
    """Otherwise the peer's concurrent addition wins over the removal."""
    answers_until_current = 3
    removals = []

    def call(request):
        nonlocal answers_until_current
        if request["command"] == "members":
            answers_until_current -= 1
        if request["command"] == "remove_member":
            removals.append(answers_until_current)
            if len(removals) > 1:
                raise rejoin.NotFound("no such member")
        hub = {"name": "hub", "neighbour": True, "life": "alive"}
        members = {"all_members": [hub], "current": answers_until_current <= 0}
        return {"name": "worker", "spaces": [], "next": None, "token": "", **members}

    Handover(call, {"hub"}, timeout=60).run()
    assert removals[0] <= 0
