"""The commands and values of the manual's pages about Kubernetes work as written."""

import base64
import re
import secrets
from collections import defaultdict

import pytest
import yaml
from container import environment_of, write_secret
from control_plane import render, run
from guide.test_tutorials import play
from real_nodes import PROGRAM, ROOT

HOW_TO = (ROOT / "docs/how-to/kubernetes.md").read_text()


def blocks(language):
    found = re.findall(rf"^```{language}\n(.*?)^```", HOW_TO, re.MULTILINE | re.DOTALL)
    assert found
    return found


@pytest.fixture
def shell(kubelet, tmp_path_factory, monkeypatch):
    def run_page(page):
        folder = tmp_path_factory.mktemp("t")
        (folder / "packaging").symlink_to(ROOT / "packaging")
        code, errors = play(page, folder)
        assert code == 0, errors + (folder / "output").read_text()

    monkeypatch.setenv("clone", str(ROOT))
    monkeypatch.setenv("IMAGE", "registry.example.org/rejoin")
    return run_page


def test_the_tutorial_ends_with_two_regions_on_kubernetes(shell):
    shell((ROOT / "docs/getting-started/agent-service.md").read_text())


def test_the_commands_of_the_guide(shell):
    secret = "kubectl -n agents get secret rejoin -o 'jsonpath={.data.app\\.token}' | base64 -d"
    connect = f"""export REJOIN_TOKEN=$({secret}) {blocks("text")[0]}
python -c 'import rejoin; rejoin.connect().space("sessions", wait=1)["greeting"] = "hello"'
curl -f http://rejoin.agents.svc:7080/v1/hello -H "Authorization: Bearer $REJOIN_TOKEN"
"""
    replaced = """until kubectl -n agents exec rejoin-3 -- rejoin get /greeting | grep hello
do sleep 1; done
"""
    install, *operate = blocks("bash")
    shell("".join(f"```sh\n{text}```\n" for text in [install, connect, *operate, replaced]))


@pytest.mark.parametrize("values", blocks("yaml"), ids=lambda text: text.split(":")[0])
def test_the_values_of_the_guide_give_a_valid_configuration(values, tmp_path):
    objects = render(yaml.safe_load(values))
    assert objects != render()
    (pod,) = [each["spec"]["template"]["spec"] for each in objects if each["kind"] == "StatefulSet"]
    for volume in pod["volumes"]:
        entries = defaultdict(lambda: base64.b64encode(secrets.token_hex().encode() + b"\n"))
        write_secret(tmp_path / volume["name"], volume["secret"], entries, 0)
    variables = environment_of(pod["containers"][0], "rejoin-0", lambda _: {})
    settings = [f"{k}={v.replace('/etc/rejoin', str(tmp_path))}" for k, v in variables.items()]
    run("env", "-i", *settings, PROGRAM, "node", "--check")
