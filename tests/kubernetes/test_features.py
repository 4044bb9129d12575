"""The chart's optional features work on running pods."""

import json
import ssl
import urllib.parse
import urllib.request
from threading import Thread

import redis
from fake_s3 import ACCESS_KEY, BUCKET, SECRET_KEY, FakeS3
from forwarder import forward
from helm.chart import render, run
from network import NAME_SERVER
from release import SECRET, TOKEN, Release

import rejoin


def self_signed(folder, name):
    key, certificate = folder / "key.pem", folder / "certificate.pem"
    request = f"req -x509 -newkey rsa:2048 -nodes -subj /CN=test -addext subjectAltName={name}"
    run("openssl", *request.split(), "-keyout", key, "-out", certificate)
    return key, certificate


def test_a_cluster_that_loses_all_volumes_restores_its_encrypted_backups(kubelet, tmp_path):
    key, certificate = self_signed(tmp_path, f"IP:{NAME_SERVER}")  # an address that pods can reach
    secret = SECRET | {
        "access_key_id": ACCESS_KEY,
        "secret_access_key": SECRET_KEY,
        "encryption_secret": "5e" * 32,
        "ca.crt": certificate.read_text(),
    }
    url = f"s3://{BUCKET}/rejoin"
    backup = {"url": url, "seedUrl": url, "endpoint": f"https://{NAME_SERVER}:8333"}
    with FakeS3(certificate, key) as s3:
        route = (NAME_SERVER, 8333), lambda: s3.server.server_address
        Thread(target=forward, args=route, daemon=True).start()
        release = Release(kubelet, "backups", secret)
        release.deploy(replicas=2, backup=backup | {"encrypt": True, "privateCa": True})
        with rejoin.connect(release.url(0), token=TOKEN) as node:
            node.space("sessions", wait=1)["greeting"] = "hello"
        for number in range(2):
            release.rejoin(number, "backup --upload")

        for pod in release.pods():
            pod.lose_machine()
        release.kubectl("delete pvc,pod --all")
        release.wait_for_rollout()
        release.wait_for_members(release.names())
        for number in range(2):
            assert "hello" in release.rejoin(number, "get /greeting")


def test_clients_use_tls_over_http_and_the_redis_protocol(kubelet, tmp_path):
    host = "rejoin.tls.svc"
    key, certificate = self_signed(tmp_path, f"DNS:{host}")
    release = Release(kubelet, "tls")
    release.kubectl(f"create secret tls certificate --key {key} --cert {certificate}")
    release.deploy(replicas=1, tls={"secretName": "certificate"}, redis={"enabled": True})

    tls = ssl.create_default_context(cafile=certificate)
    with rejoin.connect(f"https://{host}:7080", token=TOKEN, tls=tls) as node:
        with redis.Redis(host, password=TOKEN, ssl=True, ssl_ca_certs=certificate) as client:
            client.set("greeting", "hello")
        assert node.space("redis")["redis"]["greeting"].value() == "hello"


def prometheus(path, **parameters):
    url = f"http://127.0.0.1:9090/api/v1/{path}?{urllib.parse.urlencode(parameters)}"
    try:
        with urllib.request.urlopen(url) as response:
            return json.load(response)["data"]
    except OSError:
        return {}


def test_prometheus_evaluates_the_alerts_and_the_dashboard(kubelet, tmp_path):
    release = Release(kubelet, "monitored")
    credentials = "--from-literal=access_key_id=id --from-literal=secret_access_key=secret"
    release.kubectl(f"create secret generic s3 {credentials}")
    # Nothing listens on that port of the pod, so backups fail.
    backup = {"url": "s3://bucket", "endpoint": "http://127.0.0.1:8333", "secretName": "s3"}
    release.deploy(replicas=2)  # a pod without a store would not start
    release.deploy(backup=backup | {"every": "2s", "retryFor": "1s"})
    monitoring = {"serviceMonitor": True, "alerts": True, "dashboard": True}
    objects = {each["kind"]: each for each in render({"monitoring": monitoring}, "monitored")}

    # What the Prometheus Operator would derive from the ServiceMonitor.
    monitor = objects["ServiceMonitor"]["spec"]
    selector = ",".join(f"{k}={v}" for k, v in monitor["selector"]["matchLabels"].items())
    (service,) = json.loads(release.kubectl(f"get services -o json -l {selector}"))["items"]
    ports = {port["name"]: port["port"] for port in service["spec"]["ports"]}
    labels = {"namespace": "monitored", "service": service["metadata"]["name"]}
    targets = [
        {
            "targets": [f"{pod.address}:{ports[monitor['endpoints'][0]['port']]}"],
            "labels": labels | {"pod": pod.name},
        }
        for pod in release.pods()
    ]
    config = {
        "global": {"scrape_interval": "1s", "evaluation_interval": "1s"},
        "rule_files": ["rules.json"],
        "scrape_configs": [{"job_name": "rejoin", "static_configs": targets}],
    }
    (tmp_path / "rules.json").write_text(json.dumps(objects["PrometheusRule"]["spec"]))
    (tmp_path / "config.json").write_text(json.dumps(config))
    server = kubelet.plane.start("prometheus", f"--config.file={tmp_path}/config.json")

    (dashboard,) = map(json.loads, objects["ConfigMap"]["data"].values())
    for panel in dashboard["panels"]:
        query = panel["targets"][0]["expr"].replace("$__rate_interval", "1m")
        release.wait(lambda q=query: prometheus("query", query=q).get("result"), panel["title"])

    def active():
        rules = prometheus("rules")["groups"][0]["rules"]
        assert all(rule["health"] != "err" for rule in rules), rules
        return {rule["name"].removeprefix("Rejoin") for rule in rules if rule["alerts"]}

    expected = {"BackupFailing", "BackupOverdue", "Unhealthy"}
    release.wait(lambda: active() == expected, "the alerts about backups")
    release.pods()[1].lose_machine()
    release.wait(lambda: active() == expected | {"NodeDown", "PeerUnreachable"}, "further alerts")
    server.kill()
