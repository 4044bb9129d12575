"""Verifies the fleet after its faults have ended, while the clients pause."""

import re
from collections import Counter
from itertools import islice

from encrypted import files_with
from soak.checks import lasting, require
from soak.together import checks
from soak.together.fleet import unhealthy
from soak.together.tree_writes import BUDGET
from soak.together.workload import FUNDS_PER_ROUND

POLL_SECONDS = 1
PROBLEMS_PER_CHECK = 5


class Verification:
    def __init__(self, fleet, workload, faults, log):
        self.fleet, self.workload, self.faults, self.log = fleet, workload, faults, log
        self.problems = []
        self.outcomes = Counter()
        self.happened = Counter()
        self._log_lengths = dict.fromkeys(fleet.nodes, 0)
        self._lost_content = set()  # spaces
        self._failed = set()  # checks and their spaces; repeating one would take another timeout

    def report(self, subject, problems):
        for problem in islice(problems, PROBLEMS_PER_CHECK):
            if (text := f"{subject}: {problem}") not in self.problems:
                self.problems.append(text)
                self.log(f"PROBLEM {text}")

    def _lasting(self, check):
        return lasting(check, interval=POLL_SECONDS)

    def await_health(self, may_hold=()):
        self.report("health", self._lasting(lambda: unhealthy(self.fleet.nodes, may_hold)))

    def _await(self, check, buckets):
        """For background work, such as backfilling a history. One timeout covers all buckets."""
        waiting = [(b, node) for b, node in buckets if (check, b.space) not in self._failed]

        def remaining():
            for bucket, node in waiting.copy():
                if problems := list(check(bucket, node)):
                    yield bucket, node, problems
                else:
                    waiting.remove((bucket, node))

        for bucket, node, problems in self._lasting(remaining):
            self._failed.add((check, bucket.space))
            self.report(f"{bucket} on {node.name}", problems)

    def run(self, everything=False):
        """Verifies the buckets that have changed. Replicas that do not converge end the run."""
        try:
            self._converge()
        finally:
            self._check_processes()
        buckets = [bucket for bucket in self.workload.buckets if bucket.pending or everything]
        for bucket in buckets:
            self._verify(bucket, everything)
        self._check_histories(buckets)
        self._await_backfill()
        self._check_budgets()
        self._check_devices()
        self.await_health()
        self._check_processes()

    def _converge(self):
        spaces = {bucket.space for bucket in self.workload.buckets}

        def differences():
            statuses = {node: node.statuses() for node in self.fleet.nodes}
            hub = statuses[self.fleet.hubs[0]]
            self.happened["dormant space"] += any(one.get("dormant") for one in hub.values())
            for space in sorted(spaces):
                replicas = {n.name: statuses[n].get(space) for n in self.fleet.replicas_of(space)}
                if problems := list(checks.divergent(space, replicas)):
                    yield problems[0]
                else:
                    spaces.remove(space)  # expiry may write to it again

        require("no convergence", self._lasting(differences))

    def _verify(self, bucket, everything):
        entries = bucket.book()
        replicas = self.fleet.replicas_of(bucket.space)
        for node in replicas:
            reading = bucket.read(node)
            self.report(f"{bucket} on {node.name}", self._explain(bucket, reading, entries))
            bucket.settle(reading)
        self._count(bucket, entries)

        written = {entry.write.key for entry in entries}
        files = [key for key in bucket.keys("file") if everything or key in written]
        self.happened["attachment read"] += len(files)
        for node in replicas:
            subject = f"{bucket} on {node.name}"
            self.report(subject, checks.attachments(bucket, node, files))
            if bucket.is_indexed:
                self.report(subject, checks.search(bucket, node))
                self.happened["search hit"] += len(bucket.keys("note"))

    def _check_histories(self, buckets):
        copies = [(b, node) for b in buckets for node in self.fleet.historians_of(b.space)]
        self._await(checks.history, copies)
        self.happened["event in history"] += sum(len(bucket.events) for bucket, _ in copies)

        # Time travel needs every event of the space.
        gaps = self.faults.history_gaps | {
            s for check, s in self._failed if check is checks.history
        }
        expired = [
            (bucket, node)
            for bucket, node in copies
            if bucket.space not in gaps
            and any(
                e.kind == "session" and e.write.key not in bucket.verified for e in bucket.events
            )
        ]
        self._await(checks.undeleted, expired)
        self.happened["deletion of an expired entry"] += len(expired)

    def _await_backfill(self):
        """A restored hub must get all earlier events back, before the other hub loses its disk."""
        hubs = [hub for hub in self.fleet.hubs if hub in self.faults.restored]
        self.faults.restored.clear()
        copies = [
            (bucket, hub)
            for bucket in self.workload.buckets
            for hub in hubs
            if hub in self.fleet.historians_of(bucket.space)
        ]
        self._await(checks.history, copies)

    @staticmethod
    def _explain(bucket, reading, entries):
        for problem in bucket.ledger.problems(reading):
            writes = [
                f"{e.kind} {e.label} on {e.node}"
                for e in entries
                if e.write.key == problem.split()[0]
            ]
            yield f"{problem} {writes or ''}"

    def _count(self, bucket, entries):
        for entry in entries:
            is_applied = bucket.verified.get(entry.write.key) == entry.write.value
            if not entry.is_acknowledged:
                outcome = "unacknowledged"
            elif is_applied:
                outcome = "applied"
            elif "value" in entry.destroyed:
                outcome = "only on a destroyed disk"
            else:
                outcome = "expired" if entry.write.expires_ms else "lost"
            self.outcomes[outcome] += 1
            self.happened[entry.kind] += outcome == "applied"
            if "content" in entry.destroyed:
                self._lost_content.add(bucket.space)

    def _check_budgets(self):
        for space, funded in self.workload.funds.items():
            buckets = (bucket for bucket in self.workload.buckets if bucket.space == space)
            spent = sum(len(bucket.keys("spending")) for bucket in buckets)
            queries = [BUDGET, {"path": BUDGET, "as": "rights"}]
            results = self.fleet.hubs[0].ask("read", space=space, paths=queries)["results"]
            left, rights = results[0]["value"], sum(results[1]["value"]["holders"].values())
            allowed = self.faults.overspending[space]
            self.report(space, checks.budget(left, rights, funded, spent, allowed))
            self.happened["exhausted budget"] += spent > 0 and left <= FUNDS_PER_ROUND

    def _check_devices(self):
        """Held writes are the only thing that an operator attends to."""
        for device in self.fleet.devices:
            held = device.ask("held", limit=10_000)["held"]
            required = [
                entry.label
                for holder, bucket, entry in self.faults.must_hold
                if holder is device and entry.write.key not in bucket.verified
            ]
            self.report(device.name, checks.held_writes(held, required))
            for write in held:
                device.ask("discard_held", space=write["space"], write=write["id"])
                self.happened[f"held write: {write['reason']}"] += 1
            rebases = re.search(r"(?m)^rejoin_rebases_total (\d+)", device.ask("metrics")["text"])
            self.happened["rebase"] += int(rebases[1]) > 0
        self.faults.must_hold.clear()

        def unsynced():
            states = [hub.ask("devices")["devices"] for hub in self.fleet.hubs]
            lack_content = {device.name for device in self.fleet.devices}
            if "catalogue" not in self._lost_content:
                lack_content &= self._lost_content
            return checks.unsynced(states, lack_content)

        self.report("devices", self._lasting(unsynced))

    def _check_processes(self):
        self.report("clients", dict.fromkeys(self.workload.problems))
        self.workload.problems.clear()
        for node in self.fleet.nodes:
            text = node.log()
            end = text.rfind("\n") + 1
            new, self._log_lengths[node] = text[self._log_lengths[node] : end], end
            self.report(node.name, checks.log(new, node in self.workload.had_full_disk))
            node.observe()
            self.report(node.name, checks.memory(node.memory_peak, node.memory_max))

    def check_disks(self):
        """Stops the nodes. No file may contain the word that is in every note and attachment."""
        for node in self.fleet.nodes:
            node.stop()
            found = sorted(files_with(node.directory))
            self.report(node.name, (f"{name} contains plain text" for name in found))
