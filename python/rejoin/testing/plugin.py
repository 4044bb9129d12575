"""The pytest fixtures. Enable them with `pytest_plugins = ["rejoin.testing.plugin"]`.

It has no entry point, so test runs that do not name it never import this package.
"""

from __future__ import annotations

import os
import re
import shlex
from collections.abc import Callable, Generator, Iterator
from contextlib import ExitStack
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest

from rejoin.testing._cluster import Cluster, default_seed

if TYPE_CHECKING:
    from rejoin.testing.simulation import Report

_SUMMARY = "Rejoin simulation"
_CLUSTERS = pytest.StashKey[list[Cluster]]()
_SEED = pytest.StashKey[int]()


@pytest.fixture
def rejoin_cluster(
    request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[Callable[..., Cluster]]:
    """Start real Rejoin nodes: `rejoin_cluster(3)` takes the arguments of `Cluster` but the folder.

    The nodes stop after the test. A failure reports the seed, the faults and how to replay them.
    """
    clusters: list[Cluster] = []
    request.node.stash[_CLUSTERS] = clusters
    shared_seed = request.node.stash[_SEED] = default_seed()
    with ExitStack() as running:

        def start(size: int = 3, *, seed: int | None = None, **options: Any) -> Cluster:
            folder = tmp_path_factory.mktemp("rejoin")
            cluster = Cluster(folder, size, seed=shared_seed if seed is None else seed, **options)
            clusters.append(running.enter_context(cluster))
            return cluster

        yield start


@pytest.fixture
def rejoin_simulate(request: pytest.FixtureRequest) -> Callable[..., Report]:
    """Run an async function on simulated nodes. It takes the arguments of `simulate`.

    A failure reports a shrunk timeline and how to replay it.
    """
    from rejoin.testing.simulation import simulate  # needs an extra

    item: pytest.Item = request.node
    name = re.sub(r"\W+", "_", item.nodeid.partition("::")[2]).strip("_")[-200:]
    output = Path("simulation-failures", item.path.stem, name)

    def run(*arguments: Any, **options: Any) -> Report:
        __tracebackhide__ = True
        options = {"output": output, "command": _pytest_command(item), **options}
        report = simulate(*arguments, **options)
        item.add_report_section("call", _SUMMARY, report.text)
        return report

    return run


def pytest_terminal_summary(terminalreporter: Any) -> None:
    """Lists the properties of the simulations that passed, unless pytest runs with -q."""
    for report in terminalreporter.getreports("passed") if terminalreporter.verbosity >= 0 else ():
        for _, text in report.get_sections(f"Captured {_SUMMARY}"):
            terminalreporter.write_sep("-", report.nodeid)
            terminalreporter.write_line(text)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(
    item: pytest.Item, call: pytest.CallInfo[None]
) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    report = yield
    if call.excinfo and type(call.excinfo.value).__name__ == "SimulationFailed":
        report.longrepr = call.excinfo.getrepr(style="value")  # the message has the location
    for cluster in item.stash.get(_CLUSTERS, []) if report.failed else []:
        lines = [*cluster.timeline, f"Seed: {cluster.seed}", f"Node logs: {cluster.folder}"]
        lines.append(f"Replay: {_replay_command(item, cluster)}")
        title, text = "Rejoin cluster", "\n".join(lines)
        if add_section := getattr(report.longrepr, "addsection", None):
            add_section(title, text)  # unlike captured output, --show-capture cannot hide it
        else:
            report.sections.append((title, text))
    return report


def _replay_command(item: pytest.Item, cluster: Cluster) -> str:
    seed, command = item.stash[_SEED], _pytest_command(item)
    return f"REJOIN_SEED={seed} {command}" if seed == cluster.seed else command


def _pytest_command(item: pytest.Item) -> str:
    file = os.path.relpath(item.path, item.config.invocation_params.dir)
    return "pytest " + shlex.quote(f"{file}::{item.nodeid.partition('::')[2]}")
