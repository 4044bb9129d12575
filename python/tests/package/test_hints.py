"""A type checker knows what each mode returns, and finds an application's mistakes."""

import subprocess
import sys
from pathlib import Path

# With --strict, an `ignore` that has nothing to ignore is an error too.
APPLICATION = """
from typing_extensions import assert_type
import rejoin

with rejoin.open("state") as node:
    space = assert_type(node.space("s"), rejoin.Space)
    space["a"]["b"] = assert_type(space["a"].counter("c").value(), int) + len(space)
    assert_type(space.text("t").append("x"), rejoin.Receipt)
    assert_type(next(space.watch()), rejoin.Change)
    space.counter("c").add("1")  # type: ignore[arg-type]
    with space.transaction() as t:
        t["a"] = 1
        t["a"].expect(2)
        t.list("l")[0].counter("c").add(amount=2)
        t["a"].value()  # type: ignore

async def main() -> None:
    async with rejoin.aio.open("state") as node:
        space = assert_type(await node.space("s"), rejoin.AsyncSpace)
        assert_type(await space.text("t").value(), str)
        space.counter("c").add()  # type: ignore[unused-coroutine]
        space["a"] = 1  # type: ignore[misc]
        async with space.transaction() as t:
            t["a"] = 1
        await t.receipt.wait(peers=1)
        async for change in space.watch():
            assert_type(change.names, tuple[str, ...])
"""


def test_mypy_follows_the_modes(tmp_path: Path) -> None:
    command = [sys.executable, "-m", "mypy", "--strict", "-c", APPLICATION]
    checked = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True)
    assert checked.returncode == 0, checked.stdout + checked.stderr
