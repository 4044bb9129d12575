"""Search over HTTP and from the CLI, and after a real crash."""

import itertools
import json
import random
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from http_client import SPACE
from real_nodes import PROGRAM, Node, put, wait_until

NOTES = {"path": "/n/*", "text": ["/t"], "fields": {"k": "/k"}}
INDEX = {"space": "s", "index": "i"}


def test_a_search_by_get_has_the_documented_shape(client):
    client.post("create_index", **INDEX, definition=NOTES)
    ops = [put("/n/a", {"t": "<b>Seats</b>", "k": 1}), put("/n/b", {"t": "seat", "k": 2})]
    token = client.post("apply", space="s", ops=ops)["token"]
    reply = client.get("search", **INDEX, text="seat", filter={"k": {"$in": [1, 3]}}, after=token)
    (hit,) = reply["hits"]
    assert hit.pop("score") > 0 and (reply["next"], reply["stale"]) == (None, False)
    parts = [("<b>", False), ("Seats", True), ("</b>", False)]
    snippet = [{"text": text, "match": match} for text, match in parts]
    assert hit == {"path": "/n/a", "snippet": snippet, "value": {"t": "<b>Seats</b>", "k": 1}}
    assert client.get("indexes", space="s")["indexes"][0]["definition"] == NOTES
    client.post("drop_index", **INDEX)
    assert client.get("search", **INDEX).status == 404


def test_wrong_requests_name_their_mistake(node):
    definition = NOTES | {"vector": {"path": "/v", "dimensions": 2}}
    node.ask("create_index", **INDEX, definition=definition)
    for fields, message in [
        ({"filter": []}, "must be an object"),
        ({"filter": {"k": [1]}}, "a filter compares with"),
        ({"filter": {"k": {"$like": 1}}}, "$like"),
        ({"filter": {"x": 1}}, 'no field "x"'),
        ({"vector": []}, "array of numbers"),
        ({"vector": {"$bytes": "AAAA"}}, "32-bit floats"),
        ({"vector": [1, 2, 3]}, "3 dimensions, but the index has 2"),
        ({"vector": [1, {"$double": "nan"}]}, "NaN"),
        ({"limit": -1}, "between 1 and 10000"),
        ({"select": "/*"}, "cannot contain *"),
        ({"text": '"', "match": "fts5"}, "invalid FTS5 query"),
    ]:
        assert message in node.answer("search", **INDEX, **fields)["error"]["message"], fields
    for wrong in [5, {}, NOTES | {"txt": []}, NOTES | {"text": "/t"}, NOTES | {"vector": [1, 2]}]:
        error = node.answer("create_index", **INDEX, definition=wrong)["error"]
        assert "index definition" in error["message"], wrong


@pytest.mark.parametrize("config", ["", 'sync_every_ms = 60000\nmemory_max = "64 MB"\n'])
def test_the_index_matches_the_state_after_each_kill(folder, config):
    """With deferred fsync, the index is ahead of what the store keeps."""
    draw = random.Random(1)
    with Node(folder, "a", config + SPACE) as node:
        node.ask("create_index", **INDEX, definition=NOTES, wait={"durable": True})
        node.ask("apply", space="s", ops=[put("/n/first", {"t": "x"})], wait={"durable": True})
        for turn in range(6):
            for _ in range(10):
                paths = [f"/n/{draw.randrange(3000)}" for _ in range(200)]
                ops = [put(path, {"t": draw.choice("xyz"), "k": turn}) for path in paths]
                ops += [{"op": "delete", "path": path} for path in paths[:50]]
                wait = {"wait": {"durable": True}} if draw.random() < 0.1 else {}
                node.ask("apply", space="s", ops=ops, **wait)
            node.answer("search", **INDEX, timeout_ms=draw.choice([0, 10, 60_000]))
            node.kill()
            state = node.start().ask("export", space="s", path="/n")["json"]
            found = node.ask("search", **INDEX, text="x", order="k", limit=9999, timeout_ms=60_000)
            expected = {f"/n/{key}": value for key, value in state.items() if value["t"] == "x"}
            assert {hit["path"]: hit["value"] for hit in found["hits"]} == expected
            assert node.ask("indexes", space="s")["indexes"][0]["items"] == len(state)


def test_a_search_that_waits_is_stale_only_if_it_omits_hits(node):
    """A write that arrives after the wait can outdate more hits than a search repairs."""
    is_done = threading.Event()

    def keep_writing():
        for text in itertools.takewhile(lambda _: not is_done.is_set(), itertools.cycle("xy")):
            node.ask("apply", space="s", ops=[put(f"/n/{i}", {"t": text}) for i in range(100)])

    def is_stale():
        page = node.ask("search", **INDEX, text="x", order="k", limit=1, timeout_ms=60_000)
        assert page["stale"] == (not page["hits"])
        return page["stale"]

    node.ask("create_index", **INDEX, definition=NOTES)
    node.ask("apply", space="s", ops=[put("/n/last", {"t": "x"})])
    with ThreadPoolExecutor() as threads:
        writer = threads.submit(keep_writing)
        try:
            wait_until(is_stale, "a stale page")
        finally:
            is_done.set()
        writer.result()
    assert not is_stale()


def test_the_cli_creates_searches_lists_and_drops(node, tmp_path):
    def run(*words, status=0):
        command = [PROGRAM, *words, "--config", str(node.config_file), "--space", "s"]
        done = subprocess.run(command, capture_output=True, text=True)
        assert done.returncode == status, done.stderr
        return done.stdout + done.stderr

    vector = ["--vector", "/v", "--dimensions", "2"]
    run("index", "create", "--text", "/t", "i", "/n/*", "--field", "k", *vector)
    notes = {"a": {"t": "Café\x1b[2J", "k": 1, "v": [1]}, "b": {"t": "tea", "k": 2, "v": [0, 1]}}
    node.ask("apply", space="s", ops=[put("/n", notes)])
    assert run("search", "i", "cafe", "--order", "k") == "/n/a\n  [Café]\\u001b[2J\n"
    page = run("search", "i", "--order=-k", "--limit", "1", "--select", "/t").splitlines()
    assert page[:2] == ["/n/b", '  "tea"']
    assert run("search", "i", "--order=-k", page[2].split()[-1]).startswith("/n/a")
    assert run("search", "i", "--filter", '{"k": 3}') == "no hits\n"
    assert "--filter" in run("search", "i", "--filter", "{k: 3}", status=1)
    for encoding in ["utf-8", "utf-8-sig", "utf-16"]:
        (tmp_path / "v.json").write_text("[0,\r\n 2]\r\n", encoding)
        found = json.loads(run("search", "i", "--vector", str(tmp_path / "v.json"), "--json"))
        assert [(hit["path"], hit["score"]) for hit in found["hits"]] == [("/n/b", 1)]
    assert "rejected embeddings: 1, such as at /n/a" in run("index", "list")
    assert run("search", "i", "teas", "--allow-stale").startswith("/n/b")
    run("index", "create", "--text", "/t", "exact", "/n/*", "--no-stemming", "--note", "why")
    assert run("search", "exact", "teas") == "no hits\n"
    assert node.ask("history", space="s", limit=1)["events"][0]["note"] == "why"
    assert run("index", "drop", "i") == ""
    assert run("index", "drop", "i") == "there is no such index\n"
    assert "no index" in run("search", "i", status=1)
