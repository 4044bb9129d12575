"""The checks of the chart that need no cluster."""

import json
import re

import pytest
import yaml
from helm.chart import ALL_FEATURES, CHART, environment_of, pod_of, render, run
from real_nodes import ROOT

BUCKET = {"url": "s3://bucket", "endpoint": "https://s3.example.org"}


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
        ({"podManagementPolicy": "Ordered"}, "podManagementPolicy"),
        ({"backup": {"url": "s3://bucket"}}, "endpoint"),
        ({"backup": {"url": "bucket", "endpoint": "https://s3.example.org"}}, "url"),
    ],
)
def test_the_schema_names_a_wrong_value(values, named):
    with pytest.raises(AssertionError, match=rf"(?s)specifications of the schema.*{named}"):
        render(values)


def test_extra_variables_replace_those_of_the_chart():
    variables = pod_of(render(ALL_FEATURES))["containers"][0]["env"]
    assert [v["value"] for v in variables if v["name"] == "REJOIN_LOG_LEVEL"] == ["debug"]


@pytest.mark.parametrize(
    ("version", "app_version"),
    [
        ("0.3.0+0123abcd", "0.3.0+build.5"),
        ("1.0.0-" + "a" * 49 + ".rc+1", "1" * 62 + "+dirty"),  # both are cut after a separator
        ("1.0.0", "(feature/ünïcode: 7)"),
        ("1.0.0", "1.10"),
    ],
)
def test_labels_are_valid_for_any_version(tmp_path, version, app_version):
    versions = ["--version", version, "--app-version", app_version]
    run("helm", "package", CHART, *versions, "--destination", tmp_path)
    values = ALL_FEATURES | {"image": {"tag": f"1@sha256:{'0' * 64}"}}
    for each in render(values, chart=next(tmp_path.iterdir())):
        labels = each["metadata"]["labels"]
        assert labels["helm.sh/chart"].startswith(f"rejoin-{version[:5]}")
        of_pods = each.get("spec", {}).get("template", {}).get("metadata", {}).get("labels", {})
        for value in [*labels.values(), *of_pods.values()]:
            assert re.fullmatch(r"[A-Za-z0-9]([-_.A-Za-z0-9]{0,61}[A-Za-z0-9])?", value)


@pytest.mark.parametrize(
    ("account", "created", "used"),
    [
        ({}, [], None),
        ({"name": "existing"}, [], "existing"),
        ({"create": True}, ["rejoin"], "rejoin"),
        ({"create": True, "name": "backups"}, ["backups"], "backups"),
    ],
)
def test_a_service_account_is_optional(account, created, used):
    objects = render({"serviceAccount": account | {"annotations": {"a": "b"}}})
    accounts = [each["metadata"] for each in objects if each["kind"] == "ServiceAccount"]
    assert {each["name"]: each["annotations"] for each in accounts} == {
        name: {"a": "b"} for name in created
    }
    assert pod_of(objects).get("serviceAccountName") == used


OWN_LABELS = {"app.kubernetes.io/name": "rejoin", "app.kubernetes.io/instance": "rejoin"}
OWN_PODS = {"podSelector": {"matchLabels": OWN_LABELS}}
NAMESPACE = {"podSelector": {}}
OFFICE = {"ipBlock": {"cidr": "192.0.2.0/24"}}
PROMETHEUS = {
    "namespaceSelector": {},
    "podSelector": {"matchLabels": {"app.kubernetes.io/name": "prometheus"}},
}
LISTED = {"networkPolicy": {f"{kind}From": [OFFICE] for kind in ["peers", "clients", "metrics"]}}
WIDENED = {7000: [OWN_PODS, OFFICE], 7080: [NAMESPACE, OFFICE], 9464: [NAMESPACE, OFFICE]}


