"""Clean Debian systems, in containers of systemd-nspawn that reach nothing but each other."""

import os
import shutil
import signal
import subprocess
from pathlib import Path

from real_nodes import ROOT, wait_until

CACHE = Path(os.environ.get("XDG_CACHE_HOME", Path.home() / ".cache"), "rejoin")
MIRROR = os.environ.get("DEBIAN_MIRROR", "http://deb.debian.org/debian")
PACKAGES = ROOT / "build/dist"
PATIENCE = 900  # seconds, for apt too
ENVIRONMENT = {
    "PATH": "/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
    "HOME": "/root",
    "DEBIAN_FRONTEND": "noninteractive",
}
NSPAWN = ["systemd-nspawn", "--quiet", "--register=no", "--keep-unit", "--link-journal=no"]


def bootstrap(suite: str, *options: str) -> Path:
    """A root file system, which is made once."""
    root, unfinished = CACHE / suite, CACHE / f"{suite}.unfinished"
    if not root.exists():
        CACHE.mkdir(parents=True, exist_ok=True)
        subprocess.run(["rm", "-rf", "--one-file-system", unfinished], check=True)
        source = f"deb {MIRROR} {suite} main"
        subprocess.run(["mmdebstrap", *options, suite, unfinished, source], check=True)
        unfinished.rename(root)
    return root


def download(root: Path, *packages: str | Path) -> None:
    """Into the cache of its apt, so that they can be installed without a network."""
    apt = ["apt-get", "-qq", "-o", f"Dir={root}"]
    apt += ["-o", f"Dir::State::status={root}/var/lib/dpkg/status"]
    subprocess.run([*apt, "update"], check=True)
    subprocess.run([*apt, "install", "--download-only", *packages], check=True)


def own_groups() -> list[Path]:
    """The control groups of this process, in the hierarchies by which systemd follows services."""
    top = Path("/sys/fs/cgroup")
    mounts = {"": top}
    if not (top / "cgroup.controllers").exists():
        mounts = {"": top / "unified", "name=systemd": top / "systemd"}
    lines = [line.split(":", 2) for line in Path("/proc/self/cgroup").read_text().splitlines()]
    groups = [mounts[kind] / path[1:] for _, kind, path in lines if kind in mounts]
    return [group for group in groups if group.exists()]


class System:
    """Runs on a layer over `base`, with the packages in root's home."""

    def __init__(self, base: Path, folder: Path, name: str, network: str, systemd: bool) -> None:
        self.folder, self.root = folder, folder / "root"
        for part in ("root", "upper", "work"):
            (folder / part).mkdir()
        layers = f"lowerdir={base},upperdir={folder}/upper,workdir={folder}/work"
        subprocess.run(["mount", "-t", "overlay", "-o", layers, name, self.root], check=True)
        shutil.copytree(PACKAGES, self.root / "root", dirs_exist_ok=True)
        (self.root / "etc/hostname").write_text(name)
        self.command = [*NSPAWN, "--console=passive", f"--directory={self.root}"]
        self.command += [f"--machine=rejoin-{os.getpid()}-{name}", f"--hostname={name}"]
        self.command += [f"--network-namespace-path={network}"]
        self.command += ["--boot"] if systemd else ["--as-pid2", "sleep", "infinity"]
        self.systemd = systemd
        # Two systemds in one control group would stop each other's services.
        self.groups = [group / f"rejoin-{os.getpid()}-{folder.name}" for group in own_groups()]

    def start(self) -> None:
        for group in self.groups:
            group.mkdir(exist_ok=True)
        join = "".join(f"echo $$ > {group}/cgroup.procs; " for group in self.groups)
        command = ["sh", "-ec", join + 'exec "$@"', "sh", *self.command]
        self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL)
        self.init = wait_until(self._find_init, "the container")
        if self.systemd:
            self.until("[[ $(systemctl is-system-running) =~ running|degraded ]]")

    def _find_init(self) -> str:
        assert self.process.poll() is None, "systemd-nspawn does not work here"
        command = [
            "pgrep",
            "--parent",
            str(self.process.pid),
            "--exact",
            r"systemd|\(sd-stubinit\)",
        ]
        return subprocess.run(command, capture_output=True, text=True).stdout.strip()

    def run(self, script: str, given: bytes = b"") -> bytes:
        enter = ["nsenter", "--target", self.init, "--all", "bash", "-eo", "pipefail", "-c"]
        done = subprocess.run(
            [*enter, f"cd; {script}"],
            input=given,
            stdout=subprocess.PIPE,
            env=ENVIRONMENT,
            timeout=PATIENCE,
        )
        assert done.returncode == 0, f"{script}\n{done.stdout.decode(errors='replace')}"
        return done.stdout

    def says(self, script: str) -> str:
        return self.run(f"exec 2>&1; {script}").decode().strip()

    def until(self, condition: str) -> None:
        self.says(f"until {condition}; do ((SECONDS < 120)); sleep 0.1; done")

    def kill(self) -> None:
        """All of its processes at once."""
        if self.process.poll() is None:
            os.kill(int(self.init), signal.SIGKILL)
            self.process.wait(PATIENCE)

    def end(self) -> None:
        if self.folder.exists():
            self.kill()
            subprocess.run(["find", *self.groups, "-type", "d", "-delete"])
            subprocess.run(["umount", self.root], check=True)
            shutil.rmtree(self.folder)
