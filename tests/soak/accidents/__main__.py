"""Run two hubs and their devices through accidents, and account for every acknowledged write.

Builds the program unless REJOIN_PROGRAM names one. The exit code is 1 if a check fails.
"""

import argparse
import random
import shutil
import sys
import tempfile
import time
from pathlib import Path

from hubs import Chain
from real_nodes import build_program
from soak.accidents.fleet import Fleet

WRITES_PER_ACCIDENT = 30
WRITE_SECONDS = 0.02


def main():
    parser = argparse.ArgumentParser("tests/soak/run accidents", description=__doc__)
    parser.add_argument("--accidents", type=int, default=300, help="how many (default 300)")
    parser.add_argument("--devices", type=int, default=20, help="how many (default 20)")
    parser.add_argument("--seed", type=int, default=random.randrange(10**6))
    arguments = parser.parse_args()
    build_program()
    folder = Path(tempfile.mkdtemp(prefix="accidents-"))
    print(f"seed {arguments.seed}; the nodes are in {folder}, which is kept after a failure")
    with Chain(folder) as chain:
        fleet = Fleet(chain, random.Random(arguments.seed), arguments.devices)
        for _ in range(arguments.accidents):
            for _ in range(WRITES_PER_ACCIDENT):
                fleet.write()
                time.sleep(WRITE_SECONDS)
            fleet.have_accident()
        outcomes, problems = fleet.finish()
    print(f"accidents: {dict(fleet.accidents)}\nwrites: {dict(outcomes)}", *problems, sep="\n")
    if problems:
        sys.exit(1)
    shutil.rmtree(folder)


main()
