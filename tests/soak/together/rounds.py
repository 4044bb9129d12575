"""The course of a run: two rounds that secure the fleet, and then rounds with every fault."""

import math
import time

from soak.together import checks, faults, redis_writes, tree_writes
from soak.together.faults import Faults
from soak.together.fleet import Fleet
from soak.together.verification import Verification
from soak.together.workload import Workload

DEVICES = 10
FIRST_TENANTS = 50
TENANTS_PER_ROUND = 500
REQUIRED = [
    *(f"{kind} of a {role}" for kind in faults.KINDS for role in faults.ROLES),
    *dict.fromkeys(tree_writes.KINDS),
    *redis_writes.KINDS,
    "spending",
    "exhausted budget",
    "attachment read",
    "search hit",
    "event in history",
    "deletion of an expired entry",
    "dormant space",
    "rebase",
    "all spaces",
]


class Run:
    def __init__(self, stack, folder, options):
        self.options = options
        self.began = time.monotonic()
        self.rounds = 0
        self.fleet = Fleet(stack, folder, DEVICES)
        self.workload = Workload(self.fleet, options.seed, options.rate)
        self.faults = Faults(self.fleet, self.workload, options.seed, self.log)
        self.verification = Verification(self.fleet, self.workload, self.faults, self.log)
        self.happened = self.verification.happened

    def log(self, text):
        minutes = (time.monotonic() - self.began) / 60
        print(f"{time.strftime('%H:%M:%S', time.gmtime())} {minutes:5.1f} min  {text}")

    def run(self):
        fleet = self.fleet
        fleet.set_up()
        self.workload.set_up()
        with self.workload:
            self.round(tenants=FIRST_TENANTS)
            self.round(self.secure, tenants=FIRST_TENANTS)
            self.verification.run(everything=True)
            while time.monotonic() < self.began + self.options.minutes * 60:
                self.round(kinds=faults.KINDS, tenants=TENANTS_PER_ROUND)
        self.log("verifying everything")
        self.verification.run(everything=True)
        self.verification.check_disks()
        self.happened["all spaces"] += len(self.workload.tenants) == self.options.spaces
        omissions = checks.omissions(REQUIRED, self.happened + self.faults.injected)
        for omission in omissions:
            self.verification.report("the run", [omission])

    def secure(self):
        for node in self.fleet.nodes:
            self.log(f"encryption: {node.name}")
            self.fleet.encrypt(node)
        self.log("move to wss://")
        self.fleet.move_to_wss()

    def round(self, operate=None, kinds=faults.DURING_SETUP, tenants=0):
        self.log(f"round {self.rounds}")
        self.workload.begin_round(self.rounds)
        self.rounds += 1
        if operate:
            operate()
        self.faults.run(self.options.round_seconds, kinds)
        self.verification.await_health(may_hold=self.fleet.devices)
        self.workload.add_tenants(min(tenants, self.options.spaces - len(self.workload.tenants)))
        self.workload.write_everywhere()
        self.workload.pause()
        self.workload.fund()
        self.log("verifying")
        self.verification.run()
        for node, backups in self.fleet.backups.items():
            if not backups:
                self.fleet.back_up(node)
        peaks = (
            max(n.memory_peak for n in nodes) for nodes in (self.fleet.hubs, self.fleet.devices)
        )
        hub, device = (math.ceil(peak / 1e6) for peak in peaks)
        writes = self.verification.outcomes.total()
        self.log(f"{writes} writes; peak memory {hub} MB on a hub and {device} MB on a device")
