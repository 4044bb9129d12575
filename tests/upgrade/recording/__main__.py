"""Record the samples of a release in tests/upgrade/data/RELEASE.tar.xz."""

import argparse
import shutil
import subprocess
import tempfile
from pathlib import Path

from upgrade.recording import adapters, fleets, members
from upgrade.recording.recorder import Recorder
from upgrade.releases import COMMITS
from upgrade.samples import DATA, FIRST_RELEASES, releases_with

SCENARIOS = vars(adapters) | vars(fleets) | vars(members)


def record(release, name, output):
    print(f"Recording {name}", flush=True)
    shutil.rmtree(output, ignore_errors=True)
    folder = Path(tempfile.mkdtemp(prefix="rejoin-"))  # is kept, with the logs, after a failure
    recorder = Recorder(release, name, folder, output)
    try:
        SCENARIOS[name](recorder)
    finally:
        for node in recorder.nodes:
            node.kill()
    recorder.save_expected()
    shutil.rmtree(folder)


def main():
    parser = argparse.ArgumentParser("tests/upgrade/record", description=__doc__)
    parser.add_argument("release", choices=COMMITS)
    parser.add_argument("samples", nargs="*", help="replace only these (default: all)")
    options = parser.parse_args()
    available = [name for name in FIRST_RELEASES if options.release in releases_with(name)]
    if not set(options.samples) <= set(available):
        parser.error(f"the samples of {options.release} are {', '.join(available)}")
    archive = DATA / f"{options.release}.tar.xz"
    with tempfile.TemporaryDirectory() as folder:
        if options.samples and archive.exists():
            subprocess.run(["tar", "-xf", archive, "-C", folder], check=True)
        for name in options.samples or available:
            record(options.release, name, Path(folder, name))
        names = sorted(path.name for path in Path(folder).iterdir())
        anonymous = ["--owner=0", "--group=0", "--numeric-owner", "--sort=name"]
        subprocess.run(["tar", "-cJf", archive, *anonymous, "-C", folder, *names], check=True)
    print(f"{archive}: {archive.stat().st_size} bytes")


main()
