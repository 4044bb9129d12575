"""A network namespace for a node. Creating one requires root."""

import shlex
import subprocess
from contextlib import contextmanager
from pathlib import Path

from real_nodes import PROGRAM, wait_until


class Namespace:
    def __init__(self, stack, script):
        self.holder = stack.enter_context(
            subprocess.Popen(
                ["unshare", "--net", "sh", "-c", "echo; read line"],
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
            )
        )
        assert self.holder.stdout.readline()
        self.enter = ["nsenter", f"--net=/proc/{self.holder.pid}/ns/net"]
        self.run("ip link set lo up")
        self.program = str(script)
        self.wrap(PROGRAM)

    def wrap(self, *command):
        """Makes the script `program` run this command in the namespace."""
        script = Path(self.program)
        script.write_text(f'#!/bin/sh\nexec {shlex.join([*self.enter, *command])} "$@"\n')
        script.chmod(0o700)

    def run(self, script):
        return subprocess.check_output([*self.enter, "sh", "-ec", script], text=True)

    @contextmanager
    def serving(self, port, *command):
        with subprocess.Popen([*self.enter, *command]) as process:
            try:
                wait_until(lambda: process.poll() is not None or f":{port} " in self.run("ss -ltn"))
                assert process.poll() is None, f"{command[0]} has exited"
                yield
            finally:
                process.kill()
