"""Real nodes that encrypt their files, and a workload that plants a marker in all of them."""

import secrets
import subprocess

from attached import content, download, upload
from backed_up import BackedUp
from real_nodes import PATIENCE, PROGRAM, put, wait_until

MARKER = "zq4111x1111x1111x1111"
SPACE = f"space-{MARKER}"
INDEX = {"path": "/notes/*", "text": ["/text"]}
ATTACHED = content(1)[:70_000] + MARKER.encode() + content(2)
CONFIG = f'[[spaces]]\nname = "{SPACE}"\nhistory = "full"\n'


def make_key(path):
    path.write_text(secrets.token_hex(32) + "\n")
    return path


def rejoin(*arguments, exit_code=0):
    """Returns the output of a command, or its error."""
    command = [PROGRAM, *map(str, arguments)]
    done = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE)
    assert done.returncode == exit_code, done.stdout + done.stderr
    return done.stderr if exit_code else done.stdout


def tree(directory):
    return {
        str(file.relative_to(directory)): file.read_bytes()
        for file in directory.rglob("*")
        if file.is_file()
    }


def files_with(directory, *needles):
    """The files that have the marker, or one of `needles`, in their name or their contents."""
    wanted = [needle.encode() for needle in (MARKER, *needles)]
    return {
        name
        for name, data in tree(directory).items()
        if any(needle in name.encode() + data for needle in wanted)
    }


class Encrypted(BackedUp):
    """Its key is in `key_file`. Its backups in S3 have a secret of their own."""

    def __init__(self, folder, endpoint, name="a", settings="", has_key=True, **backup):
        super().__init__(folder, endpoint, name, encryption_secret="ab" * 32, **backup)
        self.settings = settings
        self.key_file = make_key(folder / f"{name}.key")
        self.use_key(self.key_file if has_key else None)

    def use_key(self, file=None, command=None):
        keys = f'key_file = "{file}"\n' if file else ""
        keys += f"key_command = '{command}'\n" if command else ""
        self.config = f"{self.settings}{CONFIG}[encryption]\n{keys}"
        self.change()

    def refusal(self):
        """Why the node does not start. No file may change."""
        before = tree(self.directory)
        error = self.run("node", exit_code=1)
        assert tree(self.directory) == before
        return error

    def note(self, name, text):
        self.write(put(f"/notes/{name}", {"text": text}), space=SPACE)

    def fill(self):
        """Uses the store, the history, a search index and an attachment."""
        self.ask("create_index", space=SPACE, index="i", definition=INDEX)
        for number in range(20):
            self.note(f"{MARKER}-{number}", f"card {MARKER} {number}")
        reference = upload(self, ATTACHED, "/scan", space=SPACE)
        self.check()
        return reference

    def exported(self, path):
        return self.ask("export", space=SPACE, path=path)["json"]

    def check(self):
        """Everything of fill() can be read."""
        assert self.exported(f"/notes/{MARKER}-7") == {"text": f"card {MARKER} 7"}
        assert download(self, self.exported("/scan"), space=SPACE) == ATTACHED
        query = {"space": SPACE, "index": "i", "text": MARKER, "limit": 50, "timeout_ms": 60_000}
        wait_until(lambda: len(self.ask("search", **query)["hits"]) == 20, "the index")
        assert self.ask("history", space=SPACE, path=f"/notes/{MARKER}-7")["events"]
