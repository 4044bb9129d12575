"""Runs seeds until one fails, and then shrinks and explains that run."""

from __future__ import annotations

import inspect
import os
import re
import shlex
import sys
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from rejoin.errors import InvalidArgument, WrongType
from rejoin.testing.simulation._bridge import Bridge, Outcome
from rejoin.testing.simulation._results import Property, Report, SimulationFailed
from rejoin.testing.simulation._run import Application

_REPEATABILITY = "the same seed gives the same run"
_CONTROL = re.compile(r"[\x00-\x09\x0b-\x1f\x7f-\x9f]")
_EXIT_NOT_REACHED = 3
_TIMELINE_LINES_MAX = 60


def simulate(
    application: Application,
    scenario: str | os.PathLike[str] = "application",
    *,
    seeds: int | range = 20,
    replay: str | os.PathLike[str] | None = None,
    twice: bool = False,
    internals: bool = False,
    shrink_for: float = 20,
    stall_timeout: float | None = 30,
    output: str | os.PathLike[str] | None = None,
    command: str | None = None,
) -> Report:
    """Run `await application(sim)` once for each seed. Raises `SimulationFailed`.

    `scenario` is a built-in name, a file, or TOML text. A failure is shrunk for up to `shrink_for`
    seconds, and written to `output` with the suffixes `.toml` and `.html`. Its message shows how to
    repeat it with `command`. REJOIN_SEED, REJOIN_SEEDS, REJOIN_REPLAY, REJOIN_TWICE and
    REJOIN_INTERNALS override the arguments.
    """
    __tracebackhide__ = True
    if not callable(application):
        if inspect.iscoroutine(application):
            application.close()
        raise WrongType("pass the async function itself, without calling it", "application")
    if seed_text := os.environ.get("REJOIN_SEED"):
        seeds, replay = _parse_seeds(f"{seed_text}..{seed_text}", "REJOIN_SEED"), None
    elif seeds_text := os.environ.get("REJOIN_SEEDS"):
        seeds = _parse_seeds(seeds_text, "REJOIN_SEEDS")
    name = re.sub(r"\W+", "_", getattr(application, "__name__", "application"))
    campaign = _Campaign(
        Bridge(application, stall_timeout),
        output=Path(output or Path("simulation-failures", name)),
        command=command or shlex.join([Path(sys.executable).name, *sys.argv]),
        twice=twice or _is_set("REJOIN_TWICE"),
        internals=internals or _is_set("REJOIN_INTERNALS"),
        shrink_for=shrink_for,
    )
    if replay := os.environ.get("REJOIN_REPLAY") or replay:
        result = campaign.replay(Path(replay))
    else:
        with _scenario_file(scenario) as file:
            result = campaign.run(file, _checked_range(seeds))
    if isinstance(result, SimulationFailed):
        raise result
    return result


