"""Where tokens come from, how they end, and who is refused before any rule is looked at."""

import json
import os
import subprocess
from pathlib import Path

import pytest
from http_client import HTTP, SPACE, Client, heard, rule, token_of
from real_nodes import PROGRAM, Node, put, wait_until


def rejoin(node: Node, *words: str, **env: str) -> subprocess.CompletedProcess[str]:
    command = [PROGRAM, *words, "--config", str(node.config_file)]
    return subprocess.run(command, capture_output=True, text=True, env=os.environ | env)


def test_refusals_are_counted_and_logged_without_the_token(folder: Path) -> None:
    rules = rule("old", "read") + "expires = 2021-01-01\n" + rule("reader", "read")
    with Node(folder, "a", SPACE + rules + HTTP) as node:
        assert "has expired" in Client(node, "old").get("hello")["error"]["message"]
        assert Client(node, token="").get("hello", token=token_of("reader")).status == 401
        assert Client(node, "reader").get("status").status == 403
        stored = node.config_file.read_text().split('token_hash = "')[-1].split('"')[0]
        for token in [stored, *[token_of("reader") + "x"] * 30]:
            assert Client(node, token=token).get("hello").status == 401
        metrics = node.ask("metrics")["text"]
        node.stop()
    for reason, count in {
        "expired_token": 1,
        "no_token": 1,
        "rule": 1,
        "unknown_token": 31,
    }.items():
        assert f'rejoin_access_refused_total{{reason="{reason}"}} {count}\n' in metrics
    assert "refused reader at 127.0.0.1" in node.log()
    assert node.log().count("unknown token") == 10
    assert "token-" not in node.log()


def test_pages_of_other_sites_are_kept_out(folder: Path) -> None:
    sites = 'hosts = ["node.example.org"]\norigins = ["https://app.example.org"]\n'
    with Node(folder, "a", rule("root", "operate") + HTTP + sites) as node:
        client = Client(node)
        for url in ["/", "/v1/hello"]:
            for host in ["localhost:1", "[::1]", "[::1]:80", "NODE.example.org:443"]:
                assert client.request("GET", url, Host=host).status == 200
            for host in ["example.org", "127.0.0.1.example.org", "", "localhost:1,x", "\xff"]:
                assert client.request("GET", url, Host=host)["error"]["code"] == "forbidden"
            for origin in ["null", "http://127.0.0.1:1", "http://app.example.org"]:
                reply = client.request("GET", url, Origin=origin)
                assert reply.status == 403 and "Access-Control-Allow-Origin" not in reply.headers
            assert client.request("GET", url, Origin=client.url).status == 200
        asked = Client(node, token="").request(
            "OPTIONS", "/v1/apply", Origin="https://app.example.org"
        )
        assert asked.headers["Access-Control-Allow-Origin"] == "https://app.example.org"
        assert "Authorization" in asked.headers["Access-Control-Allow-Headers"]


@pytest.mark.parametrize(
    ("encoding", "end"), [("utf-8", "\n"), ("utf-8-sig", "\r\n"), ("utf-16", "\r\n")]
)
def test_a_token_is_made_and_removed_while_the_node_runs(
    node: Node, encoding: str, end: str
) -> None:
    text = (node.config_file.read_text() + "# stays").replace("\n", end)
    node.config_file.write_bytes(text.encode(encoding))
    name = 'café "1"'
    token = rejoin(node, "access", "new", name, "--space", "s", "--path", "/a").stdout.strip()
    other = rejoin(node, "access", "new", "other", "--space", "s").stdout.strip()
    client = Client(node, token=token)
    assert client.get("whoami")["paths"] == ["/a"]
    assert token not in node.config_file.read_text()
    assert name in rejoin(node, "access", "list").stdout
    stream = client.get("watch", space="s", path="/a")

    assert rejoin(node, "access", "remove", name).returncode == 0
    node.ask("apply", space="s", ops=[put("/a", 1)])
    assert stream.event() is None
    assert client.get("whoami").status == 401
    assert node.config_file.read_bytes().decode().startswith(text)
    wait_until(lambda: f"an access rule for {name} was removed" in node.log())
    assert node.log().count("an access rule for other") == 1
    node.kill()
    node.start()
    assert [Client(node, token=one).get("hello").status for one in (token, other)] == [401, 200]


