"""Stands in for the kubelets of three machines in three zones, and for a volume provisioner.

It runs the pods that the scheduler assigns, probes them as their specs require, reports their
status, and stops them with SIGTERM. A container that exits is recorded, and not restarted.
"""

import os
import shutil
import signal
import time
import traceback
import urllib.request
from datetime import datetime, timezone
from pathlib import Path
from threading import Event, Thread

from container import Container, write_secret
from network import Network


def probe_succeeds(address, probe, container):
    ports = {port["name"]: port["containerPort"] for port in container["ports"]}
    url = f"http://{address}:{ports[probe['httpGet']['port']]}{probe['httpGet']['path']}"
    try:
        with urllib.request.urlopen(url, timeout=probe["timeoutSeconds"]):
            return True
    except OSError:
        return False


class Pod:
    def __init__(self, kubelet, spec):
        self.kubelet, self.spec = kubelet, spec
        metadata = spec["metadata"]
        self.name, self.namespace, self.uid = (metadata[k] for k in ("name", "namespace", "uid"))
        self.folder = kubelet.plane.folder / f"{self.namespace}.{self.name}.{self.uid[:8]}"
        self.path = f"/api/v1/namespaces/{self.namespace}/pods/{self.name}"
        self.ready = self.lost = False
        self.exit_code = self.stopped_at = None
        self.created_at = time.monotonic()

    def log(self):
        return (self.folder / "log").read_text()

    def lose_machine(self):
        """Kills the process, and destroys its volume."""
        self.lost = True
        self.container.kill()
        shutil.rmtree(self.volumes["data"])

    def _read_secret(self, name):
        path = f"/api/v1/namespaces/{self.namespace}/secrets/{name}"
        return self.kubelet.plane.call("GET", path)["data"]

    def _mount(self, volume):
        group = self.spec["spec"]["securityContext"]["fsGroup"]
        if source := volume.get("secret"):
            folder = self.folder / volume["name"]
            write_secret(folder, source, self._read_secret(source["secretName"]), group)
            return folder
        claim = volume["persistentVolumeClaim"]["claimName"]
        path = f"/api/v1/namespaces/{self.namespace}/persistentvolumeclaims/{claim}"
        folder = self.kubelet.plane.folder / self.kubelet.plane.call("GET", path)["metadata"]["uid"]
        (folder / "lost+found").mkdir(0o700, parents=True, exist_ok=True)
        os.chown(folder, 0, group)
        folder.chmod(0o2775)
        return folder

    def _report(self, ready, phase="Running"):
        now = datetime.now(timezone.utc).strftime("%Y-%m-%dT%H:%M:%SZ")
        status = {
            "phase": phase,
            "podIP": self.address,
            "podIPs": [{"ip": self.address}],
            "conditions": [{"type": "Ready", "status": str(ready), "lastTransitionTime": now}],
        }
        body = {"metadata": {"uid": self.uid}, "status": status}
        self.kubelet.plane.call("PATCH", f"{self.path}/status", body)
        self.ready = ready

    def _is_wanted(self):
        current = self.kubelet.specs.get(self.uid)
        return current and "deletionTimestamp" not in current["metadata"]

    def _probe_while_wanted(self):
        (container,) = self.spec["spec"]["containers"]
        due, failures = {"startupProbe": 0}, {}
        while self._is_wanted() and self.container.parent.poll() is None:
            time.sleep(0.05)
            for kind in [kind for kind, when in due.items() if when < time.monotonic()]:
                probe = container[kind]
                due[kind] = time.monotonic() + probe["periodSeconds"]
                good = probe_succeeds(self.address, probe, container)
                failures[kind] = 0 if good else failures.get(kind, 0) + 1
                failed = failures[kind] >= probe["failureThreshold"]
                if kind != "readinessProbe":
                    assert not failed, f"the {kind} of {self.name} failed"
                elif (good or failed) and good != self.ready:
                    self._report(good)
                if kind == "startupProbe" and good:
                    due = {"readinessProbe": 0, "livenessProbe": 0}

    def run(self):
        self.volumes = {each["name"]: self._mount(each) for each in self.spec["spec"]["volumes"]}
        network_name, self.address = self.kubelet.network.attach(self.namespace)
        self.container = Container(
            self.spec, self.folder, network_name, self.volumes, self._read_secret
        )
        self._report(False)
        self._probe_while_wanted()
        assert self.lost or not self._is_wanted(), f"{self.name} exited:\n{self.log()}"

        self.stopped_at = time.monotonic()
        self.container.signal(signal.SIGTERM)
        end = time.monotonic() + self.spec["spec"]["terminationGracePeriodSeconds"]
        while self.container.parent.poll() is None and time.monotonic() < end:
            time.sleep(0.05)
        self.container.kill()
        self.kubelet.network.detach(network_name)
        self._report(False)
        while self._is_wanted():
            time.sleep(0.05)
        self.exit_code = self.container.parent.returncode
        self._report(False, "Failed" if self.exit_code else "Succeeded")
        options = {"gracePeriodSeconds": 0, "preconditions": {"uid": self.uid}}
        self.kubelet.plane.call("DELETE", self.path, options)


class Kubelet:
    def __init__(self, plane, stack):
        self.plane = plane
        self.network = Network(plane)
        self.specs = plane.watch("/api/v1/pods")
        self.pods = {}  # by UID: every pod that has ever run
        self.errors = []
        self._claims = plane.watch("/api/v1/persistentvolumeclaims")
        self._provisioned = set()
        Path("/run/pods").mkdir()
        for zone in "abc":
            labels = {"topology.kubernetes.io/zone": zone, "kubernetes.io/hostname": zone}
            status = {
                "capacity": {"cpu": "16", "memory": "64Gi", "pods": "110"},
                "conditions": [{"type": "Ready", "status": "True"}],
            }
            machine = {"metadata": {"name": zone, "labels": labels}, "status": status}
            plane.call("POST", "/api/v1/nodes", machine)
        self._stopped = Event()
        stack.callback(self._stopped.set)
        self._spawn(self._reconcile)

    def _spawn(self, function):
        def guarded():
            try:
                function()
            except Exception:
                self.errors.append(traceback.format_exc())

        Thread(target=guarded, daemon=True).start()

    def _provision(self, claim):
        reference = {key: claim["metadata"][key] for key in ("name", "namespace", "uid")}
        spec = {
            "capacity": claim["spec"]["resources"]["requests"],
            "accessModes": claim["spec"]["accessModes"],
            "hostPath": {"path": str(self.plane.folder / reference["uid"])},
            "claimRef": reference,
        }
        volume = {"metadata": {"name": reference["uid"]}, "spec": spec}
        self.plane.call("POST", "/api/v1/persistentvolumes", volume)

    def _reconcile(self):
        while not self._stopped.wait(0.1):
            self.network.reconcile()
            for uid, claim in list(self._claims.items()):
                if uid not in self._provisioned:
                    self._provisioned.add(uid)
                    self._provision(claim)
            for uid, spec in list(self.specs.items()):
                if uid not in self.pods and "nodeName" in spec["spec"]:
                    self.pods[uid] = Pod(self, spec)
                    self._spawn(self.pods[uid].run)
