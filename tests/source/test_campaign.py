"""Tests of scripts/campaign, mostly with a fake simulator."""

import json
import subprocess

import pytest
from real_nodes import PROGRAM, ROOT

# Arguments: `sim run FILE --seeds A..B --threads K --json F`. A seed of `overlay` costs ten times
# as much as any other.
SIMULATOR = r"""#!/bin/sh
first=${5%..*} last=${5#*..} failed=0 failures= missed='"rare"'
seeds=$((last - first + 1))
includes() { [ -n "$1" ] && [ $first -le $1 ] && [ $1 -le $last ]; }
case ${3##*/} in overlay.toml) steps=$((seeds * 1000)) ;; *) steps=$((seeds * 100)) ;; esac
while [ $steps -gt 0 ]; do steps=$((steps - 1)); done
if includes "$INTERRUPTED"; then kill -INT $PPID; exec sleep 60; fi
if includes "$CRASHING" || { [ -n "$CRASH_TOGETHER" ] && [ $seeds -gt 1 ]; }; then
  echo "assertion failed" >&2
  kill -KILL $$
fi
if includes "$FAILING"; then
  failed=1 failures='{"seed": '$FAILING', "failure": "a bug", "promise": "convergence"}'
fi
if includes "${REACHING-1}"; then missed=; fi
cat >"$9" <<END
{"seeds": $seeds, "failed": $failed, "simulated_seconds": 1, "failures": [$failures],
 "missed": [$missed]}
END
exit $failed
"""


@pytest.fixture
def campaign(tmp_path):
    fake, record = tmp_path / "rejoin", tmp_path / "record.json"
    fake.write_text(SIMULATOR)
    fake.chmod(0o755)

    def run(*only, seconds=0.5, program=fake, **variables):
        command = ["env", "--default-signal=INT"]
        command += [f"{name}={value}" for name, value in variables.items()]
        command += [ROOT / "scripts/campaign", "--program", program, "--json", record]
        command += ["--first-seed", "1", "--minutes", str(seconds / 60)]
        command += ["--only", *only] if only else []
        ended = subprocess.run(command, capture_output=True, text=True)
        return ended, json.loads(record.read_text())["scenarios"]

    return run


def test_cheap_and_costly_scenarios_get_the_same_cpu_time(campaign):
    ended, results = campaign("star", "overlay", seconds=2)
    assert ended.returncode == 0
    star, overlay = results["star"], results["overlay"]
    assert 1 <= star["cpu_seconds"] < 2 and 1 <= overlay["cpu_seconds"] < 2
    assert star["seeds"] > 2 * overlay["seeds"]


def test_long_scenarios_run_only_on_request(campaign):
    bundled = {path.stem for path in ROOT.glob("simulation/scenarios/*.toml")}
    _, results = campaign(seconds=1e-6)
    assert all(done["seeds"] == 1 for done in results.values())
    left_out = bundled - results.keys()
    assert left_out >= {"week_of_2000", "year_away", "year_of_12", "year_of_1000"}
    assert all(name.startswith(("week_", "year_")) for name in left_out)
    assert campaign("year_away", seconds=1e-6)[1]["year_away"]["seeds"] == 1


def test_a_failing_seed_is_printed_with_its_command(campaign):
    ended, results = campaign("star", FAILING=3)
    assert ended.returncode == 1 and results["star"]["failed"] == 1
    assert "rejoin sim run star --seed 3: a bug (convergence)" in ended.stdout


def test_a_crashing_seed_is_isolated_and_the_other_seeds_run(campaign):
    ended, results = campaign("star", CRASHING=6)
    crash = {"seed": 6, "invariant": "no crash", "message": "killed by signal 9: assertion failed"}
    assert ended.returncode == 1 and results["star"]["failures"] == [crash]
    assert results["star"]["seeds"] > 8


def test_a_crash_that_no_seed_reproduces_stops_the_campaign(campaign):
    ended, _ = campaign("star", CRASH_TOGETHER=1)
    assert ended.returncode == 2 and "crashed, but not when run again" in ended.stderr


def test_crashing_seeds_count_towards_the_cpu_time(campaign):
    _, results = campaign("star", seconds=1e-6, CRASHING=1)
    assert results["star"]["seeds"] == 1 and results["star"]["cpu_seconds"] > 0


@pytest.mark.parametrize(
    ("seconds", "reaching", "status", "missed"),
    [(0.5, 5, 0, []), (0.5, "", 3, ["rare"]), (1e-6, "", 0, ["rare"])],
    ids=["reached once", "never reached", "too few seeds"],
)
def test_a_missed_state_fails_only_after_many_seeds(campaign, seconds, reaching, status, missed):
    ended, results = campaign("star", seconds=seconds, REACHING=reaching)
    assert (ended.returncode, results["star"]["missed"]) == (status, missed)
    assert ("star never reached: rare" in ended.stdout) == bool(missed)


def test_an_interrupted_campaign_prints_its_results(campaign):
    ended, results = campaign("star", seconds=60, INTERRUPTED=5)
    assert ended.returncode == 130 and results["star"]["seeds"] == 4
    assert "| star |" in ended.stdout


def test_the_summary_of_the_real_simulator_is_understood(campaign):
    ended, results = campaign("mixed_versions", seconds=1e-6, program=PROGRAM)
    assert ended.returncode == 0, ended.stderr
    assert results["mixed_versions"]["seeds"] == 1
    assert results["mixed_versions"]["simulated_seconds"] > 0
