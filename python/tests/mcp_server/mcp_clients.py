"""Blocking wrappers around the official clients. A server is an entry of a client's config."""

import json
import os
import subprocess
import sys
from contextlib import ExitStack, asynccontextmanager, contextmanager

import httpx2
from anyio.from_thread import start_blocking_portal
from mcp import Client, StdioServerParameters
from mcp.client.streamable_http import streamable_http_client

COMMAND = [sys.executable, "-m", "rejoin.mcp"]


class ToolFailed(Exception):
    pass


class Tools:
    """Each tool is a method, which returns the structured result or else the text."""

    def __init__(self, names, call):
        self.names, self._call = names, call

    def __getattr__(self, name):
        def call(**arguments):
            result = self._call(name, arguments)
            if result.get("isError"):
                raise ToolFailed(result["content"][0]["text"])
            return result.get("structuredContent") or result["content"][0]["text"]

        return call


def stdio(*arguments, **variables):
    variables["REJOIN_PROGRAM"] = os.environ["REJOIN_PROGRAM"]
    return {"command": COMMAND[0], "args": [*COMMAND[1:], *map(str, arguments)], "env": variables}


def http(url, token):
    return {"url": url, "headers": {"Authorization": f"Bearer {token}"}}


@asynccontextmanager
async def _connected(server):
    if not isinstance(server, dict):  # in this process
        async with Client(server) as client:
            yield client
    elif "url" in server:
        async with (
            httpx2.AsyncClient(headers=server["headers"], timeout=120) as web,
            Client(streamable_http_client(server["url"], http_client=web)) as client,
        ):
            yield client
    else:
        async with Client(StdioServerParameters(**server)) as client:
            yield client


@contextmanager
def python_client(server):
    with start_blocking_portal() as portal, ExitStack() as stack:
        connection = portal.wrap_async_context_manager(_connected(server))
        client = connection.__enter__()
        stack.callback(connection.__exit__, None, None, None)  # or it wraps failures in groups
        yield Tools(
            [tool.name for tool in portal.call(client.list_tools).tools],
            lambda *call: portal.call(client.call_tool, *call).model_dump(by_alias=True),
        )


@contextmanager
def typescript_client(npm, package, server):
    command = [npm / "nodejs/bin/node", npm / "client.js", package, json.dumps(server)]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as js:

        def call(name, arguments):
            print(json.dumps({"name": name, "arguments": arguments}), file=js.stdin, flush=True)
            return json.loads(js.stdout.readline())

        yield Tools(json.loads(js.stdout.readline()), call)
    assert js.returncode == 0
