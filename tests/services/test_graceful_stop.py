"""What a node does on SIGTERM."""

import http.client
import json
import random
import shutil
import signal
import socket
import time
from concurrent.futures import ThreadPoolExecutor

from http_client import query
from pods import TOKEN, isolated, start_cluster, wait_for_cluster
from real_nodes import PATIENCE, put, wait_until

import rejoin

LEAVING = {"OVERLAY_LEAVE_AFTER_MS": "1s", "SHUTDOWN_TIMEOUT_MS": "100s"}


def request(pod, method, url, body=None):
    connection = http.client.HTTPConnection(pod.address, 7080, timeout=PATIENCE)
    connection.request(method, f"/v1/{url}", body, {"Authorization": f"Bearer {TOKEN}"})
    return connection.getresponse()


def post(pod, command, **fields):
    response = request(pod, "POST", command, json.dumps(fields))
    return response, json.load(response)


def set_links(pod, others, up):
    for other in others:
        pod.ask("link", peer=other.name, up=up)


@isolated
def test_a_node_turns_unready_and_keeps_serving_during_the_delay(folder, dns):
    (pod,) = start_cluster(folder, dns, 1, SHUTDOWN_DELAY_MS="1h")
    pod.process.terminate()
    wait_until(lambda: not pod.is_ready())
    pod.process.terminate()  # changes nothing
    response, answer = post(pod, "apply", space="s", ops=[put("/a", 1)])
    assert answer["ok"] and response.headers["Connection"] == "close"
    pod.process.send_signal(signal.SIGINT)
    assert pod.process.wait(PATIENCE) == 0
    assert pod.start().value("/a") == 1


@isolated
def test_running_requests_finish_and_new_ones_are_refused(folder, dns):
    a, b = start_cluster(folder, dns, 2, SHUTDOWN_TIMEOUT_MS="100s")
    b.suspend()
    with ThreadPoolExecutor() as pool:
        fields = {"space": "s", "wait": {"peers": 1}, "timeout_ms": 60_000}
        write = pool.submit(post, a, "apply", ops=[put("/a", 1)], **fields)
        wait_until(lambda: write.done() or a.value("/a") == 1)
        assert not write.done(), write.result()
        a.process.terminate()
        wait_until(lambda: post(a, "hello")[0].status == 503)
        assert post(a, "apply", space="s", ops=[put("/b", 1)])[1]["error"]["code"] == "busy"
        assert a.answer("apply", space="s", ops=[put("/b", 1)])["error"]["code"] == "closed"
        b.process.send_signal(signal.SIGCONT)
        assert write.result()[1]["ok"]
    assert a.process.wait(PATIENCE) == 0
    assert b.value("/") == {"a": 1}


@isolated
def test_watches_and_long_polls_do_not_delay_a_stop(folder, dns):
    (pod,) = start_cluster(folder, dns, 1, SHUTDOWN_TIMEOUT_MS="1h", SPACES_0_HISTORY="full")
    stream = request(pod, "GET", "watch?space=s")
    with socket.socket(socket.AF_UNIX) as watch, socket.socket(socket.AF_UNIX) as poll:
        latest = pod.ask("apply", space="s", ops=[put("/a", 1)])["token"]
        requests = [
            {"command": "watch", "space": "s"},
            {"command": "feed", "space": "s", "cursor": latest, "timeout_ms": 60_000},
        ]
        for connection, fields in zip((watch, poll), requests, strict=True):
            connection.connect(str(pod.socket))
            connection.sendall(json.dumps(fields).encode() + b"\n")
        assert json.loads(watch.recv(4096))["ok"]
        pod.process.terminate()
        assert pod.process.wait(50) == 0
        assert json.loads(poll.recv(4096))["steps"] == []
    assert stream.status == 200


@isolated
def test_writes_that_no_peer_has_are_handed_over(folder, dns):
    timeouts = {"SHUTDOWN_TIMEOUT_MS": "100s", "PEER_TIMEOUT_MS": "100s"}
    a, b = start_cluster(folder, dns, 2, LINK_BYTES_PER_SECOND="200kB", **timeouts)
    assert a.value("/k0") is None  # an empty space is served once the peer has reported on it
    set_links(a, [b], up=False)
    values = {f"k{i}": random.Random(i).randbytes(20_000).hex() for i in range(20)}
    for name, value in values.items():
        a.ask("apply", space="s", ops=[put(f"/{name}", value)])
    set_links(a, [b], up=True)
    a.stop()
    assert b.value("/") == values
    assert "keep this node's data directory" not in a.log()


@isolated
def test_a_node_that_removed_itself_hands_over_the_removal(folder, dns):
    a, b = start_cluster(folder, dns, 2, SHUTDOWN_TIMEOUT_MS="100s", PEER_TIMEOUT_MS="100s")
    set_links(b, [a], up=False)
    a.ask("remove_member", member=a.name)
    wait_until(lambda: a.name not in a.members())
    a.process.terminate()
    wait_until(lambda: not a.is_ready())
    set_links(b, [a], up=True)
    assert a.process.wait(PATIENCE) == 0
    wait_until(lambda: a.name not in b.members())


