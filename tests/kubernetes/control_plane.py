"""A real Kubernetes control plane on loopback: etcd, the API server, controllers and scheduler."""

import json
import os
import secrets
import ssl
import subprocess
import urllib.error
import urllib.request
from pathlib import Path
from threading import Thread

from helm.chart import run
from real_nodes import wait_until

SERVER = "https://127.0.0.1:6443"
# Not the node lifecycle controller, which would evict the pods of nodes that send no heartbeats.
CONTROLLERS = (
    "statefulset,endpointslice,disruption,garbagecollector,namespace,serviceaccount,"
    "persistentvolume-binder,pvc-protection,pv-protection"
)


class ControlPlane:
    def __init__(self, folder: Path, stack):
        self.folder = folder
        self._stack = stack
        self._token = secrets.token_hex()
        (folder / "tokens").write_text(f"{self._token},admin,1,system:masters\n")
        key, certificate = folder / "key.pem", folder / "certificate.pem"
        request = "req -x509 -newkey rsa:2048 -nodes -subj /CN=test"
        request += " -addext subjectAltName=IP:127.0.0.1"
        run("openssl", *request.split(), "-keyout", key, "-out", certificate)
        self._tls = ssl.create_default_context(cafile=certificate)
        cluster = {"server": SERVER, "certificate-authority": str(certificate)}
        config = {
            "apiVersion": "v1",
            "kind": "Config",
            "clusters": [{"name": "test", "cluster": cluster}],
            "users": [{"name": "test", "user": {"token": self._token}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "test"}}],
            "current-context": "test",
        }
        (folder / "kubeconfig").touch(0o600)
        (folder / "kubeconfig").write_text(json.dumps(config))
        os.environ |= {"KUBECONFIG": str(folder / "kubeconfig"), "KUBECACHEDIR": str(folder)}

        self.start("etcd", "--data-dir=etcd")
        self.start(
            "kube-apiserver",
            "--etcd-servers=http://127.0.0.1:2379",
            "--bind-address=127.0.0.1",
            "--advertise-address=10.96.0.1",
            "--endpoint-reconciler-type=none",
            "--service-cluster-ip-range=10.96.0.0/16",
            "--token-auth-file=tokens",
            "--authorization-mode=RBAC",
            "--disable-admission-plugins=TaintNodesByCondition",
            f"--tls-cert-file={certificate}",
            f"--tls-private-key-file={key}",
            f"--service-account-key-file={key}",
            f"--service-account-signing-key-file={key}",
            "--service-account-issuer=https://kubernetes.default.svc",
        )
        wait_until(self._ready, "the API server")
        client = ["--kubeconfig=kubeconfig", "--leader-elect=false", "--secure-port=0"]
        self.start("kube-controller-manager", *client, f"--controllers={CONTROLLERS}")
        self.start("kube-scheduler", *client)

    def start(self, *command):
        """Runs a server until the end of the tests."""
        with (self.folder / f"{command[0]}.log").open("a") as log:
            process = subprocess.Popen(command, cwd=self.folder, stdout=log, stderr=log)
        self._stack.enter_context(process)
        self._stack.callback(process.kill)
        return process

    def _ready(self):
        try:
            with self._open("GET", "/readyz"):
                return True
        except OSError:
            return False

    def _open(self, method, path, body=None):
        kind = "merge-patch+json" if method == "PATCH" else "json"
        headers = {"Authorization": f"Bearer {self._token}", "Content-Type": f"application/{kind}"}
        data = None if body is None else json.dumps(body).encode()
        request = urllib.request.Request(SERVER + path, data, headers, method=method)
        return urllib.request.urlopen(request, context=self._tls)

    def call(self, method, path, body=None):
        """Returns None if the object does not exist, or has been replaced."""
        try:
            with self._open(method, path, body) as response:
                return json.load(response)
        except urllib.error.HTTPError as error:
            text = error.read().decode()
            assert error.code in (404, 409) or "metadata.uid" in text, text
            return None

    def watch(self, path):
        """Returns the objects of a collection by UID. A thread keeps them up to date."""

        def follow():
            with response:
                for event in map(json.loads, response):
                    uid = event["object"]["metadata"]["uid"]
                    if event["type"] == "DELETED":
                        del objects[uid]
                    else:
                        objects[uid] = event["object"]

        objects = {}
        response = self._open("GET", f"{path}?watch=1&resourceVersion=0")
        Thread(target=follow, daemon=True).start()
        return objects
