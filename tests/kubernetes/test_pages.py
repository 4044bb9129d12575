"""The commands of the manual's pages about Kubernetes work as written."""

import pytest
from guide.test_tutorials import play
from helm.chart import blocks
from real_nodes import ROOT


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
