"""Where the node's program is."""

import os
import shutil
import sys
from pathlib import Path

from rejoin.errors import Unavailable

_BUNDLED = Path(__file__).parent.parent / "bin" / "rejoin"


def find_program() -> str:
    """`REJOIN_PROGRAM`, or the one in this package, or the one on `PATH`."""
    named = os.environ.get("REJOIN_PROGRAM")
    found = shutil.which(named) if named else shutil.which(_BUNDLED) or shutil.which("rejoin")
    if found:
        return os.path.abspath(found)
    if named:
        raise Unavailable("REJOIN_PROGRAM is not an executable; correct or unset it", named)
    raise no_program()


def no_program() -> Unavailable:
    remote = 'use a node that runs elsewhere with rejoin.connect("https://...", token=...)'
    if sys.platform != "linux":
        return Unavailable(f"a node runs only on Linux; start one in a container, or {remote}")
    return Unavailable(
        "the program `rejoin` is neither in this package nor on PATH; install the wheel that "
        f"packaging/wheel builds, set REJOIN_PROGRAM to the program's path, or {remote}"
    )


def main() -> None:
    """The command `rejoin` of an installed wheel."""
    try:
        os.execv(_BUNDLED, ["rejoin", *sys.argv[1:]])
    except OSError as error:
        sys.exit(f"rejoin: cannot run {_BUNDLED}: {error.strerror}; reinstall the package")
