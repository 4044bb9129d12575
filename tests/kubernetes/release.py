"""A release of the chart in a namespace of its own, and clients that write to it."""

import json
import secrets
import time
from concurrent.futures import ThreadPoolExecutor

from helm.chart import CHART, run
from real_nodes import wait_until

import rejoin

TOKEN = secrets.token_hex()
SECRET = {"cluster.key": secrets.token_hex(), "app.token": TOKEN}


class Release:
    def __init__(self, kubelet, namespace, secret=SECRET):
        self.kubelet, self.namespace = kubelet, namespace
        self.values = {"region": namespace}
        run("kubectl", "create", "namespace", namespace)
        self.kubectl(f"label namespace {namespace} pod-security.kubernetes.io/enforce=restricted")
        entries = [f"--from-literal={key}={value}" for key, value in secret.items()]
        self.kubectl("create secret generic rejoin", *entries)

    def kubectl(self, words, *more, given=None):
        return run("kubectl", "--namespace", self.namespace, *words.split(), *more, given=given)

    def rejoin(self, number, words):
        return self.kubectl(f"exec rejoin-{number} -- rejoin {words}")

    def deploy(self, **values):
        """Installs or upgrades the release, and waits for its pods."""
        self.values |= values
        command = ["helm", "upgrade", "--install", "rejoin", CHART, "--namespace", self.namespace]
        run(*command, "--values", "-", given=json.dumps(self.values))
        self.wait_for_rollout()

    def wait(self, holds, what):
        def checked():
            assert not self.kubelet.errors, self.kubelet.errors[0]
            time.sleep(0.3)
            return holds()

        return wait_until(checked, what)

    def wait_for_rollout(self):
        def complete():
            path = f"/apis/apps/v1/namespaces/{self.namespace}/statefulsets/rejoin"
            found = self.kubelet.plane.call("GET", path)
            counts = [found["status"].get(f"{k}Replicas", 0) for k in ("ready", "updated")]
            counts += [len(self.pods()), sum(pod.ready and not pod.lost for pod in self.pods())]
            current = found["status"].get("observedGeneration") == found["metadata"]["generation"]
            return current and set(counts) == {found["spec"]["replicas"]}

        self.wait(complete, f"the rollout in {self.namespace}")

    def all_pods(self):
        return [pod for pod in list(self.kubelet.pods.values()) if pod.namespace == self.namespace]

    def pods(self):
        return sorted((p for p in self.all_pods() if p.exit_code is None), key=lambda p: p.name)

    def url(self, number):
        return f"http://rejoin-{number}.rejoin-peers.{self.namespace}.svc:7080"

    def members(self, number=0):
        members = json.loads(self.rejoin(number, "members --json"))["members"]
        return {member["name"]: member["life"] for member in members}

    def names(self):
        return {f"{self.namespace}-{pod.name}" for pod in self.pods()}

    def wait_for_members(self, names):
        """Waits until every node has exactly these members, all alive."""
        expected = dict.fromkeys(names, "alive")
        for number in range(len(self.pods())):
            self.wait(lambda n=number: self.members(n) == expected, f"the members {sorted(names)}")


class Writer:
    """Appends 0, 1, 2, ... to its own list, and waits for one peer each time."""

    def __init__(self, name, urls):
        self.name, self.urls = name, urls
        self.acknowledged, self.errors = [], []
        self.longest = 0
        self.stopped = False

    def run(self):
        with rejoin.connect(self.urls, token=TOKEN) as node:
            space = node.space("sessions", wait=1)
            space[self.name] = []
            while not self.stopped:
                number, start = len(self.acknowledged) + len(self.errors), time.monotonic()
                try:
                    space[self.name].append(number)
                    self.acknowledged.append(number)
                except rejoin.Error as error:
                    self.errors.append(error)
                self.longest = max(self.longest, time.monotonic() - start)
                time.sleep(0.02)


class Load:
    def __init__(self, urls_by_writer):
        self.writers = [Writer(name, urls) for name, urls in urls_by_writer.items()]

    def __enter__(self):
        self._pool = ThreadPoolExecutor(len(self.writers))
        self._runs = [self._pool.submit(writer.run) for writer in self.writers]
        return self

    def __exit__(self, *_):
        for writer in self.writers:
            writer.stopped = True
        self._pool.shutdown()

    def checkpoint(self, step):
        """Waits until every writer makes progress, and returns the errors so far."""
        goals = {writer: len(writer.acknowledged) + 20 for writer in self.writers}

        def progressed():
            for each in self._runs:
                assert not each.done(), each.exception()
            return all(len(writer.acknowledged) >= goal for writer, goal in goals.items())

        wait_until(progressed, f"writes after {step}")
        errors = [(w.name, error) for w in self.writers for error in w.errors]
        count = sum(len(writer.acknowledged) for writer in self.writers)
        longest = max(writer.longest for writer in self.writers)
        print(f"{step}: {count} writes so far, {len(errors)} errors, slowest {longest:.2f} s")
        for writer in self.writers:
            writer.longest = 0
        return errors

    def verify(self, *releases):
        """Every node has every acknowledged write once and in order, and the same state hash."""

        def hashes():
            statuses = [json.loads(release.rejoin(n, "status --json")) for release, n in nodes]
            spaces = [space for status in statuses for space in status["spaces"]]
            return {space["hash"] for space in spaces if space["name"] == "sessions"}

        nodes = [(release, n) for release in releases for n in range(len(release.pods()))]
        releases[0].wait(lambda: len(hashes()) == 1, "equal state hashes")
        for release, number in nodes:
            with rejoin.connect(release.url(number), token=TOKEN) as node:
                for writer in self.writers:
                    stored = node.space("sessions")[writer.name].value()
                    acknowledged = set(writer.acknowledged)
                    assert len(stored) == len(set(stored))
                    assert [n for n in stored if n in acknowledged] == writer.acknowledged
