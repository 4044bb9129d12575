"""Wrong wall clocks for real processes, by libfaketime."""

import os
from contextlib import contextmanager
from pathlib import Path
from unittest.mock import patch


def _preload():
    return {"LD_PRELOAD": str(next(Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1")))}


def fake_clock(setting):
    """The variables that give a process libfaketime's clock, such as "+365d" or "+0 x10"."""
    variables = _preload() | {"FAKETIME": setting}
    return variables if "x" in setting else variables | {"FAKETIME_DONT_FAKE_MONOTONIC": "1"}


@contextmanager
def clock_off_by(days):
    """Applies to the processes that are started meanwhile."""
    with patch.dict(os.environ, fake_clock(f"{days:+}d")):
        yield


@contextmanager
def clock_from_file(file):
    """Processes that are started meanwhile follow the file's setting, also when it changes."""
    variables = {
        "TZ": "UTC",
        "FAKETIME_TIMESTAMP_FILE": str(file),
        "FAKETIME_NO_CACHE": "1",
        "FAKETIME_DONT_FAKE_MONOTONIC": "1",
    }
    with patch.dict(os.environ, _preload() | variables):
        yield
