"""Commands, causal tokens and streams over HTTP."""

import json
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import quote

import jsonschema
import openapi_spec_validator
import pytest
from http_client import HTTP, SPACE, Client, heard, rule
from real_nodes import Node, put

EVENTS = "text/event-stream"


@pytest.fixture
def other(folder: Path) -> Iterator[Node]:
    """Not connected yet."""
    with Node(folder, "b", SPACE + rule("root", "operate") + HTTP) as running:
        yield running


def test_answers_are_those_of_the_admin_socket_with_a_status(node: Node, client: Client) -> None:
    client.post("apply", space="s", ops=[put("/a", {"n": 2**63 - 1})], wait={"durable": True})
    for status, command, fields in [
        (200, "read", {"paths": ["/a/n"], "id": 7}),
        (404, "export", {"path": "/b"}),
        (400, "export", {"paht": "/a"}),
        (409, "apply", {"ops": [], "if": [{"path": "/a", "exists": False}]}),
    ]:
        reply = client.post(command, space="s", **fields)
        assert reply.status == status
        assert json.loads(reply.body) == node.answer(command, space="s", **fields)
    assert client.get("read", space="s", paths=["/a/n"])["results"][0]["value"] == 2**63 - 1
    assert b"\nrejoin_space_cells" in client.request("GET", "/metrics").body


def test_get_changes_nothing_and_the_url_names_the_command(client: Client) -> None:
    for command in ["apply", "stop", "open", "erase", "undo", "link", "login"]:
        assert client.get(command).status == 405
    assert client.request("GET", "/v1/hello?command=stop").status == 400
    assert client.get("nothing").status == 404


def test_a_client_reads_its_writes_at_another_node(node: Node, client: Client, other: Node) -> None:
    node.ask("open", space="t")
    after = client.post("apply", space="s", ops=[put("/a", 1)]).headers["Rejoin-After"]
    after = client.request("GET", "/v1/export?space=t", Rejoin_After=after).headers["Rejoin-After"]
    there = Client(other)
    behind = there.request("GET", "/v1/export?space=s&timeout_ms=1", Rejoin_After=after)
    assert behind.status == 504
    there.headers["Rejoin-After"] = behind.headers["Rejoin-After"]
    assert there.post("apply", space="s", ops=[put("/b", 1)], timeout_ms=1).status == 504
    other.dial(node)
    assert there.get("export", space="s", timeout_ms=60000)["json"] == {"a": 1}
    assert client.request("GET", "/v1/export?space=s", Rejoin_After="x").status == 400
    assert client.get("export", space="s", timeout_ms=1).status == 200
    assert client.get("feed", space="s", timeout_ms=60001).status == 400


def test_a_watch_goes_on_with_what_was_missed(node: Node, client: Client) -> None:
    stream = client.get("watch", space="s", path="/m")
    client.post("apply", space="s", ops=[put("/m/a", 1)], wait={"durable": True})
    assert stream.event() == {"path": "/map:m/register:a", "value": 1}
    node.stop()
    assert stream.event() is None
    node.start().ask("apply", space="s", ops=[put("/m", {"b": 2})])
    stream = Client(node).request("GET", "/v1/watch?space=s&path=/m", Last_Event_ID=stream.last_id)
    assert stream.event() == {"path": "/map:m", "value": {"b": 2}}
    node.ask("apply", space="s", ops=[put("/m/c", 3)])
    assert any(event["value"] == 3 for event in iter(stream.event, None))


def test_a_feed_goes_on_at_any_node_with_each_event_once(node: Node, other: Node) -> None:
    other.dial(node)
    for number in range(8):
        for path in ["/n", "/beside"]:
            node.ask(
                "apply", space="s", ops=[put(path, number)], wait={"peers": 1}, timeout_ms=60000
            )
    seen, last = [], ""
    for at in [node, other] * 2:
        url = "/v1/feed?space=s&path=/n&limit=1"
        stream = Client(at).request("GET", url, Accept=EVENTS, Last_Event_ID=last)
        seen += [stream.event()["writes"][0]["value"] for _ in range(2)]
        last = stream.last_id
    assert seen == list(range(8))


