"""The checks of the chart that need no cluster."""

import json
import re

import pytest
import yaml
from control_plane import CHART, render, run
from real_nodes import ROOT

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
    },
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


@pytest.mark.parametrize("values", [{}, ALL_FEATURES], ids=["default", "all"])
def test_helm_lint_finds_nothing(values):
    run("helm", "lint", "--strict", CHART, "--values", "-", given=json.dumps(values))


@pytest.mark.parametrize(
    ("values", "named"),
    [
        ({"replica": 3}, "replica"),
        ({"replicas": "three"}, "replicas"),
        ({"region": "US East"}, "region"),
        ({"link": ["rejoin.example.org"]}, "link"),
        ({"spaces": [{"name": "s", "histroy": "full"}]}, "histroy"),
        ({"access": [{"name": "app", "token": "secret"}]}, "token"),
        ({"backup": {"url": "s3://bucket"}}, "endpoint"),
        ({"backup": {"url": "bucket", "endpoint": "https://s3.example.org"}}, "url"),
    ],
)
def test_the_schema_names_a_wrong_value(values, named):
    with pytest.raises(AssertionError, match=rf"(?s)specifications of the schema.*{named}"):
        render(values)


def test_extra_variables_replace_those_of_the_chart():
    (stateful_set,) = [each for each in render(ALL_FEATURES) if each["kind"] == "StatefulSet"]
    variables = stateful_set["spec"]["template"]["spec"]["containers"][0]["env"]
    assert [v["value"] for v in variables if v["name"] == "REJOIN_LOG_LEVEL"] == ["debug"]


def test_the_chart_has_the_version_of_the_program():
    version = re.search(r"^  VERSION (.+)$", (ROOT / "CMakeLists.txt").read_text(), re.MULTILINE)
    assert yaml.safe_load((CHART / "Chart.yaml").read_text())["appVersion"] == version[1]