@isolated
def test_a_node_that_may_leave_hands_over_its_attachments(folder, dns):
    a, b = start_cluster(folder, dns, 2, LINK_BYTES_PER_SECOND="300kB", **LEAVING)
    content = random.Random(1).randbytes(600_000)
    reference = json.loads(request(a, "POST", "attachments?space=s", content).read())["reference"]
    a.ask("apply", space="s", ops=[put("/file", reference)])
    a.stop()
    url = "attachments?" + query({"space": "s", "reference": reference, "timeout_ms": 0})
    assert request(b, "GET", url).read() == content


@isolated
def test_the_timeout_bounds_a_stop_and_the_log_names_what_is_left(folder, dns):
    a, b = start_cluster(folder, dns, 2, **LEAVING | {"SHUTDOWN_TIMEOUT_MS": "1s"})
    b.suspend()
    a.ask("apply", space="s", ops=[put("/a", 1)])
    a.stop()
    assert "no reachable peer has confirmed all writes to s" in a.log()


@isolated
def test_nodes_that_stop_together_hand_over_to_one_that_stays_and_are_removed(folder, dns):
    stays, *others = start_cluster(folder, dns, 4, **LEAVING)
    set_links(stays, others, up=False)
    for pod in others:
        pod.ask("apply", space="s", ops=[put(f"/{pod.name}", 1)], wait={"peers": 2})
    for pod in others:
        pod.process.terminate()
    for pod in others:
        wait_until(lambda pod=pod: not pod.is_ready())
    set_links(stays, others, up=True)
    assert [pod.process.wait(PATIENCE) for pod in others] == [0, 0, 0]
    assert stays.value("/") == {pod.name: 1 for pod in others}
    wait_for_cluster([stays])

    shutil.rmtree(others[0].directory)
    wait_for_cluster([stays, *(pod.launch() for pod in others)])


@isolated
def test_a_node_that_was_killed_stays_a_member(folder, dns):
    stays, killed, stopped = start_cluster(folder, dns, 3, **LEAVING)
    killed.stop()
    wait_for_cluster([stays, killed.launch(), stopped])
    killed.ask("apply", space="s", ops=[put("/a", 1)], wait={"peers": 2})
    killed.kill()
    wait_until(lambda: stays.members()[killed.name] == "dead")
    stopped.stop()
    wait_until(lambda: stopped.name not in stays.members())
    assert stays.members() == {stays.name: "alive", killed.name: "dead"}


@isolated
def test_a_node_that_returns_with_an_outdated_volume_catches_up_before_it_writes(folder, dns):
    a, b, old = start_cluster(folder, dns, 3, FORGET_AFTER_MS="1s", **LEAVING)
    a.ask("apply", space="s", ops=[put("/kept", 1), put("/deleted", 1)], wait={"peers": 2})
    old.stop()
    wait_for_cluster([a, b])
    a.ask("apply", space="s", ops=[{"op": "delete", "path": "/deleted"}], wait={"peers": 1})
    dns.records.clear()
    for pod in (a, b):
        pod.suspend()
    refusal = old.start().answer("apply", space="s", ops=[put("/new", 1)])
    assert "away for longer than forget_after_ms" in refusal["error"]["message"]
    for pod in (a, b):
        pod.process.send_signal(signal.SIGCONT)
    wait_for_cluster([a, b, old])
    old.ask("apply", space="s", ops=[put("/new", 1)], wait={"peers": 2})
    values = [pod.value("/") for pod in (a, b, old)]
    assert values == [{"kept": 1, "new": 1}] * 3, values


@isolated
def test_clients_see_no_error_in_a_rolling_restart(folder, dns):
    pods = start_cluster(folder, dns, 3, **LEAVING | {"OVERLAY_LEAVE_AFTER_MS": "1h"})
    urls = [f"http://{pod.address}:7080" for pod in pods]
    is_over = False

    def write(client):
        with rejoin.connect(",".join(urls[client:] + urls[:client]), token=TOKEN) as node:
            space, count = node.space("s"), 0
            while not is_over:
                with space.transaction() as t:
                    t[f"c{client}-{count}"] = 1
                count += 1
                time.sleep(0.002)
            return count

    with ThreadPoolExecutor() as pool:
        writers = [pool.submit(write, client) for client in range(3)]
        try:
            for pod in pods:
                pod.stop()
                shutil.rmtree(pod.directory)
                wait_until(pod.launch().is_ready)
        finally:
            is_over = True
        written = sum(writer.result() for writer in writers)
    assert written > 0
    wait_until(lambda: all(len(pod.value("/")) == written for pod in pods))