def test_a_stream_ends_when_its_token_expires(node: Node) -> None:
    def watching() -> object:
        token = rejoin(node, "access", "new", "brief", "--space", "s", "--expires", "1s").stdout
        stream = Client(node, token=token.strip()).get("watch", space="s")
        return stream.status == 200 and stream

    assert wait_until(watching).event() is None


def test_a_reload_takes_up_rules_also_for_a_request_that_is_half_said(
    node: Node, client: Client
) -> None:
    body = json.dumps({"space": "s", "ops": [put("/a", 1)]}).encode()
    more = [f"Content-Length: {len(body)}", "Expect: 100-continue", "Connection: close"]
    half = client.say(client.head("POST /v1/apply", *more))
    assert b" 100 " in half.recv(100)
    node.configure(SPACE + rule("root", "read") + HTTP)
    node.reload()
    half.sendall(body)
    assert b" 403 " in heard(half)
    node.configure("not TOML")
    node.reload()
    assert client.get("whoami")["may"] == "read"


def test_the_link_to_the_console_works_once(node: Node, folder: Path) -> None:
    browser, opened = folder / "browser", folder / "opened"
    browser.write_text(f'#!/bin/sh\necho "$1" > {opened}\n')
    browser.chmod(0o700)
    link = rejoin(
        node, "console", "--author", "support", "--read-only", BROWSER=str(browser)
    ).stdout
    page = Path(wait_until(lambda: opened.exists() and opened.read_text().strip()))
    assert link.strip() in page.read_text() and page.stat().st_mode & 0o077 == 0
    ticket = link.strip().split("/#ticket=")[1]
    assert Client(node, token=ticket).get("hello").status == 401
    stranger = Client(node, token="")
    client = Client(node, token=stranger.post("login", ticket=ticket)["token"])
    assert client.get("whoami")["name"] == "support"
    assert client.post("apply", space="s", ops=[]).status == 403
    assert stranger.post("login", ticket=ticket).status == 401
    assert stranger.post("login", ticket="x" * 2000).status == 413


def test_signing_out_ends_one_session_and_its_streams(node):
    def sign_in():
        ticket = node.ask("ticket")["url"].split("=")[1]
        return Client(node, token=Client(node, token="").post("login", ticket=ticket)["token"])

    leaving, staying, configured = sign_in(), sign_in(), Client(node)
    stream = leaving.get("watch", space="s")
    assert leaving.get("logout").status == 405
    assert leaving.post("logout")["ended"]
    assert leaving.get("whoami").status == 401
    staying.post("apply", space="s", ops=[put("/later", 1)])
    assert not any("later" in str(event) for event in iter(stream.event, None))
    assert not configured.post("logout")["ended"]
    assert staying.get("whoami").status == configured.get("whoami").status == 200


def test_there_is_no_door_unless_it_is_asked_for(folder: Path) -> None:
    with Node(folder, "a") as node:
        assert node.ask("status")["http"] == ""
        assert "[http]" in rejoin(node, "console", "--print").stderr


@pytest.mark.parametrize(
    ("config", "cause"),
    [
        (rule("a", "all"), "access[0].may"),
        (rule("a", "read", ""), "at least one space"),
        (rule("a", "read", "a*b"), "only at the end"),
        (rule("a", "read", paths=""), "at least one path"),
        (rule("a", "read", paths="/a/*"), "complete names"),
        (rule("a", "read", paths="/list:a"), "complete names"),
        (rule("a", "read").replace("paths", "path"), 'did you mean "paths"'),
        (rule("a", "read") * 2, "another rule"),
        (rule("a", "read") + 'expires = "soon"', "unquoted"),
        ('[[access]]\nname = "a"\ntoken_hash = "token-itself"', "rejoin access new"),
        ('[http]\nlisten = "7080"', "not a valid address and port"),
        (HTTP + 'key_file = "k"', "requires both"),
        (HTTP + 'origins = ["*"]', "not a valid origin"),
    ],
)
def test_a_wrong_config_is_named_with_its_line(folder: Path, config: str, cause: str) -> None:
    said = rejoin(Node(folder, "a", config), "node", "--check").stderr
    assert cause in said and "token-itself" not in said
    assert said.split("a.toml:")[1][0].isdigit()


def test_a_certificate_is_checked_with_the_config(folder: Path) -> None:
    files = f'certificate_file = "{folder}/none.pem"\nkey_file = "{folder}/key.pem"\n'
    checked = rejoin(Node(folder, "a", HTTP + files), "node", "--check")
    assert checked.returncode == 1 and "none.pem" in checked.stderr
