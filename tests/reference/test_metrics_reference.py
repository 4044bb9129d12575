"""docs/reference/metrics.md lists the labels that a node exports.

tests/node/metrics_test.cpp checks the names, types and descriptions on that page.
"""

import re
import subprocess
from fnmatch import fnmatch

from backed_up import BackedUp
from fake_s3 import FakeS3
from http_client import HTTP, make_certificate
from hubs import Chain
from real_nodes import PROGRAM, ROOT, Node, put, wait_until

PAGE = (ROOT / "docs/reference/metrics.md").read_text()
CONFIG = '[overlay]\n[[spaces]]\nname = "s"\n'


def exported_labels(node):
    """Returns the label names of each metric that has a sample."""
    command = [PROGRAM, "metrics", "--config", node.config_file]
    text = subprocess.run(command, capture_output=True, text=True, check=True).stdout
    samples = re.findall(r"^(rejoin_\w+)(\{.*\})? ", text, re.MULTILINE)
    return {name: set(re.findall(r'(\w+)="', labels)) for name, labels in samples}


def documented_labels(metric):
    rows = re.findall(r"^\| `(\w+)` \| (`rejoin_.+?) \|", PAGE, re.MULTILINE)
    return {
        label
        for label, patterns in rows
        if any(fnmatch(metric, pattern) for pattern in re.findall(r"`(.+?)`", patterns))
    }


def test_every_metric_has_the_documented_labels(tmp_path):
    make_certificate(tmp_path)
    tls = f'certificate_file = "{tmp_path}/certificate.pem"\nkey_file = "{tmp_path}/key.pem"\n'
    with Node(tmp_path, "a", CONFIG + HTTP + tls) as a, Node(tmp_path, "b", CONFIG) as b:
        a.dial(b)
        wait_until(lambda: "rejoin_peer_silent_seconds" in exported_labels(a), "the peer")
        b.kill()  # rejoin_peer_behind_seconds has a sample only while a peer lags
        a.ask("apply", space="s", ops=[put("/k", 1)])
        wait_until(lambda: "rejoin_peer_behind_seconds" in exported_labels(a), "the lag")
        exported = exported_labels(a)
    with FakeS3() as s3, BackedUp(tmp_path, s3.endpoint, "c") as c:
        exported |= {name: of for name, of in exported_labels(c).items() if "_backup" in name}
    with Chain(tmp_path) as chain:
        of_hub = exported_labels(chain.hub())
        exported |= {name: of_hub[name] for name in ("rejoin_devices", "rejoin_held_writes")}
    metrics = re.findall(r"^\| `(rejoin_\w+)` \|", PAGE, re.MULTILINE)
    assert exported == {metric: documented_labels(metric) for metric in metrics}
