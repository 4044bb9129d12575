"""Checks docs/reference/scenario-keys.md against the simulator's scenario reader.

The reader's error for an unknown key or value lists the valid ones, so the tests provoke that
error in each table and compare the list with the page.
"""

import re
import subprocess

import pytest
from real_nodes import PROGRAM, ROOT

PAGE = (ROOT / "docs/reference/scenario-keys.md").read_text()
FAULT = '[[fault]]\nnodes = ["a"]\nat = "1s"\n'
RANDOM_FAULT = '[[random_fault]]\nevery = "1s"\n'
CRASH = 'kind = "crash"\nlasts = "1s"\n'
JUMP = 'kind = "clock_jump"\n'
GOALS = ['visible_within = "1s"', "bytes_a_day = 1", 'agree_within = "1s"', "lost_commits = 0"]

# For each heading, valid files that end inside its table. Some keys depend on other keys.
SCENARIO_TABLES = {
    "Top-level keys": ["", "format = 1\nseed = 1", "deployment = true"],
    "`[network]`": ["[network]"],
    "`[[link]]`": ['[[link]]\nnodes = ["a", "b"]'],
    "`[disk]`": ["[disk]"],
    "`[clocks]`": ["[clocks]"],
    "`[workload]`": ["[workload]"],
    "`[[fault]]`": [FAULT + CRASH, FAULT + JUMP, FAULT + CRASH + 'stagger = "1s"'],
    "`[[random_fault]]`": [RANDOM_FAULT + CRASH, RANDOM_FAULT + JUMP],
    "`[liveness]`": ["[liveness]"],
    "`[[join]]`": ['[[join]]\nnode = "a"\nat = "1s"'],
    "`[[leave]]`": ['[[leave]]\nnode = "a"\nat = "1s"'],
    "`[turnover]`": ["[turnover]"],
    "`[fleet]`": ["[fleet]"],
    "`[core]`": ["[core]"],
    "`[provider.NAME]`": ["[provider.lte]"],
    "`[[group]]`": ['[[group]]\nname = "shop"'],
    "`[[agents]]`": ['[[agents]]\nat = "a"'],
    "`[[goal]]`": [f"[[goal]]\n{goal}" for goal in GOALS],
}
SCOPE_TABLES = {
    "Scopes": [""],
    "Steps": ['[[before]]\nat = "a"\nwrite = "give"\nto = "b"'],
}


def rows(heading):
    """The cells of the table under a heading, without its header."""
    section = re.split(r"\n#+ ", PAGE.split(f"# {heading}\n")[1])[0]
    lines = [line for line in section.splitlines() if line.startswith("| ")]
    return [line.strip("| ").split(" | ") for line in lines[2:]]


def documented(heading):
    return {name for row in rows(heading) for name in re.findall(r"`(\w+)`", row[0])}


@pytest.fixture
def sim(tmp_path):
    def run(command, text, *options):
        file = tmp_path / "file.toml"
        file.write_text(text + "\n")
        arguments = [PROGRAM, "sim", command, file, *options]
        return subprocess.run(arguments, capture_output=True, text=True, check=False)

    return run


def accepted_keys(sim, command, files):
    keys = set()
    for text in files:
        error = sim(command, text + "\nno_such_key_at_all = 1").stderr
        listed = re.search(r"no_such_key_at_all: unknown key; valid keys: (\w+(?:, \w+)*)", error)
        assert listed, error
        keys |= set(listed[1].split(", "))
    return keys


@pytest.mark.parametrize("heading", SCENARIO_TABLES)
def test_scenario_table_lists_the_keys_that_are_read(sim, heading):
    keys = documented(heading)
    if heading == "Top-level keys":  # every other table is a top-level key too
        keys |= set(re.findall(r"^### `\[+(\w+)", PAGE, re.MULTILINE))
    assert keys == accepted_keys(sim, "run", SCENARIO_TABLES[heading])


@pytest.mark.parametrize("heading", SCOPE_TABLES)
def test_scope_table_lists_the_keys_that_are_read(sim, heading):
    assert documented(heading) == accepted_keys(sim, "explore", SCOPE_TABLES[heading])


def test_config_example_runs(sim, tmp_path):
    """The keys of [config] are node names, so its example is checked instead of a key list."""
    configs = {
        "hub": 'listen = "tcp://127.0.0.1:7000"\n',
        "shop": '[peers]\nhub = "tcp://127.0.0.1:7000"\n',
    }
    for name, text in configs.items():
        (tmp_path / name).mkdir()
        (tmp_path / name / "node.toml").write_text(f'name = "{name}"\n{text}')
    example = re.search(r"```toml\n(\[config\]\n.*?)```", PAGE, re.DOTALL)[1]
    result = sim("run", 'duration = "5s"\n' + example)
    assert result.returncode == 0, result.stderr


def test_every_documented_table_is_checked():
    assert set(re.findall(r"^### (`.*`)$", PAGE, re.MULTILINE)) <= {*SCENARIO_TABLES, "`[config]`"}


@pytest.mark.parametrize(
    ("heading", "command", "text"),
    [
        ("Topologies", "run", 'topology = "?"'),
        ("Fault kinds", "run", FAULT + 'kind = "?"'),
        ("Step operations", "explore", '[[before]]\nat = "a"\nwrite = "?"'),
    ],
)
def test_choices_are_those_that_are_accepted(sim, heading, command, text):
    error = sim(command, text).stderr
    assert documented(heading) == set(re.findall(r'"(\w+)"', error.partition("expected")[2])), error


def test_documented_defaults_are_the_defaults(sim, tmp_path):
    """A trace starts with its scenario, in which only values other than the default appear."""

    def scenario_of_trace(text):
        trace = tmp_path / "trace.txt"
        result = sim("run", text, "--trace", trace)
        assert result.returncode == 0, result.stderr
        return [line for line in trace.read_text().splitlines() if line.startswith("#")]

    def defaults(heading):
        literal = [row for row in rows(heading) if re.fullmatch("`[^`]+`", row[2])]
        assert literal, heading
        return "".join(f"{row[0].strip('`')} = {row[2].strip('`')}\n" for row in literal)

    tables = ["[network]", "[disk]", "[clocks]", "[workload]", "[liveness]"]
    explicit = defaults("Top-level keys") + "".join(f"{t}\n{defaults(f'`{t}`')}" for t in tables)
    assert scenario_of_trace(explicit) == scenario_of_trace("\n".join(tables))