def test_a_feed_skips_and_outwaits_events_at_other_paths(node: Node, client: Client) -> None:
    for number in range(300):
        node.ask("apply", space="s", ops=[put("/n" if number % 100 == 99 else "/beside", number)])
    page = client.get("feed", space="s", path="/n", limit=2)
    assert [step["writes"][0]["value"] for step in page["steps"]] == [99, 199]
    page = client.get("feed", space="s", path="/n", limit=2, cursor=page["cursor"])
    assert [step["writes"][0]["value"] for step in page["steps"]] == [299]
    url = f"/v1/feed?space=s&path=/n&timeout_ms=60000&cursor={page['cursor']}"
    poll = client.say(client.head(f"GET {url}", "Connection: close"))
    for path in ["/beside"] * 5 + ["/n"]:
        node.ask(
            "apply",
            space="s",
            ops=[{"op": "set", "path": path, "value": "late"}],
            wait={"durable": True},
        )
    assert heard(poll).count(b'"late"') == 1


def test_text_stays_text(node: Node, client: Client) -> None:
    text = '<script>"&\x1b[2J\x00\u202e\u2028 +%\r\n\ndata: {}\r\nSet-Cookie: a'
    path = "/" + quote(text, safe="")
    stream = client.get("watch", space="s")
    client.post("apply", space="s", ops=[put(path, text)])
    assert stream.event()["value"] == text
    reply = client.get("export", space="s", path=path)
    assert reply["json"] == text and reply.headers["X-Content-Type-Options"] == "nosniff"
    assert client.get("export", space="s")["json"] == {text: text}
    node.configure(SPACE + rule("root", "read", "s") + HTTP)
    node.reload()
    assert client.get("export", space=text).status == 403
    node.reload()
    assert "<script>" in node.log()
    assert not {"\x1b", "\x00", "\u202e"} & set(node.log()) and "\ndata" not in node.log()


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_a_body_may_be_as_editors_save_it(client: Client, encoding: str) -> None:
    body = json.dumps({"space": "s", "ops": [put("/a", "é")]}, indent=1, ensure_ascii=False)
    client.request("POST", "/v1/apply", f"\n{body}\n".replace("\n", "\r\n").encode(encoding))
    assert client.get("export", space="s")["json"] == {"a": "é"}


def test_the_description_is_valid_and_fits_the_node(node: Node, client: Client) -> None:
    told = json.loads(client.get("openapi.json").body)
    openapi_spec_validator.validate(told)
    commands = {one["command"] for one in node.ask("commands")["commands"]}
    assert {url[4:] for url in told["paths"]} == commands - {"hold_files", "ticket", "load_access"}
    fields = {"space": "s", "ops": [put("/a", 1)], "wait": {"durable": True}}
    body = told["paths"]["/v1/apply"]["post"]["requestBody"]["content"]["application/json"]
    schema = jsonschema.Draft202012Validator(body["schema"] | {"components": told["components"]})
    assert schema.is_valid(fields) and not schema.is_valid(fields | {"ops": [{}]})
    client.post("apply", **fields)
    for command in ["status", "whoami", "history?space=s", "feed?space=s"]:
        answer = told["paths"]["/v1/" + command.split("?")[0]]["get"]["responses"]["200"]
        names = answer["content"]["application/json"]["schema"]["properties"]
        assert set(json.loads(client.request("GET", "/v1/" + command).body)) <= set(names)


def test_the_consoles_files_need_no_token_and_are_all_there_is(node: Node) -> None:
    stranger = Client(node, token="")
    page = stranger.request("GET", "/")
    assert "frame-ancestors 'none'" in page.headers["Content-Security-Policy"]
    assert stranger.request("GET", "/", If_None_Match=page.headers["ETag"]).status == 304
    assert stranger.request("GET", "/console/../a.toml").status == 404
