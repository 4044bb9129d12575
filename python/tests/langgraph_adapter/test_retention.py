"""Pruning and expiry keep threads bounded, also on a node at its memory limit."""

from datetime import timedelta

import pytest
from ballast import ballast

import rejoin
from rejoin.langgraph import RejoinSaver, RejoinStore

THREAD = {"configurable": {"thread_id": "t"}}


def test_pruning_removes_finished_subgraph_calls_and_keeps_a_paused_one(agents):
    a, _ = agents(nested=True)
    sizes = []
    for _ in range(2):
        a.say("1 delegate")
        a.answer()
        a.say("2")
        a.saver.prune(["t"])
        sizes.append(len(list(a.saver.list(THREAD))))
    assert sizes == [1, 1]
    a.say("3 look delegate")
    a.saver.prune(["t"])
    assert len(list(a.saver.list(THREAD))) == 3  # the root, the agent and the subagent
    a.answer()
    assert a.transcript()[-3:] == ["seen", "delegated", "ok"]
    assert [name for name, _ in a.runs].count("look") == 1


def test_a_merged_thread_can_be_pruned_while_it_waits(regions, agents):
    a, b = agents(nested=True, mode="per_call")
    regions.cut()
    a.say("1 look pay")
    b.say("2")
    regions.heal()
    b.merge()
    b.saver.prune(["t"])
    b.merge()
    b.answer()
    assert b.transcript() == ["2", "ok", "1 look pay", "call look pay", "seen", "paid on b", "ok"]
    assert [name for name, _ in b.runs] == ["pay"]


def expiries(space):
    paths = [{"path": f"/{part}/t", "as": "expiry"} for part in space.keys()]  # noqa: SIM118
    return {each["value"] for each in space.call("read", paths=paths)["results"]}


def test_a_thread_expires_in_both_regions_and_starts_afresh(regions, chat_on, until):
    spaces = regions.spaces("threads")
    chat_on(RejoinSaver(spaces[0], ttl=3600)).say("one", "?")
    a, b = (chat_on(RejoinSaver(space, ttl=3600)) for space in spaces)
    assert a.saver.threads() == ["t"]
    RejoinSaver(spaces[0], ttl=0.05).put_writes(a.state.config, [("plan", 1)], "task")
    regions.settle()
    until(lambda: spaces[0].value() == spaces[1].value() == {})
    assert (b.saver.threads(), a.state.values) == ([], {})
    a.say("one")
    regions.settle()
    assert b.words() == ["one"]


def test_each_write_renews_the_whole_thread_and_a_saver_without_ttl_clears_it(space, chat_on):
    chat_on(RejoinSaver(space, ttl=timedelta(hours=1))).say("one")
    (first,) = expiries(space)
    chat_on(RejoinSaver(space, ttl=7200)).say("two")
    (second,) = expiries(space)
    assert second >= first + 3_600_000
    chat_on(RejoinSaver(space)).say("three")
    assert expiries(space) == {None}


@pytest.mark.parametrize("ttl", [0, -1, "1h"])
def test_a_wrong_ttl_is_refused(space, ttl):
    with pytest.raises(rejoin.Error):
        RejoinSaver(space, ttl=ttl)


@pytest.mark.slow_over_http
def test_a_full_node_reads_and_cleans_up(tmp_path, chat_on, open_node):
    names, user = ("pruned" * 150, "undone", "deleted"), ("user" * 100,)  # for large requests
    with rejoin.open(tmp_path) as node:
        space = node.space("threads", wait="applied")
        saver, store = RejoinSaver(space, ttl=3600), RejoinStore(space, ttl={"default_ttl": 60})
        pruned, undone, deleted = (chat_on(saver, name) for name in names)
        pruned.say(*(f"word {number}" for number in range(45)), durability="async")
        undone.say("one")
        undone.say("two", at={**undone.config, "metadata": {"run_id": "second"}})
        deleted.say("one")
        for number in range(300):
            store.put(user, str(number), {"number": number})

    with ballast(), open_node(tmp_path, memory_max="48MB") as node:
        space = node.space("threads")
        saver, store = RejoinSaver(space, ttl=3600), RejoinStore(space, ttl={"default_ttl": 60})
        pruned, undone = (chat_on(saver, name) for name in names[:2])
        item = space["items"][user[0] + "."]["1"]
        expiry = item.expiry()
        assert len(store.search((), limit=1000)) == 300
        assert item.expiry() > expiry
        store.delete(user, "0")
        assert store.get(user, "0") is None
        assert len(list(saver.list(pruned.config, limit=130))) == 130
        saver.delete_for_runs(["second"])
        assert undone.words() == ["one"]
        values = len(space["values"][names[0]])
        saver.prune(names)
        assert undone.words() == ["one"]
        assert len(list(saver.list(pruned.config))) < 15
        assert len(space["values"][names[0]]) < values
        saver.delete_thread("deleted")
        assert saver.threads() == sorted(names[:2])
        with pytest.raises(rejoin.LimitExceeded, match="memory_max"):  # it was full throughout
            space["more"] = 1

    with rejoin.open(tmp_path, memory_max="1GB") as node:
        saver = RejoinSaver(node.space("threads"))
        pruned, undone = (chat_on(saver, name) for name in names[:2])
        pruned.say("more")
        undone.say("three")
        assert (len(pruned.words()), undone.words()) == (46, ["one", "three"])
        assert len(saver.ends(undone.config)) == 1


def test_values_that_were_read_without_a_stamp_are_sent_again(space, chat):
    chat.say("one", plan="a plan that is stored apart from the checkpoint")
    del space["stamps"]  # as a full node does when it prunes
    saved = chat.saver.get_tuple(THREAD)
    for part in "checkpoints", "values", "ends":
        del space[part]
    child = {**saved.checkpoint, "id": saved.checkpoint["id"][:-1] + "z"}
    chat.saver.put(saved.config, child, {}, {})
    assert RejoinSaver(space).get(THREAD) == child
