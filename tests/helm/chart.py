"""Renders the chart, and reads its guide. tests/kubernetes uses this too."""

import base64
import json
import re
import subprocess

import yaml
from real_nodes import ROOT

CHART = ROOT / "packaging/helm/rejoin"
ALL_FEATURES = {
    "image": {"repository": "registry.example.org/rejoin", "tag": "1", "pullSecrets": ["pull"]},
    "link": ["rejoin-0.west.example.org:7000", "_peer._tcp.south.example.org"],
    "expose": {"domain": "east.example.org", "annotations": {"a": "b"}},
    "service": {"type": "LoadBalancer", "annotations": {"a": "b"}},
    "redis": {"enabled": True},
    "tls": {"secretName": "tls"},
    "backup": {
        "url": "s3://bucket/prefix",
        "seedUrl": "s3://bucket/prefix",
        "endpoint": "https://s3.example.org",
        "encrypt": True,
        "privateCa": True,
        "proxy": "http://proxy.example.org:3128",
        "roleArn": "arn:aws:iam::111122223333:role/rejoin",
        "stsEndpoint": "https://sts.example.org",
    },
    "serviceAccount": {"create": True, "annotations": {"a": "b"}},
    "podManagementPolicy": "OrderedReady",
    "persistence": {"storageClass": "fast", "whenScaled": "Delete"},
    "monitoring": {"serviceMonitor": True, "alerts": True, "dashboard": True, "labels": {"a": "b"}},
    "extraEnv": [{"name": "REJOIN_LOG_LEVEL", "value": "debug"}],
    "podAnnotations": {"a": "b"},
    "podLabels": {"a": "b"},
    "priorityClassName": "system-cluster-critical",
    "nodeSelector": {"a": "b"},
    "affinity": {"podAntiAffinity": {}},
    "tolerations": [{"key": "a", "operator": "Exists"}],
}
HOW_TO = (ROOT / "docs/how-to/kubernetes.md").read_text()


def blocks(language):
    found = re.findall(rf"^```{language}\n(.*?)^```", HOW_TO, re.MULTILINE | re.DOTALL)
    assert found
    return found


def run(*command, given=None):
    """Returns the output of a command that must succeed."""
    done = subprocess.run(list(map(str, command)), input=given, capture_output=True, text=True)
    assert done.returncode == 0, f"{command}: {done.stdout}{done.stderr}"
    return done.stdout


def render(values=None, namespace="default", chart=CHART):
    """Returns the objects of the chart."""
    command = ["helm", "template", "rejoin", chart, "--namespace", namespace, "--values", "-"]
    return list(filter(None, yaml.safe_load_all(run(*command, given=json.dumps(values or {})))))


def pod_of(objects):
    (stateful_set,) = [each for each in objects if each["kind"] == "StatefulSet"]
    return stateful_set["spec"]["template"]["spec"]


def environment_of(container, pod_name, read_secret):
    """Resolves the references in `env`. `read_secret` returns the entries of a Secret."""
    variables = {}
    for entry in container["env"]:
        source = entry.get("valueFrom", {})
        if "fieldRef" in source:
            assert source["fieldRef"]["fieldPath"] == "metadata.name"
            variables[entry["name"]] = pod_name
        elif reference := source.get("secretKeyRef"):
            entries = read_secret(reference["name"])
            if reference["key"] in entries or not reference.get("optional"):
                variables[entry["name"]] = base64.b64decode(entries[reference["key"]]).decode()
        else:
            variables[entry["name"]] = re.sub(
                r"\$\$|\$\((\w+)\)",
                lambda found: variables.get(found[1], found[0]) if found[1] else "$",
                entry.get("value", ""),
            )
    return variables
