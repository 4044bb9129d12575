"""Puts rejoin and rejoin-sim into the wheel, from REJOIN_WHEEL_PROGRAM or the release build.

With REJOIN_CLIENT_ONLY=1, and on every system but Linux, the wheel is pure Python instead.
"""

import os
import stat
import subprocess
import sys
import sysconfig
import tempfile
from contextlib import suppress
from pathlib import Path
from typing import Any

from hatchling.builders.hooks.plugin.interface import BuildHookInterface
from hatchling.metadata.plugin.interface import MetadataHookInterface

CLIENT_ONLY = sys.platform != "linux" or os.environ.get("REJOIN_CLIENT_ONLY", "") not in ("", "0")
COMPILING = """
rejoin: compiling the node's program. This takes 5 to 12 minutes on two cores.
rejoin: if you only connect to nodes that run elsewhere, stop and install the client alone:
rejoin:     REJOIN_CLIENT_ONLY=1 pip install .
"""


def announce(text: str) -> None:
    """Installers hide a build's output, so this writes to their own terminal or pipe."""
    installer_output = Path(f"/proc/{os.getppid()}/fd/2")
    with suppress(OSError):
        mode = installer_output.stat().st_mode
        if stat.S_ISCHR(mode) or stat.S_ISFIFO(mode):  # a file has the installer's own offset
            with open(os.open(installer_output, os.O_WRONLY | os.O_NONBLOCK), "w") as output:
                output.write(text)
            return
    print(text, end="", file=sys.stderr, flush=True)


class AddCommand(MetadataHookInterface):
    def update(self, metadata: dict[str, Any]) -> None:
        # Without a program, the command would hide a `rejoin` that is installed elsewhere.
        metadata["scripts"] = {} if CLIENT_ONLY else {"rejoin": "rejoin._link.program:main"}
        metadata["scripts"]["rejoin-mcp"] = "rejoin.mcp.__main__:main"


class AddProgram(BuildHookInterface):
    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        self._scratch = tempfile.TemporaryDirectory()
        if CLIENT_ONLY:
            return
        program = os.environ.get("REJOIN_WHEEL_PROGRAM") or self._build()
        if version == "editable":
            link = Path(self.root, "python/rejoin/bin/rejoin")
            link.parent.mkdir(exist_ok=True)
            link.unlink(missing_ok=True)
            link.symlink_to(program)
            return
        simulator = Path(program).resolve().with_name("rejoin-sim")
        for name, file in (("rejoin", program), ("rejoin-sim", simulator)):
            stripped = f"{self._scratch.name}/{name}"
            subprocess.run(["strip", "-o", stripped, file], check=True)
            build_data["force_include"][stripped] = f"rejoin/bin/{name}"
        # The simulator looks for them relative to the program.
        for kind in ("scenarios", "scopes"):
            folder = f"{self.root}/simulation/{kind}"
            build_data["force_include"][folder] = f"rejoin/share/rejoin/{kind}"
        if notices := os.environ.get("REJOIN_WHEEL_NOTICES"):
            build_data["extra_metadata"][notices] = "NOTICES"
        build_data["pure_python"] = False
        build_data["tag"] = "py3-none-" + sysconfig.get_platform().replace("-", "_")

    def finalize(self, *_: object) -> None:
        self._scratch.cleanup()

    def _build(self) -> str:
        announce(COMPILING)
        if subprocess.run([f"{self.root}/scripts/build", "rejoin_sim"]).returncode:
            sys.exit(
                "rejoin: the node's program could not be built (the reason is above). A wheel "
                "from packaging/wheel needs neither a compiler nor packages. To install only the "
                "client, set REJOIN_CLIENT_ONLY=1."
            )
        return f"{self.root}/build/release/bin/rejoin"
