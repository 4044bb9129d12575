"""Stands in for the container runtime: runs a pod's command with the environment of its spec.

The process is PID 1 of its own namespaces, and runs as the spec's user on a read-only root. That
root holds the program under test and its shared libraries, instead of the image.
"""

import base64
import contextlib
import os
import shlex
import shutil
import signal
import subprocess
from pathlib import Path

from helm.chart import environment_of
from network import resolver_config
from real_nodes import PROGRAM


def write_secret(folder, source, entries, group):
    """As the kubelet does: symbolic links to files that root and the pod's fsGroup own."""
    (folder / "..data").mkdir(parents=True)
    for item in source.get("items") or [{"key": key, "path": key} for key in entries]:
        file = folder / "..data" / item["path"]
        file.write_bytes(base64.b64decode(entries[item["key"]]))
        os.chown(file, 0, group)
        file.chmod(source["defaultMode"] | 0o440)
        (folder / item["path"]).symlink_to(f"..data/{item['path']}")


class Container:
    def __init__(self, pod, folder, network_name, volumes, read_secret):
        """`volumes` maps the name of each volume to its folder."""
        name, namespace = pod["metadata"]["name"], pod["metadata"]["namespace"]
        (container,) = pod["spec"]["containers"]
        assert container["securityContext"]["readOnlyRootFilesystem"]
        root = folder / "root"
        for path in "etc", "dev", "proc", "usr/bin":
            (root / path).mkdir(parents=True, exist_ok=True)
        (root / "etc/resolv.conf").write_text(resolver_config(namespace))
        (root / "etc/hosts").write_text("127.0.0.1 localhost\n")

        mounts = {"/usr/bin/rejoin": (PROGRAM, True)}
        mounts |= {path: (path, True) for path in ("/lib", "/lib64") if Path(path).exists()}
        mounts |= {f"/dev/{device}": (f"/dev/{device}", False) for device in ("null", "urandom")}
        for mount in container["volumeMounts"]:
            mounts[mount["mountPath"]] = volumes[mount["name"]], mount.get("readOnly")
        steps = [["hostname", name], ["mount", "--bind", "-o", "ro", root, root]]
        steps += [["mount", "-t", "proc", "proc", root / "proc"]]
        for path, (source, read_only) in mounts.items():
            target = root / path[1:]
            if Path(source).is_dir():
                target.mkdir(parents=True, exist_ok=True)
            else:
                target.touch()
            steps += [["mount", "--bind", "-o", "ro" if read_only else "rw", source, target]]

        user = pod["spec"]["securityContext"]
        variables = {"PATH": "/usr/bin", "HOSTNAME": name, "HOME": "/"}
        variables |= environment_of(container, name, read_secret)
        last = ["exec", "env", "-i", *(f"{key}={value}" for key, value in variables.items())]
        last += [shutil.which("setpriv"), "--no-new-privs", shutil.which("chroot")]
        last += [f"--userspec={user['runAsUser']}:{user['runAsGroup']}"]
        last += [f"--groups={user['fsGroup']}", root, *container["command"]]
        script = "\n".join(shlex.join(map(str, step)) for step in [*steps, last])
        command = ["nsenter", f"--net=/run/netns/{network_name}"]
        command += ["unshare", "--uts", "--mount", "--pid", "--fork", "sh", "-ec", script]
        with (folder / "log").open("a") as log:
            self.parent = subprocess.Popen(command, stdout=log, stderr=log)
        children = Path(f"/proc/{self.parent.pid}/task/{self.parent.pid}/children")
        while not (pid := children.read_text().strip()) and self.parent.poll() is None:
            pass
        self._pid = int(pid) if pid else None
        Path(f"/run/pods/{namespace}.{name}").write_text(pid)  # for bin/kubectl

    def signal(self, number):
        if self.parent.poll() is None:
            with contextlib.suppress(ProcessLookupError):
                os.kill(self._pid, number)

    def kill(self):
        self.signal(signal.SIGKILL)
        self.parent.wait()
