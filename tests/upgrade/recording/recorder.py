"""Runs the nodes of a release for one sample, and saves their files."""

import json
import shutil
import subprocess
import time
from pathlib import Path

from hubs import Host
from real_nodes import PATIENCE
from upgrade import contents
from upgrade.releases import COMMITS, program_of, since
from upgrade.samples import FIRST_RELEASES, FOLDER

QUICK = "exchange_interval_ms = 100\n"


class Recorder:
    def __init__(self, release: str, name: str, folder: Path, output: Path) -> None:
        self.release, self.name, self.folder, self.output = release, name, folder, output
        self.program = program_of(release)
        self.nodes: list[Host] = []
        self.expected = {}
        self.addresses = 0

    def has(self, first_release):
        return self.release in since(first_release)

    def address(self):
        """No other sample or test uses it."""
        self.addresses += 1
        subnet = list(FIRST_RELEASES).index(self.name)
        return (
            f"tcp://127.254.{subnet}.{self.addresses}:{17100 + list(COMMITS).index(self.release)}"
        )

    def run(self, *arguments):
        command = [self.program, *map(str, arguments)]
        return subprocess.check_output(command, text=True, timeout=PATIENCE).strip()

    def member(self, name, keys="", tables="", program=None):
        """Starts a node that dials all earlier ones."""
        endpoint = self.address()
        peers = "".join(f'{node.name} = "{node.endpoint}"\n' for node in self.nodes)
        config = f'listen = "{endpoint}"\n{QUICK}{keys}\n[peers]\n{peers}{tables}'
        node = Host(self.folder, name, config, program or self.program)
        node.endpoint = endpoint
        self.nodes.append(node)
        return node.start()

    def device(self, hub, name, keys="", *flags):
        device = Host(self.folder, name, program=self.program)
        device.config_file.unlink()
        token = self.run("devices", "invite", name, "--config", hub.config_file)
        files = ["--config", device.config_file, "--directory", device.directory]
        self.run("enrol", token, *files, *flags)
        device.edit_config(top=QUICK + keys)
        self.nodes.append(device)
        return device.start()

    def note_contents(self, node, readers):
        self.expected.setdefault("alone", {})[node.name] = contents.read(node, readers)

    def back_up(self, node, readers):
        self.expected["backup"] = contents.read(node, readers)
        self.run("backup", "--config", node.config_file, self.folder / f"{node.name}.backup")

    def save_files(self):
        """All nodes must have ended."""
        skipped = shutil.ignore_patterns("*.log", "*.sock")
        shutil.copytree(self.folder, self.output, ignore=skipped)
        for file in self.output.glob("*.toml"):
            file.write_text(file.read_text().replace(str(self.folder), FOLDER))
        self.expected["time"] = int(time.time())

    def note_merged(self, nodes, readers):
        """Restarts the nodes after `save_files`, to see how the release merges their writes."""
        for node in nodes:
            node.start()
        contents.wait_for_sync(nodes)
        self.expected["merged"] = {node.name: contents.read(node, readers) for node in nodes}

    def save_expected(self):
        (self.output / "expected.json").write_text(json.dumps(self.expected, indent=1))
