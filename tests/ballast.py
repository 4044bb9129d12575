"""Memory that puts a node far beyond a small `memory_max`, so that no removal makes room."""

import contextlib
import os
import subprocess
import tempfile
from collections.abc import Iterator
from pathlib import Path
from unittest import mock

# It stands for the memory of a host program, because no durable data is certain to stay resident.
SOURCE = """
#include <string.h>
char rejoin_test_ballast[40000000];
__attribute__((constructor)) static void touch(void) {
  memset(rejoin_test_ballast, 1, sizeof rejoin_test_ballast);
}
"""


@contextlib.contextmanager
def ballast() -> Iterator[None]:
    """Add 40 MB to the resident memory of every process that starts meanwhile."""
    with tempfile.TemporaryDirectory() as folder:
        library = Path(folder) / "ballast.so"
        compile_c = ["cc", "-shared", "-fPIC", "-x", "c", "-", "-o", str(library)]
        subprocess.run(compile_c, input=SOURCE, text=True, check=True)
        with mock.patch.dict(os.environ, LD_PRELOAD=str(library)):
            yield
