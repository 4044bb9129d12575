"""Tests of scripts/campaign, with a fake simulator."""

import json
import subprocess
from pathlib import Path

import pytest

SCRIPT = Path(__file__).parents[2] / "scripts/campaign"

# Arguments: `sim run FILE`, then `--seed N --trace F` or `--seeds A..B --threads K --json F`.
SIMULATOR = r"""#!/bin/sh
if [ "$4" = --seed ]; then echo "$TRACE" >"$7"; exit; fi
first=${5%..*} last=${5#*..} failures=
if [ "$CRASH" = together ] && [ $first != $last ]; then kill -KILL $$; fi
if [ "${3##*/}" = star.toml ] && [ $first -le $FAILING ] && [ $FAILING -le $last ]; then
  if [ "$CRASH" = always ]; then echo "assertion failed" >&2; kill -KILL $$; fi
  failures='{"seed": '$FAILING', "failure": "a bug", "promise": "convergence"}'
fi
cat >"$9" <<END
{"seeds": $((last - first + 1)), "simulated_seconds": 1, "commits": 1, "messages_delivered": 1,
 "failures": [$failures]}
END
[ -z "$failures" ]
"""


@pytest.fixture
def program(tmp_path):
    path = tmp_path / "rejoin"
    path.write_text(SIMULATOR)
    path.chmod(0o755)
    return path


@pytest.fixture
def campaign(program, tmp_path, monkeypatch):
    record = tmp_path / "campaign.json"

    def run(trace, failing):
        monkeypatch.setenv("TRACE", trace)
        monkeypatch.setenv("FAILING", str(failing))
        command = [SCRIPT, "--program", program, "--record", record, "--minutes", "0"]
        status = subprocess.run(command, check=False).returncode
        star = json.loads(record.read_text())["star"]
        return status, star["first_seed"], [failure["seed"] for failure in star["failures"]]

    return run


def test_a_restarted_scenario_retries_its_failing_seeds_until_they_pass(campaign):
    assert campaign("old", failing=2) == (1, 1, [2])

    status, first_seed, failures = campaign("new", failing=2)
    assert (status, failures) == (1, [2])
    assert first_seed > 2

    assert campaign("new", failing=0) == (0, first_seed, [])


def test_only_adds_no_seeds_to_other_scenarios(program, tmp_path, monkeypatch):
    record = tmp_path / "campaign.json"
    monkeypatch.setenv("FAILING", "0")

    def seeds_after(scenario, trace):
        monkeypatch.setenv("TRACE", trace)
        options = ["--only", scenario, "--seeds", "1", "--at-least", "20"]
        subprocess.run([SCRIPT, "--program", program, "--record", record, *options], check=True)
        return {name: done["seeds"] for name, done in json.loads(record.read_text()).items()}

    assert seeds_after("star", "old") == {"star": 20}
    assert seeds_after("overlay", "old") == {"star": 20, "overlay": 20}
    assert seeds_after("overlay", "new") == {"star": 0, "overlay": 20}


def test_a_crashing_seed_is_recorded_and_the_other_seeds_run(program, tmp_path, monkeypatch):
    record = tmp_path / "campaign.json"
    monkeypatch.setenv("CRASH", "always")

    def run(failing):
        monkeypatch.setenv("FAILING", str(failing))
        options = ["--only", "star", "--seeds", "1", "--at-least", "20"]
        command = [SCRIPT, "--program", program, "--record", record, *options]
        status = subprocess.run(command, check=False).returncode
        star = json.loads(record.read_text())["star"]
        return status, star["seeds"], star["failures"]

    crash = {"seed": 13, "failure": "killed by signal 9: assertion failed", "promise": "no crash"}
    assert run(failing=13) == (1, 20, [crash])
    assert run(failing=0) == (0, 20, [])


def test_a_crash_that_no_seed_reproduces_stops_the_campaign(campaign, monkeypatch, capfd):
    monkeypatch.setenv("CRASH", "together")
    assert campaign("old", failing=0) == (2, 1, [])
    assert "crashed, but not when run again" in capfd.readouterr().err


def test_crashing_seeds_count_towards_the_cpu_time(program, tmp_path):
    program.write_text('#!/bin/sh\n[ "$4" = --seed ] || kill -KILL $$\n: >"$7"\n')
    record = tmp_path / "campaign.json"
    command = [SCRIPT, "--program", program, "--record", record, "--only", "star", "--seeds", "1"]
    assert subprocess.run([*command, "--minutes", "0"], check=False).returncode == 1
    assert json.loads(record.read_text())["star"]["processor_seconds"] > 0
