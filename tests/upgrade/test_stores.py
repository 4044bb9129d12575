"""This build opens the stores that each release wrote."""

import itertools
import shutil

import pytest
from hubs import error_of
from real_nodes import put, wait_until
from upgrade import contents
from upgrade.releases import COMMITS, since
from upgrade.samples import releases_with
from upgrade.writes import call_redis, op, write_everything

NEWEST = list(COMMITS)[-1]


def cases(*names):
    return [(release, name) for name in names for release in releases_with(name)]


def start_and_sync(sample):
    nodes = [sample.nodes[name].start() for name in sample.expected["merged"]]
    contents.wait_for_sync(nodes)
    return nodes


def check_agreement(nodes):
    for node in nodes:
        assert node.counter("divergences") == node.counter("messages_malformed") == 0, node.log()


@pytest.mark.parametrize(
    ("release", "name"), cases("pair", "large", "retired", "fleet", "site", "encrypted")
)
def test_stores_open_whole_and_their_unsent_writes_merge(unpack, release, name):
    sample = unpack(release, name)
    for node_name, expected in sample.expected["alone"].items():
        for _ in "migrated", "reopened":
            with sample.nodes[node_name] as node:
                contents.check(node, expected)
    if "merged" in sample.expected:
        nodes = start_and_sync(sample)
        for node in nodes:
            contents.check(node, sample.expected["merged"][node.name])
        check_agreement(nodes)


@pytest.mark.parametrize(("release", "name"), cases("pair", "fleet"))
def test_unsent_writes_merge_a_year_later(unpack, release, name):
    sample = unpack(release, name, days_later=365)
    nodes = start_and_sync(sample)
    for node in nodes:
        expected = sample.expected["merged"][node.name]["states"]
        expected.get("s", {}).pop("brief", None)  # had a TTL of a day
        wait_until(lambda n=node, e=expected: contents.states(n) == e, "the merged state")
    check_agreement(nodes)


@pytest.mark.parametrize("release", releases_with("pair"))
def test_a_store_is_continued(unpack, release):
    sample = unpack(release, "pair")
    a, b = start_and_sync(sample)
    if release in since("0.1.1"):
        once = {"client": "unsent-a", "number": 1}
        assert a.ask("apply", space="s", ops=[put("/again", 1)], once=once)["repeated"]
        # Each node has the rights to four, once its peer has confirmed that they are unspent.
        seats = "/bounded_counter:seats"
        query = {"space": "s", "paths": [{"path": seats, "as": "rights"}]}
        for node in a, b:
            wait_until(lambda n=node: n.ask("read", **query)["results"][0]["value"]["here"] == 4)
        spend = {"space": "s", "ops": [op("add", seats, amount=-4)]}
        for node in a, b:
            wait_until(lambda n=node: n.answer("apply", **spend)["ok"], "the rights")
        a.wait_for("s", "/seats", 0)
    if release in since("0.2.0"):
        [[total]] = {tuple(call_redis(node, ["GET", "checkpointed:float"])) for node in (a, b)}
        b.ask("link", peer="a", up=False)
        for node in a, b:
            call_redis(node, ["INCRBYFLOAT", "checkpointed:float", "0.25"])
        b.ask("link", peer="a", up=True)
        contents.wait_for_sync([a, b])
        assert float(*call_redis(b, ["GET", "checkpointed:float"])) == float(total) + 0.5
    write_everything(a, "later", NEWEST if release in since("0.2.0") else "0.1.1")
    a.write("s", op("splice", "/checkpointed/text:text", text="new "))
    # A node that has fetched an attachment records that in the space, which changes its hash.
    for node, reference in itertools.product([a, b], contents.attachments(a)):
        node.ask("attachment", space="s", reference=reference, peers=1, timeout_ms=60_000)
    contents.wait_for_sync([a, b])
    assert "new " in b.get("s", "/checkpointed/text")
    expected = contents.read(a, sample.expected["alone"]["a"])
    b.kill()
    a.kill()
    contents.check(a.start(), expected)


@pytest.mark.parametrize("release", releases_with("large"))
def test_long_lists_and_large_sets_are_continued(unpack, release):
    sample = unpack(release, "large")
    expected = sample.expected["alone"]["a"]["states"]["s"]
    a = sample.nodes["a"].start()
    a.write(
        "s",
        op("push", "/list", value="new"),
        op("erase", "/list", index=0),
        op("exclude", "/set:set", value=expected["set"][0]),
    )
    a.stop()
    a.start()
    assert a.get("s", "/list") == [*expected["list"][1:], "new"]
    assert a.get("s", "/set") == expected["set"][1:]
    assert contents.past(a) == "then"


@pytest.mark.parametrize(("release", "store_format"), [("0.1.0", 2), ("0.1.1", 3)])
def test_a_migration_is_logged(unpack, release, store_format):
    node = unpack(release, "pair").nodes["a"].start()
    assert node.sql("SELECT count(*) > 0 FROM blocks") == [(1,)]
    for line in "step 1 of 2", "step 2 of 2", f"migrated the store from format {store_format}":
        wait_until(lambda line=line: line in node.log(), line)


@pytest.mark.parametrize("release", since("0.2.0"))
def test_an_index_of_the_release_answers_like_a_rebuilt_one(unpack, release):
    """Index files hold tokens, so a change to the tokenizer must not reuse them."""

    def answers():
        queries = ["foldbox", "foldboxtm", "pay*", "paym*", "payments", "muller", "東京"]
        return {text: contents.search(node, text=text, match="fts5") for text in queries}

    node = unpack(release, "pair").nodes["b"]
    assert any((node.directory / "rejoin.search").iterdir())
    node.start()
    inherited = answers()
    assert inherited["payments"] == ["checkpointed", "logged", "unsent-b"]
    node.stop()
    shutil.rmtree(node.directory / "rejoin.search")
    node.start()
    assert inherited == answers()


@pytest.mark.parametrize("release", releases_with("encrypted"))
def test_an_encrypted_store_needs_its_key(unpack, release):
    sample = unpack(release, "encrypted")
    (sample.folder / "store.key").write_text("ab" * 32)
    assert "key" in error_of(sample.nodes["a"].run("node"))
