"""The official clients use every tool over both transports, configured as in the guide."""

import json
import re
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

import pytest
from mcp_clients import ToolFailed, python_client, stdio, typescript_client
from real_nodes import ROOT

CONFIGS = re.findall(r"```json\n(.*?)```", (ROOT / "docs/how-to/mcp.md").read_text(), re.DOTALL)
EMBEDDED, HTTP, REMOTE = range(3)


def configured(config, service, folder):
    text = CONFIGS[config]
    if config != EMBEDDED:
        token = service.token(folder.name, folder.name, "--may", "write")
        text = text.replace("http://127.0.0.1:7080", service.node_url)
        text = text.replace("http://127.0.0.1:8000/mcp", service.url)
        text = re.sub(r"\bTOKEN", token, text)
    server = json.loads(text)["mcpServers"]["rejoin"]
    if config == HTTP:
        return server
    return stdio(*server.get("args", []), HOME=str(folder), **server.get("env", {}))


def use_every_tool(tools):
    assert tools.names == [
        *("remember", "search", "forget"),
        *("list_notes", "read_note", "append_note", "edit_note", "delete_note"),
    ]
    memory_id = tools.remember(text="Ada prefers window seats").split()[-1]
    (memory,) = tools.search(query="seat")["results"]
    assert (memory["id"], memory["text"]) == (memory_id, "Ada prefers window seats")
    tools.forget(id=memory_id)
    assert tools.search(query="seat")["results"] == []

    tools.append_note(path="trips/zürich.md", text="🚆 leaves on Monday")
    tools.edit_note(path="trips/zürich.md", old_text="Monday", new_text="Friday")
    assert tools.read_note(path="trips/zürich.md")["text"] == "🚆 leaves on Friday\n"
    assert tools.list_notes() == {"paths": ["trips/zürich.md"], "next_cursor": None}
    (note,) = tools.search(query="friday")["results"]
    assert note["path"] == "trips/zürich.md" and "on Friday" in note["excerpt"]
    tools.delete_note(path="trips/zürich.md")
    with pytest.raises(ToolFailed, match="no such note"):
        tools.read_note(path="trips/zürich.md")


@pytest.mark.parametrize("config", [EMBEDDED, HTTP, REMOTE])
def test_the_python_client_uses_every_tool(service, tmp_path, config):
    with python_client(configured(config, service, tmp_path)) as tools:
        use_every_tool(tools)


@pytest.mark.parametrize("config", [EMBEDDED, HTTP])
@pytest.mark.parametrize("package", ["sdk", "client"])
def test_the_typescript_clients_use_every_tool(service, tmp_path, npm, package, config):
    with typescript_client(npm, package, configured(config, service, tmp_path)) as tools:
        use_every_tool(tools)


def test_two_windows_start_at_once_and_either_outlives_the_other(tmp_path):
    def count(tools, word):
        for number in range(20):
            tools.edit_note(path="n", old_text=f"{word}={number}", new_text=f"{word}={number + 1}")

    server = stdio(HOME=str(tmp_path))
    with ExitStack() as left, ExitStack() as right, ThreadPoolExecutor() as threads:
        a, b = threads.map(lambda each: each.enter_context(python_client(server)), [left, right])
        a.append_note(path="n", text="a=0 b=0")
        list(threads.map(count, [a, b], "ab"))
        left.close()
        assert b.read_note(path="n")["text"] == "a=20 b=20\n"
    assert (tmp_path / ".local/share/rejoin-mcp/rejoin.db").exists()
