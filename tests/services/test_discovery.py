"""Nodes find each other by DNS."""

import json
import random
import shutil

from balancer import Balancer
from pods import Pod, isolated, start_cluster, wait_for_cluster
from real_nodes import put, wait_until

ON_A_PEER = {"peers": 1}


@isolated
def test_nodes_that_start_together_form_one_cluster(folder, dns):
    pods = start_cluster(folder, dns, 10)
    pods[0].ask("apply", space="s", ops=[put("/a", 1)])
    for pod in pods:
        wait_until(lambda pod=pod: pod.value("/a") == 1)
        assert "malformed" not in pod.log() and "name_doubled" not in pod.log()


@isolated
def test_srv_and_aaaa_records(folder, dns):
    service = {"OVERLAY_DISCOVER": "_peer._tcp.peers.test"}
    a = Pod(folder, "a", "127.0.1.1", LISTEN="127.0.1.1:7001", **service)
    b = Pod(folder, "b", "::1", LISTEN="[::1]:7002", **service)
    dns.records["_peer._tcp.peers.test"] = [("gone.test", 1), ("a.test", 7001), ("b.test", 7002)]
    dns.records |= {"a.test": [a.address], "b.test": [b.address]}
    wait_for_cluster([a.launch(), b.launch()])
    wait_until(lambda: "found b at tcp://[::1]:7002" in a.log())
    wait_until(lambda: "found a at tcp://127.0.1.1:7001" in b.log())


@isolated
def test_islands_have_one_identity_and_merge_when_dns_lists_all(folder, dns):
    pods = [
        Pod(folder, f"n{i}", f"127.0.1.{i + 1}", OVERLAY_DISCOVER=f"half-{i // 2}.test:7000")
        for i in range(4)
    ]
    addresses = [pod.address for pod in pods]
    dns.records |= {"half-0.test": addresses[:2], "half-1.test": addresses[2:]}
    for half in (pods[:2], pods[2:]):
        wait_for_cluster([pod.launch() for pod in half])
    for pod in pods:  # as after an hour
        pod.stop()
        file = pod.directory / "badge.json"
        file.write_text(json.dumps(json.loads(file.read_text()) | {"settled": True}))
        pod.start().ask("apply", space="s", ops=[put(f"/{pod.name}", 1)])
    dns.records["half-0.test"] = addresses
    wait_for_cluster(pods)
    wait_until(lambda: all(len(pod.value("/")) == 4 for pod in pods))


@isolated
def test_all_nodes_return_at_other_addresses(folder, dns):
    pods = start_cluster(folder, dns, 3)
    for pod in pods:
        pod.kill()
    # Two of them get an address at which the member list has another node.
    for pod, address in zip(pods, ["127.0.1.2", "127.0.1.3", "127.0.1.9"], strict=True):
        pod.address = address
    dns.records["peers.test"] = [pod.address for pod in pods]
    wait_for_cluster([pod.launch() for pod in pods])
    pods[0].ask("apply", space="s", ops=[put("/a", 1)], wait={"peers": 2}, timeout_ms=60_000)


@isolated
def test_a_node_with_an_empty_volume_is_ready_only_with_the_data(folder, dns):
    pods = start_cluster(folder, dns, 2, LINK_BYTES_PER_SECOND="200kB")
    big = random.Random(1).randbytes(400_000).hex()
    pods[0].ask("apply", space="s", ops=[put("/big", big)], wait=ON_A_PEER)
    lost = pods[1]
    lost.kill()
    shutil.rmtree(lost.directory)
    lost.address = "127.0.1.9"
    dns.records["peers.test"] = [pod.address for pod in pods]
    wait_until(lost.launch().is_ready)
    assert lost.value("/big") == big
    wait_for_cluster(pods)


@isolated
def test_a_name_that_does_not_resolve_is_reported_and_retried(folder, dns):
    a, b = Pod(folder, "a", "127.0.1.1").start(), Pod(folder, "b", "127.0.1.2").start()
    wait_until(lambda: "cannot resolve tcp://peers.test:7000" in str(a.ask("health")))
    assert not a.is_ready()
    dns.records["peers.test"] = [a.address, b.address]
    wait_for_cluster([a, b])
    wait_until(lambda: a.ask("health")["healthy"])
    assert a.log().count("cannot resolve") == 1


@isolated
def test_a_node_with_another_key_is_not_admitted(folder, dns):
    (folder / "other.key").write_text("77" * 32)
    (folder / "other.key").chmod(0o600)
    a = Pod(folder, "a", "127.0.1.1")
    b = Pod(folder, "b", "127.0.1.2", KEY_FILE=folder / "other.key")
    dns.records["peers.test"] = [a.address, b.address]
    for pod in (a.start(), b.start()):
        wait_until(lambda pod=pod: "both nodes have the same key_file" in pod.log())
        assert list(pod.members()) == [pod.name]


@isolated
def test_a_proxy_without_its_node_is_not_blamed_on_keys(folder, dns):
    dns.records["peers.test"] = ["127.0.1.1", "127.0.1.2"]
    with Balancer("127.0.1.2:7000") as balancer:
        pod = Pod(folder, "a", "127.0.1.1").start()
        balancer.wait_for_drops(8)
        assert "key_file" not in pod.log()
        wait_until(lambda: "accepts connections, but no node answers" in pod.log())
