"""Checks of the nodes' reports and resource usage. Each one yields the problems that it finds."""

import json
import re
import time
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from itertools import islice
from statistics import median_low
from typing import Any, NamedTuple

from real_nodes import PATIENCE

MEMORY_GROWTH_MAX = 0.05
HANDLE_GROWTH_MAX = 2  # descriptors or threads
ZERO_METRICS = (
    "rejoin_divergences_total",
    "rejoin_load_failures_total",
    "rejoin_messages_malformed_total",
    "rejoin_storage_failures_total",
)


class Usage(NamedTuple):
    memory_kb: int
    descriptors: int
    threads: int

    def __str__(self) -> str:
        return f"{self.memory_kb} kB, {self.descriptors} fds, {self.threads} threads"


def require(subject: str, problems: Iterable[str]) -> None:
    if found := list(islice(problems, 10)):
        raise AssertionError(f"{subject}: {'; '.join(found)}")


def lasting(
    check: Callable[[], Iterable[str]], timeout: float = PATIENCE, interval: float = 0.1
) -> list[str]:
    """Repeat a check until it passes. Return the problems that remain at the timeout."""
    deadline = time.monotonic() + timeout
    while (problems := list(check())) and time.monotonic() < deadline:
        time.sleep(interval)
    return problems


def eventually(subject: str, check: Callable[[], Iterable[str]], timeout: float = PATIENCE) -> None:
    require(subject, lasting(check, timeout))


def differences(spaces: Mapping[str, Mapping[str, Any]]) -> Iterator[str]:
    """`spaces` has the status of the same space on each node."""
    (first, expected), *others = spaces.items()
    for name, space in others:
        for field in "clock", "hash":
            if space[field] != expected[field]:
                yield f"the {field} is {expected[field]} on {first} and {space[field]} on {name}"


def failure_metrics(metrics: Mapping[str, float]) -> Iterator[str]:
    return (f"{name} is {metrics[name]:g}" for name in ZERO_METRICS if metrics[name])


def logged_errors(log: str) -> Iterator[str]:
    """Unknown output, such as a sanitizer's report, is an error too."""
    for line in log.split("\n")[:-1]:
        if re.match(r"rejoin: \S+ (is ready|has stopped)", line):
            continue
        if not line.startswith("{") or json.loads(line)["level"] == "error":
            yield line


def medians(samples: Sequence[Usage]) -> list[Usage]:
    """Return the medians of the middle third and of the last third."""
    third = len(samples) // 3
    assert third, "there are too few samples to measure growth"
    parts = samples[-2 * third : -third], samples[-third:]
    return [Usage(*map(median_low, zip(*part, strict=True))) for part in parts]


def growth(samples: Sequence[Usage]) -> Iterator[str]:
    middle, last = medians(samples)
    limits = middle.memory_kb * MEMORY_GROWTH_MAX, HANDLE_GROWTH_MAX, HANDLE_GROWTH_MAX
    for name, before, after, limit in zip(Usage._fields, middle, last, limits, strict=True):
        if after - before > limit:
            yield f"{name} grew from {before} to {after}"


def idle_interfaces(acknowledged: Mapping[str, int], failed: Mapping[str, int]) -> Iterator[str]:
    """At most one node is down, for a quarter of a round, so most writes must succeed."""
    for name, failures in failed.items():
        if acknowledged[name] <= 3 * failures:
            yield f"{name} had {acknowledged[name]} writes acknowledged, and {failures} failed"
