"""A LangGraph store whose token is limited to some namespaces."""

import re

import pytest
from http_client import SPACE, rule

import rejoin
from rejoin.langgraph import RejoinStore

ACME = rule("acme", "write", "s", "/items/acme. /items/acme.ada. /elsewhere")
INDEX = {"dims": 2, "embed": lambda texts: [[t.count("q"), t.count("z")] for t in texts]}


def keys(items):
    return [item.key for item in items]


@pytest.mark.parametrize("is_indexed", [False, True])
def test_a_token_searches_only_its_own_namespaces(cluster, connect, is_indexed):
    (node,) = cluster("a", SPACE + ACME)
    everything = RejoinStore(connect(node).space("s"), index=INDEX)
    acme = RejoinStore(connect(node, rule="acme").space("s"), index=INDEX)
    acme.put(("acme",), "1", {"text": "q", "n": 1})
    acme.put(("acme", "ada"), "2", {"text": "qz", "n": 2})
    acme.put(("acme",), "3", {"text": "z", "n": 3})
    for other in ("acme", "eve"), ("acmecorp",):
        everything.put(other, "secret", {"text": "q", "n": 1})
    if is_indexed:
        everything.search(())

    def refusals():
        return re.findall(r"^rejoin_access_refused_total.*", node.ask("metrics")["text"], re.M)

    assert keys(acme.search(("acme",))) == ["3", "2", "1"]
    after_the_first = refusals()
    assert keys(acme.search(("acme",), query="q")) == ["1", "2", "3"]
    assert keys(acme.search((), query="z", offset=1, limit=1)) == ["2"]
    assert keys(acme.search(("acme",), filter={"n": {"$lt": 3}})) == ["2", "1"]
    assert [item.namespace for item in acme.search(("acme", "ada"))] == [("acme", "ada")]
    assert refusals() == after_the_first != []
    with pytest.raises(rejoin.Forbidden):
        acme.search(("acme", "eve"))
