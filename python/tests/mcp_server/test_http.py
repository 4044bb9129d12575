"""Over HTTP, the node decides what each caller may do."""

import subprocess
from contextlib import ExitStack
from functools import partial

import httpx2
import pytest
from mcp_clients import COMMAND, ToolFailed, http, python_client
from real_nodes import reserved_address
from starlette.testclient import TestClient

import rejoin
from rejoin.mcp._http import create_app
from rejoin.mcp._remote import remote_stores


def post(url, **headers):
    request = {"jsonrpc": "2.0", "id": 1, "method": "tools/list"}
    return httpx2.post(url, json=request, headers={"Accept": "application/json", **headers})


def test_a_request_needs_a_current_token(service):
    bearer = "Bearer " + service.token("leaver", "team")
    assert post(service.url, Authorization=bearer, Host="mcp.example.org").status_code == 200
    assert post(service.url, Authorization=bearer, Origin="https://a.example").status_code == 403
    service.access("remove", "leaver")
    for wrong in bearer, "Bearer unknown", "Bearer", "Bearer a b", "Basic YTpi", None:
        refused = post(service.url, **({"Authorization": wrong} if wrong else {}))
        assert refused.status_code == 401
        assert refused.headers["WWW-Authenticate"].startswith("Bearer")


def test_the_callers_rule_applies(service):
    def client(*rule):
        return python_client(http(service.url, service.token(*rule)))

    with (
        client("ada", "ada", "--may", "write") as ada,
        client("bob", "bob", "--may", "write") as bob,
        client("reader", "ada") as reader,
        client("scribe", "ada", "--may", "write", "--path", "/mcp/notes") as scribe,
    ):
        memory_id = ada.remember(text="a secret").split()[-1]
        scribe.append_note(path="n", text="no secret")
        assert bob.search(query="secret")["results"] == bob.list_notes()["paths"] == []
        assert len(reader.search(query="secret")["results"]) == 2
        (note,) = scribe.search(query="secret", scope="notes")["results"]
        assert note["path"] == "n"
        for refused in [
            lambda: reader.remember(text="x"),
            lambda: reader.forget(id=memory_id),
            lambda: reader.edit_note(path="n", old_text="no", new_text="a"),
            lambda: reader.delete_note(path="n"),
            lambda: scribe.search(query="secret"),
            lambda: scribe.forget(id=memory_id),
        ]:
            with pytest.raises(ToolFailed, match=r"token|rule"):
                refused()


def test_an_unreachable_node_is_not_reported_as_a_bad_token(monkeypatch):
    monkeypatch.setattr(rejoin, "connect", partial(rejoin.connect, retry_for=0))
    with ExitStack() as running:
        app = create_app(remote_stores(f"http://{reserved_address(running)}", None))
        response = TestClient(app).post("/mcp", headers={"Authorization": "Bearer token"})
    assert response.status_code == 503


def test_tokens_do_not_cross_the_network_in_the_clear(service):
    command = [*COMMAND, "http", "--url", service.node_url, "--host", "0.0.0.0"]
    ran = subprocess.run(command, capture_output=True, text=True, timeout=120)
    assert ran.returncode == 1 and "--certificate" in ran.stderr


def test_only_urls_name_nodes_because_the_admin_socket_checks_no_token(service):
    for wrong in str(service.node.directory), "127.0.0.1:7080", "tcp://127.0.0.1:7000", "":
        with pytest.raises(rejoin.InvalidArgument):
            remote_stores(wrong, None)
