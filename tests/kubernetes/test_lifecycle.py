"""Releases of the chart go through the events of a cluster's life while clients write to them."""

import itertools
import json

import pytest
from network import route_between_regions
from release import Load, Release

import rejoin


def failover_lists(release, count):
    """Each node is the first choice of one writer."""
    urls = [release.url(number) for number in range(count)]
    return {f"{release.namespace}-{n}": urls[n:] + urls[:n] for n in range(count)}


def assert_clean_exits(release):
    for pod in release.all_pods():
        assert pod.lost or pod.exit_code in (None, 0), pod.log()


def test_restart_scaling_drain_and_a_lost_volume(kubelet):
    release = Release(kubelet, "life")
    release.deploy(shutdown={"leaveAfterSeconds": 20})
    release.wait_for_members(release.names())
    assert {pod.spec["spec"]["nodeName"] for pod in release.pods()} == {"a", "b", "c"}

    writers = failover_lists(release, 3) | {"service": "http://rejoin.life:7080"}
    with Load(writers) as load:
        assert not load.checkpoint("install")

        addresses = {pod.address for pod in release.pods()}
        release.kubectl("rollout restart statefulset/rejoin")
        release.wait_for_rollout()
        assert not addresses & {pod.address for pod in release.pods()}
        release.wait_for_members(release.names())
        assert not load.checkpoint("rolling restart")

        before = release.pods()
        release.deploy(replicas=5)
        assert release.pods()[:3] == before, "scaling restarted a pod"
        release.wait_for_members(release.names())
        assert not load.checkpoint("scale to 5")

        # These writers use the nodes that are about to stop together.
        leaving = {f"leaving-{n}": [release.url(n), release.url(0)] for n in (3, 4)}
        with Load(leaving) as further_load:
            assert not further_load.checkpoint("further writers")
            release.deploy(replicas=2)
            release.wait_for_members({"life-rejoin-0", "life-rejoin-1"})
            assert not further_load.checkpoint("further writers after the scale to 2")
        assert not load.checkpoint("scale to 2")
        assert "rejoin-4" not in release.rejoin(0, "metrics")

        release.deploy(replicas=3)  # a removed member returns with its retained volume
        release.wait_for_members(release.names())
        assert not load.checkpoint("scale to 3")

        release.kubectl("wait pdb/rejoin --for=jsonpath={.status.disruptionsAllowed}=1")
        machine = release.pods()[0].spec["spec"]["nodeName"]
        release.kubectl(f"drain {machine}")
        release.wait_for_rollout()
        release.kubectl(f"uncordon {machine}")
        assert not load.checkpoint("drain")

        lost = release.pods()[1]
        lost.lose_machine()
        release.kubectl("delete pvc/data-rejoin-1 pod/rejoin-1")
        release.wait_for_rollout()
        assert release.pods()[1].volumes["data"] != lost.volumes["data"]
        release.wait_for_members(release.names())
        errors = load.checkpoint("lost volume")
        assert all(isinstance(error, rejoin.OutcomeUnknown) for _, error in errors), errors
        assert len(dict(errors)) == len(errors), "only a write in progress may fail"

    load.verify(release)
    further_load.verify(release)
    assert_clean_exits(release)
    for number in range(3):
        assert release.rejoin(number, "health").startswith("healthy")


@pytest.mark.parametrize("policy", ["Parallel", "OrderedReady"])
def test_a_new_image_replaces_all_pods_together(kubelet, policy):
    def images():
        return {pod.spec["spec"]["containers"][0]["image"] for pod in release.pods()}

    release = Release(kubelet, f"image-{policy.lower()}")
    release.deploy(podManagementPolicy=policy, persistence={"whenScaled": "Delete"})
    release.wait_for_members(release.names())
    old_pods = release.pods()
    with Load(failover_lists(release, 3)) as load:
        assert not load.checkpoint("install")
        release.deploy(image={"tag": "next"})
        release.wait(lambda: [image[-5:] for image in images()] == [":next"], "the new image")
        release.wait_for_rollout()
        release.wait_for_members(release.names())
        load.checkpoint("upgrade")
    load.verify(release)
    assert_clean_exits(release)
    assert [pod.volumes["data"] for pod in release.pods()] == [p.volumes["data"] for p in old_pods]
    assert max(pod.stopped_at for pod in old_pods) < min(p.created_at for p in release.pods())


