"""The official conformance suite, which tests only the HTTP transport."""

import json
import socket
import subprocess
import threading

import pytest
import uvicorn

from rejoin.mcp._http import create_app
from rejoin.mcp._remote import remote_stores

# The other scenarios need the tools, prompts and resources of the suite's own example server, or
# optional features: sessions, logging, completion, subscriptions and tasks.
COMMON = ["tools-list", "prompts-list", "resources-list", "dns-rebinding-protection"]
SCENARIOS = {
    "2025-11-25": [*COMMON, "server-initialize", "ping"],
    "2026-07-28": [
        *COMMON,
        "server-stateless",
        "server-sse-multiple-streams",
        "http-header-validation",
        "caching",
        "sep-2164-resource-not-found",
    ],
}
# These checks of server-stateless call the example server's test_missing_capability.
NEED_EXAMPLE_TOOL = {
    "sep-2575-server-rejects-undeclared-capability",
    "sep-2575-missing-capability-http-400",
}


@pytest.fixture(scope="module")
def url(service):
    """The suite cannot send a token, so this adds one to its requests."""
    app = create_app(remote_stores(service.node_url, None))
    bearer = "Bearer " + service.token("conformance", "conformance", "--may", "write")

    async def with_token(scope, receive, send):
        scope.get("headers", []).append((b"authorization", bearer.encode()))
        await app(scope, receive, send)

    server = uvicorn.Server(uvicorn.Config(with_token, log_config=None))
    with socket.create_server(("127.0.0.1", 0)) as listener:
        thread = threading.Thread(target=server.run, args=([listener],))
        thread.start()
        yield f"http://127.0.0.1:{listener.getsockname()[1]}/mcp"
        server.should_exit = True
        thread.join()


@pytest.mark.parametrize("revision", SCENARIOS)
def test_the_scenarios_that_apply_pass(npm, url, tmp_path, revision):
    suite = [npm / "nodejs/bin/node", npm / "node_modules/.bin/conformance", "server"]
    options = ["--requirements", revision, "--timeout", "120000", "--output-dir", tmp_path]
    subprocess.run([*suite, "--url", url, *options])
    for scenario in SCENARIOS[revision]:
        (file,) = tmp_path.glob(f"server-{scenario}-2*/checks.json")
        checks = [c for c in json.loads(file.read_text()) if c["id"] not in NEED_EXAMPLE_TOOL]
        assert not [check for check in checks if check["status"] in ("FAILURE", "WARNING")]
        assert any(check["status"] == "SUCCESS" for check in checks), scenario
