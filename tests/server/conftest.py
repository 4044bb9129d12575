import json
from collections.abc import Iterator
from pathlib import Path

import jsonschema
import pytest
from http_client import HTTP, SPACE, Client, rule
from real_nodes import Node


@pytest.fixture
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """With a name short enough for a socket in it."""
    return tmp_path_factory.mktemp("n")


@pytest.fixture
def node(folder: Path) -> Iterator[Node]:
    with Node(folder, "a", SPACE + rule("root", "operate") + HTTP) as running:
        yield running
        running.stop()


@pytest.fixture
def client(node: Node) -> Client:
    return Client(node)


@pytest.fixture(scope="session")
def response_validators(tmp_path_factory):
    """By URL path, from the OpenAPI description. They also reject fields that it does not list."""
    with Node(tmp_path_factory.mktemp("n"), "a", rule("root", "operate") + HTTP) as node:
        described = json.loads(Client(node).get("openapi.json").body)
    validators = {}
    for path, methods in described["paths"].items():
        if content := methods["post"]["responses"]["200"]["content"].get("application/json"):
            strict = {"additionalProperties": False, "components": described["components"]}
            validators[path] = jsonschema.Draft202012Validator(content["schema"] | strict)
    return validators


@pytest.fixture(autouse=True)
def responses_have_their_declared_types(monkeypatch, response_validators):
    """Checks every successful response that any test in this folder receives."""
    request = Client.request

    def checked_request(client, method, url, *arguments, **headers):
        reply = request(client, method, url, *arguments, **headers)
        validator = response_validators.get(url.partition("?")[0])
        if validator and reply.status == 200 and 0 < len(reply.body) < 100_000:
            validator.validate(json.loads(reply.body))
        return reply

    monkeypatch.setattr(Client, "request", checked_request)
