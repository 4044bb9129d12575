"""Wrong wall clocks for real processes, by libfaketime."""

import os
from contextlib import contextmanager
from pathlib import Path
from unittest.mock import patch


def fake_clock(setting):
    """The variables that give a process libfaketime's clock, such as "+365d" or "+0 x10"."""
    library = next(Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1"))
    variables = {"LD_PRELOAD": str(library), "FAKETIME": setting}
    return variables if "x" in setting else variables | {"FAKETIME_DONT_FAKE_MONOTONIC": "1"}


@contextmanager
def clock_off_by(days):
    """Applies to the processes that are started meanwhile."""
    with patch.dict(os.environ, fake_clock(f"{days:+}d")):
        yield