@pytest.mark.parametrize(
    ("values", "changed"),
    [
        ({}, {}),
        ({"redis": {"enabled": True}}, {6379: [NAMESPACE]}),
        ({"link": ["west.example.org:7000"]}, {7000: "all"}),
        ({"expose": {"domain": "east.example.org"}}, {7000: "all"}),
        ({"service": {"type": "NodePort", "plaintext": True}}, {7080: "all"}),
        ({"monitoring": {"serviceMonitor": True}}, {9464: [NAMESPACE, PROMETHEUS]}),
        (LISTED, WIDENED),
        (ALL_FEATURES | LISTED, WIDENED | {6379: [NAMESPACE, OFFICE]}),
    ],
)
def test_the_network_policy_admits_only_what_the_values_need(values, changed):
    (policy,) = [each["spec"] for each in render(values) if each["kind"] == "NetworkPolicy"]
    assert policy["podSelector"] == OWN_PODS["podSelector"]
    sources = {
        port["port"]: rule.get("from", "all")
        for rule in policy["ingress"]
        for port in rule["ports"]
    }
    assert sources == {7000: [OWN_PODS], 7080: [NAMESPACE], 9464: [NAMESPACE]} | changed


def test_the_network_policy_can_be_disabled():
    objects = render({"networkPolicy": {"enabled": False}})
    assert objects == [each for each in render() if each["kind"] != "NetworkPolicy"] != render()


@pytest.mark.parametrize(
    ("secret", "expected"),
    [("", {"REJOIN_HTTP_PLAINTEXT", "REJOIN_REDIS_PLAINTEXT"}), ("t", set())],
)
def test_only_client_listeners_without_tls_allow_plain_text(secret, expected):
    pod = pod_of(render({"redis": {"enabled": True}, "tls": {"secretName": secret}}))
    variables = environment_of(pod["containers"][0], "rejoin-0", pytest.fail)
    assert {name for name in variables if "PLAINTEXT" in name} == expected
    assert variables["REJOIN_KEY_FILE"]


def test_a_service_beyond_the_cluster_needs_tls():
    with pytest.raises(AssertionError, match=r"set tls\.secretName"):
        render({"service": {"type": "LoadBalancer"}})


def test_web_identity_needs_no_key_pair():
    pod = pod_of(render({"backup": BUCKET | {"webIdentity": True, "proxy": "http://proxy:3128"}}))
    variables = environment_of(pod["containers"][0], "rejoin-0", pytest.fail)
    assert variables["REJOIN_BACKUP_WEB_IDENTITY"] == "true"
    assert variables["REJOIN_BACKUP_PROXY"] == "http://proxy:3128"
    assert not [name for name in variables if "ACCESS_KEY" in name]
    assert [volume["name"] for volume in pod["volumes"]] == ["secrets"]


@pytest.mark.parametrize("values", [ALL_FEATURES, {"backup": BUCKET | {"sessionToken": True}}])
def test_every_secret_is_a_file_that_the_kubelet_renews(values):
    pod = pod_of(render(values))
    (container,) = pod["containers"]
    assert not [mount for mount in container["volumeMounts"] if "subPath" in mount]
    folders = {mount["name"]: mount["mountPath"] for mount in container["volumeMounts"]}
    mounted = set()
    for volume in pod["volumes"]:
        if "projected" in volume:
            items = [source["serviceAccountToken"] for source in volume["projected"]["sources"]]
        else:
            items = volume["secret"].get("items", [{"path": "tls.crt"}, {"path": "tls.key"}])
        mounted |= {f"{folders[volume['name']]}/{item['path']}" for item in items}
    variables = environment_of(container, "rejoin-0", pytest.fail)
    assert set(re.findall(r"/etc/rejoin/[\w./]+", " ".join(variables.values()))) == mounted


def test_an_upgrade_can_reuse_the_values_of_chart_0_2():
    """With --reuse-values, later values are absent. Helm also removes a value that is null."""
    later = dict.fromkeys(["proxy", "sessionToken", "webIdentity", "roleArn", "stsEndpoint"])
    reused = {"backup": BUCKET | later, "serviceAccount": None, "podManagementPolicy": None}
    reused |= {"networkPolicy": None, "service": {"plaintext": None}}
    assert render(reused) == render({"backup": BUCKET})


def test_the_chart_has_the_version_of_the_program():
    version = re.search(r"^  VERSION (.+)$", (ROOT / "CMakeLists.txt").read_text(), re.MULTILINE)
    assert yaml.safe_load((CHART / "Chart.yaml").read_text())["appVersion"] == version[1]
