"""The faults of a round. They overlap, and often hit the same node."""

import time
from collections import Counter
from functools import partial
from random import Random

from real_nodes import wait_until
from soak.together.buckets import TreeBucket

DURING_SETUP = ("kill", "partition")
KINDS = (*DURING_SETUP, "wrong clock", "full disk", "restore")
ROLES = ("hub", "device")
CLOCK_ERRORS = ("+2d", "-2d", "+10m", "-10m")


class Faults:
    """Each method that injects a fault returns the function that ends it, if there is one."""

    def __init__(self, fleet, workload, seed, log):
        self.fleet, self.workload, self.log = fleet, workload, log
        self.random = Random(seed)
        self.injected = Counter()
        self.overspending = Counter()  # the most that the manual allows, by space
        self.must_hold = []  # devices, each with a bucket and an entry that the hubs have lost
        self.history_gaps = set()  # the spaces that may have a write without its event
        self.restored = set()  # since the last verification
        self._roles = {kind: [] for kind in KINDS}

    def run(self, seconds, kinds):
        """Injects each kind once, and ends all faults in time. One device is absent throughout."""
        hub = self.random.choice(self.fleet.hubs)
        absent, *others = self.random.sample(self.fleet.devices, 3)
        steps = [(0, seconds, "absence", absent)]
        for kind in kinds:
            if not self._roles[kind]:
                self._roles[kind] = self.random.sample(ROLES, len(ROLES))
            is_hub = self._roles[kind].pop() == "hub"
            likely = [hub, *self.fleet.hubs] if is_hub else [absent, others[0], *others]
            start = self.random.uniform(0, 0.8 * seconds)
            end = self.random.uniform(start + 0.2 * seconds, seconds)
            steps.append((start, end, kind, self.random.choice(likely)))
        for node in hub, self.random.choice(self.fleet.devices):
            steps.append((self.random.uniform(0, seconds), seconds, "backup", node))

        moments = [(at, step) for step in steps for at in step[:2]]
        began, ends = time.monotonic(), {}
        for at, step in sorted(moments, key=lambda moment: moment[0]):
            time.sleep(max(0, began + at - time.monotonic()))
            for node in self.fleet.nodes:
                node.check_running()
            _, _, kind, node = step
            if step not in ends:
                self.log(f"{kind}: {node.name}")
                ends[step] = getattr(self, kind.replace(" ", "_"))(node)
                self.injected[f"{kind} of a {'hub' if node in self.fleet.hubs else 'device'}"] += 1
            elif ends[step]:
                self.log(f"end of {kind}: {node.name}")
                ends[step]()

    def kill(self, node):
        node.kill()
        return partial(self._start, node)

    @staticmethod
    def _start(node):
        if not node.is_running:
            node.start()

    def absence(self, node):
        return self.fleet.firewall.partition([node], set(self.fleet.nodes) - {node})

    def partition(self, node):
        """A hub loses all links, the other region, or only the other hub."""
        if node in self.fleet.devices:
            return self.absence(node)
        others = set(self.fleet.nodes) - {node}
        sides = [([node], others), self.fleet.regions(), [[hub] for hub in self.fleet.hubs]]
        side, other_side = self.random.choice(sides)
        self.log(f"  {len(side)} nodes are partitioned from {len(other_side)}")
        return self.fleet.firewall.partition(side, other_side)

    def wrong_clock(self, node):
        error = self.random.choice(CLOCK_ERRORS)
        self.log(f"  by {error}")
        with self.workload.without_client(node):
            node.set_clock(error)
        return partial(node.set_clock, "+0")

    def full_disk(self, node):
        self.workload.had_full_disk.add(node)
        node.fill_disk()
        return node.free_disk

    def backup(self, node):
        if node.is_running and not node.has_full_disk:
            self.fleet.back_up(node)

    def restore(self, node):
        """Destroys a disk, notes what only it had, and restores a backup of any age."""
        # The other replicas must be readable, and must not lose later what they show now.
        others = [n for n in self.fleet.replicas_of(self._widest_space(node)) if n is not node]
        node.kill()
        node.free_disk()
        for other in others:
            other.free_disk()
            self._start(other)
            wait_until(lambda n=other: not n.ask("status", limit=1)["storage_error"], "the disk")
        backup = self.random.choice(self.fleet.backups[node])
        self.log(f"  from {time.monotonic() - backup.began:.0f} s ago")
        with self.workload.without_client(node):
            for bucket in list(self.workload.buckets):
                if entries := bucket.at_risk(node, backup.began):
                    self._excuse(node, bucket, entries)
            self.fleet.restore(node, backup)
        self.restored.add(node)

    def _widest_space(self, node):
        return "catalogue" if node in self.fleet.hubs else node.name

    def _excuse(self, node, bucket, entries):
        """Allows the losses that docs/how-to/backups.md and docs/concepts/consistency.md state."""
        survivors = [other for other in self.fleet.writers_of(bucket.space) if other is not node]
        historians = [other for other in survivors if other not in self.fleet.without_history]
        if node in self.fleet.hubs:  # it takes only a device's own events from that device
            historians = [other for other in historians if other in self.fleet.hubs]
        bucket.excuse(entries, survivors, historians)
        if any(entry.destroyed & {"value", "event"} == {"event"} for entry in entries):
            self.history_gaps.add(bucket.space)
        if not isinstance(bucket, TreeBucket):
            return
        if node in self.fleet.devices:
            # A restored device waits for one hub, which may not know what the other has seen.
            first, second = (bucket.values(hub) for hub in self.fleet.hubs)
            spent = (entry.write.key for entry in entries if entry.kind == "spending")
            self.overspending[bucket.space] += sum(
                (key in first) != (key in second) for key in spent
            )
        elif bucket.space == "catalogue":
            lost = [e for e in entries if e.kind == "note" and "value" in e.destroyed]
            for device in self.fleet.devices:
                values = bucket.values(device)
                self.must_hold += [(device, bucket, e) for e in lost if e.write.key in values]
