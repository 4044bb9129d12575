"""Restoring to a point in time, and seeding new nodes."""

import attached
import pytest
from backed_up import SPACE, URL, WITH_HISTORY, now, write_sessions
from real_nodes import put, wait_until


def test_every_point_in_time_is_restored_with_the_writes_of_all_nodes(make_node):
    node = make_node("a", WITH_HISTORY).start()
    peer = make_node("b", WITH_HISTORY).start()
    node.dial(peer)
    points = []
    for step in range(6):
        write_sessions([node, peer][step % 2], range(step, step + 30), 1, 100, step, per_event=1)
        wait_until(lambda: node.hashes() == peer.hashes(), "replication")
        node.write(put("/k", step), {"op": "remove", "path": f"/files/{step - 1}"})
        reference = attached.upload(node, attached.content(step), f"/files/{step}")
        wait_until(lambda r=reference: len(attached.status(node, r)["holders"]) == 2, "holders")
        wait_until(lambda: node.hashes() == peer.hashes(), "replication")
        points.append((now(), node.get("/"), reference))
        if step in (1, 5):
            node.upload()
        if step == 3:
            node.stop()
            node.start().dial(peer)
    peer.kill()
    for step, (point, state, reference) in enumerate(points):
        assert f"s is as of {point}\n" in node.restore("--at", point, URL)
        assert node.get("/") == state
        assert attached.download(node, reference) == attached.content(step)
        node.write(put("/k", "later"))
        assert len(node.ask("history", space="s", path="/k")["events"]) == step + 2


def test_a_space_without_history_stays_at_the_backup_before_that_time(make_node):
    node = make_node("a", WITH_HISTORY + '[[spaces]]\nname = "t"\n').start()
    too_early = now()
    hashes = []
    for step in range(3):
        for space in "st":
            node.write(put("/k", step), space=space)
        hashes.append(node.hashes())
        if step == 1:
            point = now()
        else:
            node.upload()
    said = node.restore("--at", point, URL)
    assert "because no later backup has its history" in said
    assert node.hashes() == {"s": hashes[1]["s"], "t": hashes[0]["t"]}
    assert "s is as of 2" in node.restore("--at", "2999-01-01T00:00:00Z", URL)
    assert node.hashes() == hashes[2]
    node.destroy()
    assert "before the oldest backup" in node.run("restore", "--at", too_early, URL, exit_code=1)
    assert "in UTC" in node.run("restore", "--at", "2026-13-01T00:00:00Z", URL, exit_code=2)


def test_a_point_in_time_with_erased_content_is_refused(make_node):
    node = make_node("a", WITH_HISTORY).start()
    node.upload()
    node.write(put("/k", "secret"))
    point = now()
    node.erase("/k")
    node.upload()
    node.destroy()
    assert "was erased" in node.run("restore", "--at", point, URL, exit_code=1)


def test_a_point_in_time_is_refused_if_the_history_has_a_gap(make_node):
    node, peer = make_node("a", WITH_HISTORY).start(), make_node("b").start()
    node.upload()
    for step in range(200):
        peer.write(put("/k", step))
    point = now()
    node.dial(peer)  # it gets the state, and the peer has no events to give
    wait_until(lambda: node.hashes() == peer.hashes(), "replication")
    node.upload()
    node.destroy()
    assert "the history lacks events" in node.run("restore", "--at", point, URL, exit_code=1)


def test_a_new_node_is_seeded_from_another_and_then_catches_up(make_node):
    node = make_node(seed_url=URL).start()
    assert "starting empty" in node.log()
    write_sessions(node, range(100), 2, 200, seed=1)
    node.upload()
    seeded = node.hashes()
    node.write(put("/later", 1))
    new = make_node("b", seed_url=URL).start()
    assert new.hashes() == seeded
    new.write(put("/own", 1))
    new.dial(node)
    wait_until(lambda: new.hashes() == node.hashes(), "convergence")
    assert node.get("/own") == 1
    new.stop()
    assert new.start().log().count("restoring") == 1


def test_a_node_prefers_its_own_backup(make_node):
    nodes = [make_node(name, seed_url=URL).start() for name in "ab"]
    for node in nodes:
        node.write(put("/k", node.name))
        node.upload()
    nodes[0].destroy()
    assert nodes[0].start().get("/k") == "a"
    assert make_node("c", seed_url=URL).start().get("/k") == "b"


@pytest.mark.parametrize("moved", [["history.db"], ["history.db", "badge.json", "rejoin.acked"]])
def test_seeding_that_was_killed_while_it_moved_its_files_is_completed(make_node, moved):
    node = make_node("a", WITH_HISTORY, seed_url=URL).start()
    node.write(put("/k", 1))
    node.upload()
    node.destroy()
    staging = node.directory / "rejoin.restoring"
    node.run("restore", "--directory", staging, URL)
    for name in moved:
        (staging / name).rename(node.directory / name)
    assert node.start().get("/k") == 1


def test_a_node_does_not_start_empty_if_its_seed_cannot_be_used(make_node, node):
    node.write(put("/k", 1))
    node.upload()
    new = make_node("b", seed_url=URL, secret_access_key="wrong")
    assert "the credentials were rejected" in new.run("node", exit_code=1)


def test_an_old_seed_is_used(make_node, node):
    node.write(put("/k", 1))
    node.upload()
    config = "forget_after_ms = 1\n[overlay]\n" + SPACE
    new = make_node("b", config, seed_url=URL)
    assert new.start().get("/k") == 1