@dataclass
class _Campaign:
    bridge: Bridge
    output: Path
    command: str
    twice: bool
    internals: bool
    shrink_for: float

    def run(self, scenario: str, seeds: range) -> Report | SimulationFailed:
        arguments = "run", scenario, "--seeds", f"{seeds[0]}..{seeds[-1]}", *self._flags(self.twice)
        outcome = self.bridge.command(*arguments, stops_at_failure=True)
        failed = [*outcome.tracebacks, *(f["seed"] for f in outcome.summary.get("failures", ()))]
        if failed:
            return self._explain(scenario, failed[0])
        if outcome.code == _EXIT_NOT_REACHED:
            return SimulationFailed(outcome.output)
        return _report(outcome)

    def replay(self, file: Path) -> Report | SimulationFailed:
        """A file that no longer fails passes, so it can be kept as a regression test."""
        story = self._story(file, twice=self.twice)
        if not _checked(story).summary["failures"]:
            return _report(story)
        return self._failure(story, [], file)

    def _explain(self, scenario: str, seed: int) -> SimulationFailed:
        story = _checked(self._story(scenario, "--seed", seed, twice=True))
        if not story.summary["failures"]:
            return SimulationFailed(
                f"seed {seed} failed, and passed when it was repeated; look for state that one run "
                "leaves to the next, such as a global variable",
                violated=_REPEATABILITY,
                seed=seed,
            )
        if not self.shrink_for or story.summary["failures"][0]["check"] == _REPEATABILITY:
            return self._failure(story, [], None)
        file = self._path(".toml")
        limits = "--out", file, "--budget", self.shrink_for
        shrunk = _checked(self.bridge.command("shrink", scenario, "--seed", seed, *limits))
        size = shrunk.output.partition("\n")[0]
        lines = [f"Seed {seed} failed, and was {size.partition(', fails at')[0]}."]
        failure = self._failure(_checked(self._story(file, twice=False)), lines, file)
        failure.seed = seed
        return failure

    def _story(self, *run: object, twice: bool) -> Outcome:
        page = "--story", self._path(".html")
        return self.bridge.command("story", *run, *page, *self._flags(twice))

    def _failure(self, story: Outcome, lines: list[str], file: Path | None) -> SimulationFailed:
        if not story.summary["failures"]:
            message = f"{file} no longer fails; look for state that one run leaves to the next"
            return SimulationFailed(message, violated=_REPEATABILITY, file=file)
        failure = story.summary["failures"][0]
        seed, violated = failure["seed"], failure["check"] or failure["promise"]
        timeline = story.output.partition("\n  timeline: ")[0].splitlines()
        if len(timeline) > _TIMELINE_LINES_MAX:
            timeline[:-_TIMELINE_LINES_MAX] = ["    (the page has the earlier lines)"]
        variables = f"REJOIN_REPLAY={shlex.quote(str(file))}" if file else f"REJOIN_SEED={seed}"
        if violated == _REPEATABILITY:
            variables, timeline = f"{variables} REJOIN_TWICE=1", []
        headline = f"{violated}: {failure['failure']}".removesuffix(f": {violated}")
        headline = _CONTROL.sub(lambda found: f"\\u{ord(found[0]):04x}", headline)
        ending = f"Timeline: {self._path('.html')}\nReplay: {variables} {self.command}"
        parts = ["\n".join([headline, *lines]), "\n".join(timeline), story.tracebacks.get(seed)]
        return SimulationFailed(
            "\n\n".join(part for part in [*parts, ending] if part),
            violated=violated,
            seed=seed,
            file=file,
            trace_hash=story.summary["trace_hash"],
        )

    def _flags(self, twice: bool) -> list[str]:
        return ["--twice"] * twice + ["--internals"] * self.internals

    def _path(self, suffix: str) -> Path:
        self.output.parent.mkdir(parents=True, exist_ok=True)
        return self.output.with_name(self.output.name + suffix)


def _checked(outcome: Outcome) -> Outcome:
    if not outcome.summary:
        raise InvalidArgument(outcome.output or f"the simulator exited with code {outcome.code}")
    return outcome


def _report(outcome: Outcome) -> Report:
    summary = _checked(outcome).summary
    return Report(
        seeds=summary["seeds"],
        simulated_seconds=summary["simulated_seconds"],
        properties={each["name"]: Property(**each) for each in summary["properties"]},
        trace_hash=summary.get("trace_hash"),
        text=outcome.output,
    )


@contextmanager
def _scenario_file(scenario: str | os.PathLike[str]) -> Iterator[str]:
    if not (isinstance(scenario, str) and "=" in scenario) or os.path.isfile(scenario):
        yield os.fspath(scenario)
        return
    with tempfile.TemporaryDirectory() as folder:
        file = Path(folder, "scenario.toml")
        file.write_text(scenario, encoding="utf-8")
        yield str(file)


def _checked_range(seeds: int | range) -> range:
    found = range(1, seeds + 1) if isinstance(seeds, int) else seeds
    if not (isinstance(found, range) and found and found.step == 1 and found.start >= 0):
        raise InvalidArgument(f"expected a count or consecutive seeds, got {seeds!r}", "seeds")
    return found


def _parse_seeds(text: str, variable: str) -> range:
    if not (match := re.fullmatch(r"(?:(\d+)\.\.)?(\d+)", text.strip())):
        raise InvalidArgument(f"expected a number, got {os.environ[variable]!r}", variable)
    return range(int(match[1] or 1), int(match[2]) + 1)


def _is_set(variable: str) -> bool:
    return os.environ.get(variable, "") not in ("", "0")
