"""Two hubs and their devices, and the accidents that happen to them."""

import os
import shutil
from collections import Counter
from unittest.mock import patch

from fake_clocks import fake_clock
from hubs import output_of
from real_nodes import wait_until
from soak.accidents import workload
from soak.accidents.ledger import Ledger, labels_in

# Many absences and backups outlast these periods.
TIMERS = """exchange_interval_ms = 200
peer_timeout_ms = 3000
member_away_after_ms = 15000
forget_after_ms = 15000
memory_max = "64MB"
"""


def held_on(node):
    return node.ask("held", limit=1000)["held"]


def labels_on(node):
    return set(labels_in([held_on(node), *(node.get(space) for space in node.spaces())]))


class Fleet:
    def __init__(self, chain, random, devices):
        self.chain, self.random = chain, random
        self.ledger = Ledger()
        self.accidents = Counter()
        self.backups = {}
        self.stopped = {}  # the labels on the disk of each node that is not running
        self.wrong_clocks = set()
        chain.timers = TIMERS
        self.hubs = chain.hubs("north", "south")
        self.shops = {}
        for number in range(devices):
            name = f"shop-{number}"
            hub = self.hubs[number % 2]
            self.shops[name] = chain.device(hub, name)
            wait_until(lambda hub=hub, name=name: name in hub.spaces(), f"the space of {name}")
            workload.create_budget(hub if number % 3 == 0 else self.shops[name], name)
        for node in self.nodes():
            self.back_up(node)

    def nodes(self):
        return [*self.hubs, *self.shops.values()]

    def write(self):
        name = self.random.choice(sorted(self.shops))
        is_hub = self.random.random() < 0.3
        node = self.random.choice(self.hubs) if is_hub else self.shops[name]
        kind = self.random.choice(workload.HUB_WRITES if is_hub else workload.SHOP_WRITES)
        if node not in self.stopped:
            workload.write(self.ledger, self.random, node, name, kind)

    def have_accident(self):
        node = self.random.choice(self.hubs if self.random.random() < 0.3 else self.nodes()[2:])
        accidents = [self.kill, self.kill, self.back_up, self.restore, self.set_clock]
        accidents.append(self.wipe if node in self.hubs else self.replace)
        accident = self.start if node in self.stopped else self.random.choice(accidents)
        if accident(node) is not False:
            print(f"{self.ledger.next_label()}: {accident.__name__} {node.name}")
            self.accidents[accident.__name__] += 1

    def start(self, node):
        self.stopped.pop(node, None)
        self.wrong_clocks.discard(node)
        node.start()

    def kill(self, node):
        self.stopped[node] = labels_on(node)
        node.kill()

    def set_clock(self, node):
        node.kill()
        with patch.dict(os.environ, fake_clock(self.random.choice(["-2d", "-60", "+60", "+2d"]))):
            node.start()
        self.wrong_clocks.add(node)

    def back_up(self, node):
        backups = self.backups.setdefault(node, [])
        backup = node.config_file.with_suffix(f".backup{len(backups)}")
        while (ended := node.run("backup", backup)).returncode != 0:
            assert "snapshot expired" in ended.stderr, ended  # an erasure has arrived
        backups.append(backup)

    def destroy_disk(self, node):
        self.kill(node)
        only_here = self.stopped.pop(node)
        for other in self.nodes():
            if other is not node:
                only_here -= self.stopped[other] if other in self.stopped else labels_on(other)
        shutil.rmtree(node.directory)
        return only_here

    def restore(self, node):
        only_here = self.destroy_disk(node)
        output_of(node.run("restore", self.random.choice(self.backups[node])))
        self.start(node)
        if node in self.hubs:  # the disks of revoked devices no longer exist
            output_of(node.run("confirm-restore"))
        self.ledger.destroyed |= only_here - labels_on(node)

    def wipe(self, hub):
        # Without the other hub's registry, the operator would have to enrol the devices again.
        (other,) = set(self.hubs) - {hub}
        if other in self.stopped or set(other.states().values()) - {"synced", "behind", "offline"}:
            return False
        self.ledger.destroyed |= self.destroy_disk(hub)
        return self.start(hub)

    def replace(self, shop):
        name = next(name for name in self.shops if self.shops[name] is shop)
        hubs = [hub for hub in self.hubs if hub not in self.stopped and name in hub.states()]
        if not hubs:
            return False
        hub = self.random.choice(hubs)
        self.ledger.destroyed |= self.destroy_disk(shop)
        output_of(hub.run("devices", "revoke", name))
        self.shops[name] = self.chain.device(hub, name, label=f"{name}-{len(self.chain.hosts)}")
        return self.back_up(self.shops[name])

    def unsettled(self):
        """The spaces whose replicas differ, or that still have a session."""
        replicas = {}
        for node in self.nodes():
            for space in node.ask("status")["spaces"]:
                replicas.setdefault(space["name"], []).append((space["clock"], space["hash"]))

        def is_settled(name, count):
            found = replicas[name]
            return found == found[:1] * count and not self.hubs[0].get(name, "/session")

        counts = {"catalogue": len(self.nodes())} | dict.fromkeys(self.shops, len(self.hubs) + 1)
        return [name for name, count in counts.items() if not is_settled(name, count)]

    def finish(self):
        """Starts every node with a correct clock, and returns the ledger's account."""
        for node in self.nodes():
            if node in self.stopped or node in self.wrong_clocks:
                node.kill()
                self.start(node)
        try:
            wait_until(lambda: not self.unsettled())
        except AssertionError:
            raise AssertionError(f"these spaces did not converge: {self.unsettled()}") from None
        spaces = {name: self.hubs[0].get(name) for name in ["catalogue", *self.shops]}
        return self.ledger.account(spaces, [held_on(node) for node in self.nodes()])
