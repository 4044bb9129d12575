"""The chart's alerts and dashboard use only the metrics and labels of docs/reference/metrics.md."""

import re

import pytest
import yaml
from real_nodes import ROOT

FILES = ROOT / "packaging/helm/rejoin/files"
PAGE = (ROOT / "docs/reference/metrics.md").read_text()
TYPES = dict(re.findall(r"^\| `(rejoin_\w+)` \| (\w+) \|", PAGE, re.MULTILINE))
LABELS = {"pod", *re.findall(r"^\| `(\w+)` \| `rejoin_", PAGE, re.MULTILINE)}
(GROUP,) = yaml.safe_load((FILES / "alerts.yaml").read_text())["groups"]
QUERIES = GROUP["rules"] + yaml.safe_load((FILES / "panels.yaml").read_text())


@pytest.mark.parametrize("query", QUERIES, ids=lambda query: query.get("alert") or query["title"])
def test_a_query_uses_existing_metrics_of_its_own_release(query):
    metrics = re.findall(r"\b(rejoin_\w+|up)(\{SELECTOR\})?", query["expr"])
    assert metrics
    for name, selector in metrics:
        assert selector and (name == "up" or name in TYPES)
    for name in re.findall(r"(?:rate|increase)\((\w+)", query["expr"]):
        assert TYPES[name] == "counter"
    assert set(re.findall(r"\{\{ ?(?:\$labels\.)?(\w+)", str(query))) <= LABELS
