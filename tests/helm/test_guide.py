"""The values in docs/how-to/kubernetes.md give a node that works as the page says."""

import secrets

import pytest
import yaml
from helm.chart import blocks, environment_of, pod_of, render, run
from real_nodes import PROGRAM, Node

import rejoin


def variables_for(objects, folder):
    """The environment of a pod, with its Secrets in `folder`."""
    pod = pod_of(objects)
    for volume in pod["volumes"]:
        (folder / volume["name"]).mkdir()
        for item in volume["secret"]["items"]:
            file = folder / volume["name"] / item["path"]
            file.touch(0o600)
            file.write_text(secrets.token_hex() + "\n")
    variables = environment_of(pod["containers"][0], "rejoin-0", lambda _: {})
    for account in (each for each in objects if each["kind"] == "ServiceAccount"):  # as EKS does
        (folder / "identity").write_text("a.b.c")
        variables["AWS_ROLE_ARN"] = account["metadata"]["annotations"]["eks.amazonaws.com/role-arn"]
        variables["AWS_WEB_IDENTITY_TOKEN_FILE"] = str(folder / "identity")
    return {name: value.replace("/etc/rejoin", str(folder)) for name, value in variables.items()}


@pytest.mark.parametrize("values", blocks("yaml"), ids=lambda text: text.split(":")[0])
def test_the_values_give_a_valid_configuration(values, tmp_path):
    objects = render(yaml.safe_load(values))
    assert objects != render()
    settings = [f"{name}={value}" for name, value in variables_for(objects, tmp_path).items()]
    run("env", "-i", *settings, PROGRAM, "node", "--check")


def test_each_access_rule_can_use_the_space(tmp_path, monkeypatch):
    variables = variables_for(render(yaml.safe_load(blocks("yaml")[0])), tmp_path)
    for name in "REJOIN_SPACES", "REJOIN_ACCESS":
        monkeypatch.setenv(name, variables[name])
    with Node(tmp_path, "a", '[http]\nlisten = "127.0.0.1:0"\n') as node:
        for rule in "app", "admin":
            token = (tmp_path / f"secrets/{rule}.token").read_text()
            with rejoin.connect(node.ask("status")["http"], token=token) as client:
                client.space("sessions")["last"] = rule
                assert client.space("sessions").value() == {"last": rule}
