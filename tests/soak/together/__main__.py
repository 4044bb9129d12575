"""Run two regions and ten devices with all features, through every kind of fault.

Needs root, for namespaces and mounts. Builds the program unless REJOIN_PROGRAM names one. The exit
code is 1 if a check fails.
"""

import argparse
import os
import random
import shutil
import signal
import sys
import tempfile
import time
import traceback
from contextlib import ExitStack
from pathlib import Path

from real_nodes import build_program
from soak.together.machines import is_isolated, restart_isolated, set_up_router
from soak.together.rounds import Run


def parse_arguments():
    parser = argparse.ArgumentParser("tests/soak/run together", description=__doc__)
    add = parser.add_argument
    add("--minutes", type=float, default=60, help="begin rounds for this long (default 60)")
    add("--seed", type=int, default=random.randrange(10**6), help="repeat an earlier run's faults")
    add("--rate", type=float, default=20, help="attempt this many writes a second (default 20)")
    add("--spaces", type=int, default=3000, help="create this many tenants' spaces (default 3000)")
    add("--round-seconds", type=float, default=45, help="inject faults for this long (default 45)")
    return parser.parse_args()


def summarize(run):
    print("Faults:", dict(sorted(run.faults.injected.items())))
    print("Verified:", dict(run.happened))
    print("Writes:", dict(run.verification.outcomes))
    print("Refused writes:", dict(run.workload.refusals))
    cpu_seconds, minutes = sum(os.times()[:4]), (time.monotonic() - run.began) / 60
    print(f"CPU time: {cpu_seconds:.0f} s in {minutes:.1f} min")
    print(*run.verification.problems or ["Passed"], sep="\n")


def main():
    options = parse_arguments()
    if not is_isolated():
        build_program()
        restart_isolated()
    set_up_router()
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    folder = Path(tempfile.mkdtemp(prefix="together-"))
    print(f"Seed {options.seed}. The data and logs in {folder} are kept if the run fails.")
    with ExitStack() as stack:
        run = Run(stack, folder, options)
        try:
            run.run()
        except (Exception, KeyboardInterrupt) as error:
            traceback.print_exc()
            run.verification.report("the run ended early", [repr(error)])
        for node in run.fleet.nodes:
            node.kill()
            if run.verification.problems:
                node.save_disk()
    summarize(run)
    if run.verification.problems:
        sys.exit(1)
    shutil.rmtree(folder)


main()
