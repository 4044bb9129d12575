"""Nodes that each have their own network, disk and clock, so that each can fail separately."""

import errno
import itertools
import os
import shutil
import subprocess
import sys
from contextlib import suppress

from fake_clocks import fake_clock
from hubs import Host
from namespaces import Namespace
from real_nodes import PATIENCE, PROGRAM

DISK_SIZE = "4g"


def shell(script):
    subprocess.run(["sh", "-ec", script], check=True)


def is_isolated():
    return os.environ.get("SOAK_ISOLATED") == str(os.getpid())


def restart_isolated():
    """Runs this program again in new namespaces, so that its rules and mounts end with it."""
    os.environ["SOAK_ISOLATED"] = str(os.getpid())
    os.execvp("unshare", ["unshare", "--net", "--mount", sys.executable, *sys.orig_argv[1:]])


def set_up_router():
    """This process's namespace routes between the machines."""
    assert is_isolated()
    shell("ip link set lo up; echo 1 > /proc/sys/net/ipv4/ip_forward")
    shell("mount -t tmpfs shm /dev/shm")  # a killed process leaves libfaketime's files there


class Firewall:
    """Drops the packets between machines silently. The test's own clients still reach all."""

    def __init__(self):
        self._priorities = itertools.count(1)

    def partition(self, side, other_side):
        """Returns the function that ends the partition."""
        pairs = [*itertools.product(side, other_side), *itertools.product(other_side, side)]
        return self._drop(f"from {source.address} to {target.address}" for source, target in pairs)

    def close_port(self, port):
        self._drop([f"ipproto tcp dport {port}"])

    def _drop(self, selectors):
        priority = next(self._priorities)
        rules = [f"priority {priority} {selector} blackhole\n" for selector in selectors]

        def change(verb):
            batch = "".join(f"rule {verb} {rule}" for rule in rules)
            subprocess.run(["ip", "-batch", "-"], input=batch, text=True, check=True)

        change("add")
        return lambda: change("delete")


class Machine(Host):
    def __init__(self, stack, folder, name, number, memory_max):
        super().__init__(folder, name)
        self.memory_max = memory_max
        self.memory_peak = 0
        self.is_running = False
        self.has_wrong_clock = self.has_full_disk = False
        self._clock_file = folder / f"{name}.clock"
        self._reads_clock_file = False

        self.address = f"10.9.{number}.2"
        self._namespace = Namespace(stack, folder / f"{name}.sh")
        self.program = self._namespace.program
        shell(
            f"ip link add name to{number} type veth peer name uplink"
            f" netns {self._namespace.holder.pid}\n"
            f"ip address add 10.9.{number}.1/24 dev to{number}; ip link set to{number} up"
        )
        self._namespace.run(
            f"ip address add {self.address}/24 dev uplink; ip link set uplink up\n"
            f"ip route add default via 10.9.{number}.1"
        )

        self._disk = folder / f"{name}.disk"
        self._disk.mkdir()
        self._mount(f"size={DISK_SIZE}")
        stack.callback(self._unmount)
        stack.callback(self.kill)
        self.directory = self._disk / "data"
        self.socket = self.directory / "admin.sock"
        self.configure("")

    def run(self, *arguments, config=True):
        command = [*self._namespace.enter, PROGRAM, *map(str, arguments)]
        command += ["--config", self.config_file] if config else []
        return subprocess.run(command, capture_output=True, text=True, timeout=5 * PATIENCE)

    def replace_in_config(self, old, new):
        text = self.config_file.read_text()
        assert old in text, (old, text)
        self.config_file.write_text(text.replace(old, new))

    def start(self):
        self._reads_clock_file = self.has_wrong_clock
        variables = {}
        if self.has_wrong_clock:
            variables = fake_clock("+0") | {"FAKETIME_CACHE_DURATION": "1"}
            del variables["FAKETIME"]
            variables["FAKETIME_TIMESTAMP_FILE"] = self._clock_file
        assignments = (f"{name}={value}" for name, value in variables.items())
        self._namespace.wrap("env", *assignments, PROGRAM)
        self.is_running = True
        return super().start()

    def stop(self):
        self.observe()
        self.is_running = False
        super().stop()

    def kill(self):
        if self.is_running and self.process.poll() is None:
            self.observe()
        self.is_running = False
        super().kill()

    def check_running(self):
        status = self.process.poll()
        assert status is None or not self.is_running, f"{self.name} exited with status {status}"

    def observe(self):
        self.check_running()
        self.memory_peak = max(self.memory_peak, self.memory("VmHWM"))

    def set_clock(self, offset):
        """The clock jumps within a second, or after a restart if the process has a real one."""
        self.has_wrong_clock = offset != "+0"
        draft = self._clock_file.with_suffix(".draft")
        draft.write_text(offset + "\n")
        draft.replace(self._clock_file)
        if self.is_running and self.has_wrong_clock and not self._reads_clock_file:
            self.check_running()
            self.kill()
            self.start()

    def fill_disk(self):
        self.has_full_disk = True
        # Shrinking the file system saves filling gigabytes of memory.
        self._mount(f"remount,size={shutil.disk_usage(self._disk).used + (16 << 20)}")
        try:
            with (self._disk / "ballast").open("wb", buffering=0) as ballast:
                while True:
                    ballast.write(bytes(1 << 20))
        except OSError as error:
            if error.errno != errno.ENOSPC:
                raise

    def free_disk(self):
        self._mount(f"remount,size={DISK_SIZE}")
        (self._disk / "ballast").unlink(missing_ok=True)
        self.has_full_disk = False

    def save_disk(self):
        """Copies the data directory of the stopped node out of its file system."""
        self.socket.unlink(missing_ok=True)
        with suppress(FileNotFoundError):
            shutil.copytree(self.directory, self._disk.with_suffix(".saved"))

    def _mount(self, options):
        subprocess.run(["mount", "-t", "tmpfs", "-o", options, "disk", self._disk], check=True)

    def _unmount(self):
        subprocess.run(["umount", "--lazy", self._disk], check=True)

    def statuses(self):
        """The status of each space."""
        fields, found = {"limit": 200}, {}
        while True:
            page = self.ask("status", **fields)
            found |= {space["name"]: space for space in page["spaces"]}
            if not page.get("next"):
                return found
            fields["after"] = page["next"]