@pytest.mark.parametrize(("policy", "spared"), [("Parallel", False), ("OrderedReady", True)])
def test_the_policy_decides_whether_a_rollout_stops_a_second_pod(kubelet, policy, spared):
    def get(name):
        return json.loads(release.kubectl(f"get {name} --output json"))

    release = Release(kubelet, policy.lower())
    release.deploy(podManagementPolicy=policy, shutdown={"delaySeconds": 0}, minReadySeconds=0)
    last = get("pod/rejoin-2")["metadata"]["uid"]
    release.kubectl("cordon a b c")  # so that rejoin-0 cannot return
    try:
        release.kubectl("delete pod/rejoin-0")
        release.kubectl("rollout restart statefulset/rejoin")
        generation = get("statefulset/rejoin")["metadata"]["generation"]
        seen = f"--for=jsonpath={{.status.observedGeneration}}={generation}"
        release.kubectl(f"wait statefulset/rejoin {seen}")
        pods = [pod["metadata"] for pod in get("pods")["items"]]
        assert (last in [pod["uid"] for pod in pods if "deletionTimestamp" not in pod]) == spared
    finally:
        release.kubectl("uncordon a b c")
    release.wait_for_rollout()
    release.deploy(replicas=0)
    release.deploy(replicas=3)  # the first pod must become ready without its peers
    release.wait_for_members(release.names())


def test_a_cluster_too_large_for_a_full_mesh_shrinks_and_returns_from_zero(kubelet):
    release = Release(kubelet, "large")
    release.deploy(replicas=15, shutdown={"leaveAfterSeconds": 10})
    release.wait_for_members(release.names())
    writers = {f"w{n}": [release.url(n), release.url(n % 3)] for n in (0, 4, 8, 12, 14)}
    with Load(writers) as load:
        assert not load.checkpoint("15 nodes")
        release.deploy(replicas=3)
        release.wait_for_members(release.names())
        assert not load.checkpoint("scale to 3")
    release.deploy(replicas=0)
    release.deploy(replicas=3)
    release.wait_for_members(release.names())
    load.verify(release)
    assert_clean_exits(release)


def test_regions_with_routes_between_their_pods_survive_a_partition(kubelet):
    regions = [Release(kubelet, "east"), Release(kubelet, "west")]
    for here, there in itertools.permutations(regions):
        here.deploy(replicas=2, link=[f"rejoin-peers.{there.namespace}.svc.cluster.local:7000"])
    east, west = regions
    names = east.names() | west.names()
    for region in regions:
        region.wait_for_members(names)

    with Load(failover_lists(east, 2) | failover_lists(west, 2)) as load:
        assert not load.checkpoint("two regions")
        route_between_regions(False)
        east.wait(lambda: east.members()["west-rejoin-0"] == "dead", "the partition")
        assert not load.checkpoint("partition")
        route_between_regions(True)
        east.wait_for_members(names)
        assert not load.checkpoint("healed")
    load.verify(east, west)


def test_regions_without_such_routes_link_through_services(kubelet):
    route_between_regions(False)
    regions = [Release(kubelet, "north"), Release(kubelet, "south")]
    for here, there in itertools.permutations(regions):
        link = [f"rejoin-{number}.{there.namespace}.example.org:7000" for number in range(2)]
        here.deploy(replicas=2, link=link, expose={"domain": f"{here.namespace}.example.org"})
    north, south = regions
    for region in regions:
        region.wait_for_members(north.names() | south.names())

    with Load(failover_lists(north, 2) | failover_lists(south, 2)) as load:
        assert not load.checkpoint("two exposed regions")
        south.kubectl("rollout restart statefulset/rejoin")
        south.wait_for_rollout()
        assert not load.checkpoint("rolling restart of one region")
    load.verify(north, south)
    assert_clean_exits(south)
