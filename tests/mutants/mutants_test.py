"""scripts/mutants with a program that only pretends to simulate: fast, and known to the last seed."""

import json
import os
import runpy
import subprocess
import sys
import tempfile
import tomllib
import unittest
from pathlib import Path
from unittest import mock

ROOT = Path(__file__).resolve().parent.parent.parent
SCRIPT = ROOT / "scripts" / "mutants"

# Called as: sim run SCENARIO --seed N.
PRETENDER = """#!/bin/sh
scenario=$(basename "$3" .toml)
fail() { echo "  violated: $1" >&2; exit 1; }
[ "$scenario $5" = "one_way 1" ] && fail "what fails without any bug"
[ "$REJOIN_MUTANT $scenario $5" = "join_drops_touches one_way 2" ] && fail "the certificate"
[ "$REJOIN_MUTANT" = "gate_is_ignored" ] && [ "$5" = 3 ] && kill -ABRT $$
exit 0
"""


class Mutants(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.folder = Path(folder.name)
        self.program = self.folder / "rejoin"
        self.program.write_text(PRETENDER)
        self.program.chmod(0o755)

    def run_script(self, *arguments):
        return subprocess.run([sys.executable, SCRIPT, *arguments], capture_output=True, text=True,
                              timeout=60, env={**os.environ, "REJOIN_MUTANT": "of the caller"})

    def judge(self, *arguments):
        out = self.folder / "out.json"
        done = self.run_script("--program", self.program, "--scenarios", "lossy_mesh", "one_way",
                               "--json", out, *arguments)
        return done, json.loads(out.read_text())["mutants"]

    def test_a_bug_is_noticed_by_the_first_seed_that_fails_because_of_it(self):
        done, [result] = self.judge("--only", "join_drops_touches", "--seeds", "5")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual((result["by"], result["runs"], result["said"]),
                         ("one_way seed 2", 4, "the certificate"))

    def test_a_bug_that_no_seed_shows_is_counted_as_not_noticed(self):
        done, [result] = self.judge("--only", "join_drops_touches", "--seeds", "1")
        self.assertEqual(done.returncode, 1, done.stderr)
        self.assertEqual((result["by"], result["runs"]), (None, 2))
        self.assertIn("0 of 1 noticed", done.stdout)

    def test_a_bug_that_nobody_can_notice_is_no_failure(self):
        done, [result] = self.judge("--only", "transfer_is_joined_twice", "--seeds", "1")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertTrue(result["survives"])

    def test_a_patch_is_judged_by_the_same_runs(self):
        done, [result] = self.judge("--patch", self.folder / "some.patch", "--seeds", "1")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual((result["by"], result["name"]), ("one_way seed 1", "some.patch"))

    def is_detected(self, mutant, seconds):
        """Judges a passing seed that takes `seconds[mutant]` on a fake clock."""
        now = 0

        def run(command, env, timeout, **_):
            nonlocal now
            duration = seconds[env.get("REJOIN_MUTANT")]
            now += min(duration, timeout)
            if duration > timeout:
                raise subprocess.TimeoutExpired(command, timeout)
            return subprocess.CompletedProcess(command, 0)

        judge = runpy.run_path(SCRIPT)["Judge"](self.program, ["one_way"], seeds=1)
        with mock.patch("subprocess.run", run), mock.patch("time.monotonic", lambda: now):
            return judge.by_scenarios(mutant, spoiled_without=bool(mutant), seeds=1)["by"]

    def test_a_slow_seed_is_not_a_detection(self):
        self.assertFalse(self.is_detected("bug", {None: 110, "bug": 130}))
        self.assertFalse(self.is_detected(None, {None: 130}))

    def test_a_hang_is_a_detection(self):
        for baseline in 1, 110, 130:
            self.assertTrue(self.is_detected("bug", {None: baseline, "bug": 10**6}))
        self.assertTrue(self.is_detected(None, {None: 10**6}))

    def test_a_selected_mutant_is_built_with_all_edits_that_name_it(self):
        table = {"a": {"replacement": "REJOIN_MUTATED(a)"},
                 "ab": {"replacement": "REJOIN_MUTATED(ab)"},
                 "c": {"replacement": "REJOIN_MUTATED(c) || REJOIN_MUTATED(a)"}}
        self.assertEqual(list(runpy.run_path(SCRIPT)["edits_for"](["a"], table)), ["a", "c"])

    def test_an_entry_must_name_a_test_that_exists(self):
        script = runpy.run_path(SCRIPT)
        entry = tomllib.loads(script["TABLE"].read_text())["gate_is_ignored"]

        def is_refused(tests):
            found = script["disagreements"]({"gate_is_ignored": entry | {"tests": tests}})
            return any("no test in" in line for line in found)

        for tests in "replication.Core.", "replication.Overlay/CoreRemovedMembers":
            self.assertFalse(is_refused(tests), tests)
        for tests in "replication.Core.gone", "replication.CoreRemovedMembers", "none.Core", "crdt":
            self.assertTrue(is_refused(tests), tests)

    def test_unknown_mutants_and_patches_are_named(self):
        done = self.run_script("--only", "no_such_bug")
        self.assertEqual(done.returncode, 2)
        self.assertIn("no_such_bug", done.stderr)
        done = self.run_script("--patch", self.folder / "none.patch")
        self.assertEqual(done.returncode, 2)
        self.assertIn("none.patch", done.stderr)

    def test_a_program_that_bugs_are_built_into_is_told_from_one_without(self):
        self.program.write_text("nothing of them")
        self.assertEqual(self.run_script("--check", self.program).returncode, 0)
        self.program.write_bytes(b"\0gate_is_ignored\0")
        done = self.run_script("--check", self.program)
        self.assertEqual(done.returncode, 2)
        self.assertIn("gate_is_ignored", done.stderr)


if __name__ == "__main__":
    unittest.main()
