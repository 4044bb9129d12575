"""Two regions and their devices, and an operator's steps as the manual describes them."""

import json
import shutil
import time
from pathlib import Path
from typing import NamedTuple

from encrypted import make_key
from http_client import make_certificate, rule
from hubs import SHOPS, Chain, output_of
from real_nodes import wait_until
from soak import checks
from soak.together.machines import Firewall, Machine

PEER_PORT, WSS_PORT, REDIS_PORT = 7000, 443, 6379
HUB_MEMORY, DEVICE_MEMORY = 128_000_000, 64_000_000
BACKUPS_KEPT = 4
# Many absences and most backups outlast the first two periods. The third scales a device's backoff.
SETTINGS = """member_away_after_ms = 30000
forget_after_ms = 30000
exchange_interval_ms = 400
peer_timeout_ms = 4000
exclusive.wait_ms = 1000  # less than a client waits, so that it sees the refusal
log_format = "json"
"""
ANSWERS = 'answers = [{ counter = "/budget" }]\n'


class Backup(NamedTuple):
    file: Path
    began: float  # on the monotonic clock
    is_encrypted: bool
    knows_wss: bool


def unhealthy(nodes, may_hold=()):
    """A device in `may_hold` may wait for an operator to discard what the hubs have lost."""
    for node in nodes:
        node.check_running()
        health = node.ask("health")
        is_excused = node in may_hold and all("rejoin held list" in r for r in health["reasons"])
        if not (health["healthy"] or is_excused):
            yield f"{node.name} is unhealthy: {health['reasons']}"


