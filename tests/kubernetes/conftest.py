import os
from contextlib import ExitStack

import pytest
from control_plane import ControlPlane
from helm.chart import run
from kubelet import Kubelet
from network import route_between_regions
from real_nodes import wait_until

# The tests change routes, mounts and /etc/resolv.conf, and use fixed ports.
assert os.getpid() == 1, "start these tests with tests/kubernetes/run, which isolates them"


@pytest.fixture(scope="session", autouse=True)
def tools(tmp_path_factory):
    """Puts the tools on the PATH, without the libraries' programs that are installed with them."""
    folder = tmp_path_factory.mktemp("bin")
    names = "helm etcd kube-apiserver kube-controller-manager kube-scheduler prometheus"
    for name in names.split():
        (folder / name).symlink_to(f"{os.environ['REJOIN_KUBERNETES_TOOLS']}/{name}")
    os.environ["PATH"] = f"{folder}:{os.environ['PATH']}"
    run("ip", "link", "set", "lo", "up")


@pytest.fixture(scope="session")
def cluster(tmp_path_factory):
    run("mount", "-t", "tmpfs", "tmpfs", "/run")
    with ExitStack() as stack:
        yield Kubelet(ControlPlane(tmp_path_factory.mktemp("cluster"), stack), stack)


@pytest.fixture
def kubelet(cluster):
    route_between_regions(True)
    yield cluster
    errors = cluster.errors.copy()
    cluster.errors.clear()
    for pod in list(cluster.pods.values()):
        pod.lost = True  # the test is over, so the pod need not stop gracefully
    run("kubectl", "delete", "statefulsets", "--all", "--all-namespaces")
    for pod in list(cluster.pods.values()):
        pod.container.kill()
    run("kubectl", "delete", "pods", "--all", "--all-namespaces", "--force")
    wait_until(lambda: not cluster.specs, "the end of all pods")
    assert not errors, errors[0]
