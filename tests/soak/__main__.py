"""Run three real nodes on loopback under load, with kills and partitions.

Each round writes through every interface during one fault, repairs the fault, and verifies all data
on all nodes. The live data is bounded and node n0 never restarts, so a leak shows as growth from
the middle third of the run to the last. The TypeScript client takes part if Node.js is installed.

Builds the program unless REJOIN_PROGRAM names one. The exit code is 1 if a check fails.
"""

import argparse
import math
import shutil
import signal
import sys
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path

from real_nodes import build_program
from soak import checks, typescript
from soak.faults import FAULTS, PARTITIONS
from soak.rounds import Soak

from rejoin.testing._cluster import default_seed

ROUND_SECONDS = 15
GROWTH_MINUTES_MIN = 15  # the first third must fill the history window and the caches


def positive(text: str) -> float:
    if not 0 < float(text) < math.inf:
        raise ValueError(text)
    return float(text)


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        "tests/soak/run", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    add = parser.add_argument
    growth = f"growth is checked only from {GROWTH_MINUTES_MIN}"
    add("--minutes", type=positive, default=60, help=f"run this long (default 60); {growth}")
    add("--seed", type=int, default=default_seed(), help="repeat the faults of an earlier run")
    add("--rate", type=positive, default=25, help="attempt this many writes a second (default 25)")
    add("--no-restarts", action="store_true", help="inject only partitions, and measure only n0")
    return parser.parse_args()


def run(soak: Soak, minutes: float) -> None:
    start = time.monotonic()
    while time.monotonic() < start + minutes * 60:
        print(f"{(time.monotonic() - start) / 60:5.1f} min", end="  ")
        soak.run_round()
    soak.finish()
    print("Faults:", dict(soak.faults))
    print("Acknowledged writes and verified operations:", dict(soak.work))
    print("Unacknowledged writes:", dict(soak.errors))
    checks.require("the workload", checks.idle_interfaces(soak.work, soak.errors))
    if minutes < GROWTH_MINUTES_MIN:
        print(f"Growth was NOT checked: that needs {GROWTH_MINUTES_MIN} minutes.")
        return
    for name, usage in soak.usage.items():
        print(f"Medians of {name}:", " -> ".join(map(str, checks.medians(usage))))
    for name, usage in soak.usage.items():
        checks.require(name, checks.growth(usage))


def main() -> None:
    arguments = parse_arguments()
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    build_program()
    if has_node := bool(shutil.which("node")):
        typescript.build()
    else:
        print("The TypeScript client is NOT tested: Node.js is not installed.")
    folder = Path(tempfile.mkdtemp(prefix="rejoin-soak-"))
    print(f"Seed {arguments.seed}. The data and logs in {folder} are kept if the run fails.")
    try:
        with ExitStack() as stack:
            soak = Soak(
                stack,
                folder,
                arguments.seed,
                arguments.rate,
                ROUND_SECONDS,
                with_typescript=has_node,
                faults=PARTITIONS if arguments.no_restarts else FAULTS,
            )
            run(soak, arguments.minutes)
    except KeyboardInterrupt:
        sys.exit("\nInterrupted")
    shutil.rmtree(folder)
    print("Passed")


main()
