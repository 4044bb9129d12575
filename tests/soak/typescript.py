"""The TypeScript client as an interface, in a Node.js process that runs client.js."""

import json
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

from real_nodes import ROOT
from soak.interfaces import Interface, Send
from soak.member import SPACE, TOKEN, Member


def build() -> None:
    package = ROOT / "typescript"
    subprocess.run([package / "tools/install"], check=True)
    compiler = package / "node_modules/.bin/tsc"
    subprocess.run([compiler, "--project", package / "tsconfig.build.json"], check=True)


class TypeScript(Interface):
    name = "typescript"

    def __init__(self, stack: ExitStack) -> None:
        command = ["node", str(Path(__file__).with_name("client.js"))]
        self._process = stack.enter_context(
            subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        )
        stack.callback(self._process.kill)

    @contextmanager
    def connect(self, members: list[Member]) -> Iterator[Send]:
        self._call(urls=[member.url for member in members], token=TOKEN, name=SPACE)
        yield lambda write: self._call(operations=self.operations(write))

    def _call(self, **request: object) -> None:
        assert self._process.stdout
        print(json.dumps(request), file=self._process.stdin, flush=True)
        response = self._process.stdout.readline().strip()
        assert response, "the TypeScript client exited"
        if response != "ok":
            raise ConnectionError(response)