class Fleet:
    """The first three devices serve Redis clients, and the last three keep no history."""

    def __init__(self, stack, folder, devices):
        self.folder = folder
        self.firewall = Firewall()
        self.uses_wss = False
        self.encrypted = set()
        memory = dict.fromkeys(["north", "south"], HUB_MEMORY)
        memory |= {f"shop-{number}": DEVICE_MEMORY for number in range(devices)}
        self.nodes = [
            Machine(stack, folder, name, number, memory[name])
            for number, name in enumerate(memory, 1)
        ]
        self.hubs, self.devices = self.nodes[:2], self.nodes[2:]
        self.tills, self.without_history = self.devices[:3], self.devices[-3:]
        self.backups = {node: [] for node in self.nodes}
        self.databases = {hub: ["redis", *(till.name for till in self.tills)] for hub in self.hubs}
        self.databases |= {till: [till.name] for till in self.tills}

    def regions(self):
        return [[hub, *self.devices[index::2]] for index, hub in enumerate(self.hubs)]

    def writers_of(self, space):
        return self.hubs + [device for device in self.devices if device.name == space]

    def replicas_of(self, space):
        return self.nodes if space == "catalogue" else self.writers_of(space)

    def historians_of(self, space):
        """The nodes that must have all events. A device without history may send only state."""
        writers = self.writers_of(space)
        return [] if writers[-1] in self.without_history else writers

    def set_up(self):
        keys = Chain(self.folder).keys(*(hub.name for hub in self.hubs))
        for hub, other in zip(self.hubs, reversed(self.hubs), strict=True):
            self._configure_hub(hub, other, keys)
            hub.start()
        wait_until(lambda: all(len(hub.members()) == 2 for hub in self.hubs), "the hubs to meet")
        for hub, *devices in self.regions():
            for device in devices:
                self._enrol(hub, device)
        for device in self.devices:
            for node in self.writers_of(device.name):
                wanted = {"catalogue", device.name}
                wait_until(lambda n=node, w=wanted: w <= n.spaces(), f"{wanted} on {node.name}")

    def _common_keys(self, node):
        keys = f"{SETTINGS}memory_max = {node.memory_max}\n"
        if node in self.databases:
            keys += f'redis.listen = "{node.address}:{REDIS_PORT}"\n'
            keys += "redis.plaintext = true\n"
            keys += f"redis.databases = {json.dumps(self.databases[node])}\n"
        return keys

    def _configure_hub(self, hub, other, keys):
        spaces = "".join(
            f'[[spaces]]\nname = "{name}"\nhistory = "full"\n{ANSWERS}'
            for name in ["catalogue", *self.databases[hub]]
        )
        hub.configure(
            f'{self._common_keys(hub)}listen = "tcp://0.0.0.0:{PEER_PORT}"\n'
            f'key_file = "{self.folder / hub.name}.key"\n'
            f'[overlay]\nadvertise = "{self._tcp(hub)}"\nregion = "{hub.name}"\n'
            f'[peers]\n{other.name} = "{self._tcp(other)}"\n{keys}{spaces}'
            '[[carry]]\nspaces = "shop-*"\nhistory = "full"\n'
            '[[carry]]\nspaces = "tenant-*"\nhistory = "full"\n'
            f"{SHOPS}{rule('soak', 'write')}"
        )

    def _enrol(self, hub, device):
        device.config_file.unlink()
        output_of(device.run("enrol", hub.invite(device.name), "--directory", device.directory))
        access = rule("soak", "write") if device in self.tills else ""
        device.edit_config(top=self._common_keys(device), tables=access)
        lines = device.config_file.read_text().splitlines(keepends=True)
        device.config_file.write_text("".join(x for x in lines if not x.startswith("history")))
        if device not in self.without_history:
            own = f'[[spaces]]\nname = "{device.name}"\n'
            device.replace_in_config(own, own + 'history = "window"\nhistory_days = 30\n')
        device.start()

    def encrypt(self, node):
        """Follows docs/how-to/encryption.md. A hub also gets dormant spaces and more budgets."""
        node.stop()
        node.edit_config(tables=f'[encryption]\nkey_file = "{make_key(self._store_key(node))}"\n')
        output_of(node.run("encryption", "enable"))
        self.encrypted.add(node)
        if node in self.hubs:
            node.edit_config(top="dormant_after_ms = 10000\n")
            node.replace_in_config('spaces = "shop-*"\n', f'spaces = "shop-*"\n{ANSWERS}')
        node.start()
        checks.eventually("after the encryption", lambda: unhealthy([node]))

    def move_to_wss(self):
        """Follows docs/how-to/port-443.md, and then closes the port of tcp:// links.

        Half of the devices get the new endpoints in their config, and the others learn them.
        """
        make_certificate(self.folder, ",".join(f"IP:{hub.address}" for hub in self.hubs))
        trust = f'wss.ca_file = "{self.folder}/certificate.pem"\n'
        for node in self.devices + self.hubs:
            node.edit_config(top=trust)
            if node in self.hubs:
                node.edit_config(
                    top=f'wss.accept = true\nhttp.listen = "0.0.0.0:{WSS_PORT}"\n'
                    f'http.certificate_file = "{self.folder}/certificate.pem"\n'
                    f'http.key_file = "{self.folder}/key.pem"\n'
                )
                self._dial_wss(node)
            node.stop()
            node.start()
        checks.eventually("after the move", self._unknown_endpoints)
        self.firewall.close_port(PEER_PORT)
        self.uses_wss = True
        for device in self.devices[: len(self.devices) // 2]:
            self._dial_wss(device)
            device.reload()

    def _unknown_endpoints(self):
        for device in self.devices:
            known = device.ask("status")["hubs"]
            for hub in self.hubs:
                if known.get(hub.name, {}).get("endpoint") != self._wss(hub):
                    yield f"{device.name} has not learned the endpoint of {hub.name}: {known}"

    def _dial_wss(self, node):
        text = node.config_file.read_text()
        for hub in self.hubs:
            text = text.replace(self._tcp(hub), self._wss(hub))
        node.config_file.write_text(text)

    def back_up(self, node):
        began = time.monotonic()
        file = self.folder / f"{node.name}-{began:.3f}.backup"
        output_of(node.run("backup", file))
        backups = self.backups[node]
        backups.append(Backup(file, began, node in self.encrypted, self.uses_wss))
        if len(backups) > BACKUPS_KEPT:
            backups.pop(1).file.unlink()  # the oldest stays until it is restored

    def restore(self, node, backup):
        """Replaces the disk of a stopped node, as in docs/how-to/backups.md."""
        shutil.rmtree(node.directory)
        if backup.is_encrypted:
            output_of(node.run("restore", backup.file))
        else:
            output_of(node.run("restore", "--directory", node.directory, backup.file, config=False))
            output_of(node.run("encryption", "enable"))
        if not backup.knows_wss:
            self._dial_wss(node)
        # A later backup could bring back writes that this restore has lost.
        backups = self.backups[node]
        for later in backups[backups.index(backup) :]:
            backups.remove(later)
            later.file.unlink()
        node.start()
        if node in self.hubs:
            output_of(node.run("confirm-restore"))

    def _store_key(self, node):
        return self.folder / f"{node.name}.store-key"

    @staticmethod
    def _tcp(hub):
        return f"tcp://{hub.address}:{PEER_PORT}"

    @staticmethod
    def _wss(hub):
        return f"wss://{hub.address}"
