"""LangGraph's conformance suite, and the tests of its source packages, which pip fetches."""

import os
import re
import shutil
import subprocess
import sys
from collections.abc import AsyncIterator, Callable
from pathlib import Path

import pytest
from langgraph.checkpoint.conformance import checkpointer_test, validate

import rejoin
from rejoin.langgraph import RejoinSaver

HERE = Path(__file__).parent
OVERRIDE = (
    "from aim_at_rejoin import sync_checkpointer, async_checkpointer, sync_store, async_store"
)


async def test_the_saver_conforms_in_all_eight_capabilities(space: rejoin.Space) -> None:
    @checkpointer_test(name="Rejoin")
    async def saver() -> AsyncIterator[RejoinSaver]:
        yield RejoinSaver(space)

    results = (await validate(saver)).results.values()
    assert [failure for result in results for failure in result.failures] == []
    assert [result.passed for result in results] == [True] * 8
    assert sum(result.tests_passed for result in results) == 81


@pytest.mark.parametrize(
    ("package", "files", "passes"),
    [
        ("langgraph", "pregel pregel_async large_cases* checkpoint_migration", 228),
        (
            "langgraph",
            "time_travel* interruption interrupt_state strict_resume subgraph_pers*",
            191,
        ),
        ("langgraph", "delta*exit_mode delta*fork delta*order delta*subgraph delta*to_plain", 165),
        ("langgraph-checkpoint-sqlite", "store", 96),
    ],
    ids=["pregel", "time_travel", "delta_channels", "store"],
)
@pytest.mark.slow_over_http
def test_langgraphs_own_tests_pass(
    package: str,
    files: str,
    passes: int,
    tmp_path: Path,
    sdist: Callable[[str], Path],
    open_node,
    environment_for,
) -> None:
    tests = shutil.copytree(sdist(package) / "tests", tmp_path / "tests")
    with (tests / "conftest.py").open("a") as conftest:
        print(OVERRIDE, file=conftest)
    plugins = "aim_at_rejoin", "anyio.pytest_plugin", "pytest_mock", "syrupy", "no:cacheprovider"
    command = [
        sys.executable,
        "-m",
        "pytest",
        "-q",
        "--tb=short",
        "--assert=plain",
    ]
    command += [f"-p{plugin}" for plugin in plugins]
    command += [
        str(file) for name in files.split() for file in sorted(tests.glob(f"test_{name}.py"))
    ]
    environment = {
        name: value
        for name, value in os.environ.items()
        if not name.startswith(("PYTEST_", "LANGSMITH_", "LANGCHAIN_"))
    } | {
        "NO_DOCKER": "true",
        "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1",
        "PYTHONPATH": os.pathsep.join([str(HERE), str(Path(rejoin.__file__).parents[1])]),
    }
    with open_node(tmp_path / "node") as node:
        environment |= environment_for(node)
        ran = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True)
        written = sum(bool(space["clock"]) for space in node.status()["spaces"])
    print(ran.stdout, ran.stderr)
    assert ran.returncode == 0
    assert int(re.findall(r"(\d+) passed", ran.stdout)[-1]) >= passes
    assert written > passes * 0.8
