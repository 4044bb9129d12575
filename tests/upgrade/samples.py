"""Unpacks the recorded data of a release, and runs this build on it. See README.md."""

import fcntl
import json
import os
import subprocess
import tempfile
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from itertools import pairwise
from pathlib import Path
from unittest.mock import patch

from fake_clocks import fake_clock
from hubs import Host
from upgrade.contents import without_authored_counts
from upgrade.releases import since

DATA = Path(__file__).parent / "data"
FOLDER = "@FOLDER@"  # in a recorded config, the folder that contains it
# The first release that has each sample.
FIRST_RELEASES = {
    "pair": "0.1.0",
    "large": "0.1.0",
    "retired": "0.1.1",
    "agents": "0.1.1",
    "fleet": "0.2.0",
    "site": "0.2.0",
    "s3": "0.2.0",
    "typescript": "0.2.0",
    "encrypted": "0.3.0",
}


def releases_with(name: str) -> list[str]:
    return since(FIRST_RELEASES[name])


def as_in_first_release(expected: dict) -> dict:
    if "history" in expected:
        expected["first_history"] = without_authored_counts(expected.pop("history"))
    return expected


def with_whole_float_counters(expected: dict) -> dict:
    """0.3.0 counted two parts of a float counter as two writes.

    Each authored event adds to one. So do two Redis commands before it, with three writes each,
    and the one that follows a node's six writes to the shared values.
    """
    commands = 0
    for event, older in pairwise(expected.get("history", ())):
        if event[2] in ("checkpointed", "logged", "unsent-a", "unsent-b"):
            event[3], commands = event[3] - 1, 2
        elif commands and event[3] == 3:
            event[3], commands = 2, commands - 1
        elif (event[3], older[3]) == (3, 6):
            event[3] = 2
    return expected


class Sample:
    """`expected` is what the release itself read. `nodes` are not started."""

    def __init__(self, folder: Path, release: str, days_later: int) -> None:
        self.folder = folder
        self.release = release
        hook = {"0.1.0": as_in_first_release, "0.3.0": with_whole_float_counters}.get(release)
        self.expected = json.loads((folder / "expected.json").read_text(), object_hook=hook)
        now = self.expected["time"] + 60 + days_later * 86_400
        self.seconds_ahead = now - int(time.time())  # of the nodes' clock
        self.nodes: dict[str, Host] = {}
        for file in sorted(folder.glob("*.toml")):
            config = file.read_text().replace(FOLDER, str(folder))
            self.nodes[file.stem] = Host(folder, file.stem)
            file.write_text(config)


@contextmanager
def unpacked(release: str, name: str, parent: Path, days_later: int = 0) -> Iterator[Sample]:
    """Processes that start meanwhile have the clock of a minute after the recording."""
    archive = DATA / f"{release}.tar.xz"
    subprocess.run(["tar", "-xf", archive, "-C", parent, "--no-same-owner", "-m", name], check=True)
    with ExitStack() as stack:
        # Stores and invitations contain addresses, so two tests cannot run a sample at once.
        lock = Path(tempfile.gettempdir(), f"rejoin-sample-{os.getuid()}-{release}-{name}.lock")
        fcntl.flock(stack.enter_context(lock.open("w")), fcntl.LOCK_EX)
        sample = Sample(parent / name, release, days_later)
        stack.enter_context(patch.dict(os.environ, fake_clock(f"{sample.seconds_ahead:+}")))
        stack.callback(lambda: [node.kill() for node in sample.nodes.values()])
        yield sample
