"""Real nodes that back up to S3."""

import json
import random
import re
import shutil
import subprocess
import time
from base64 import b64encode
from datetime import datetime, timezone

from fake_s3 import ACCESS_KEY, BUCKET, SECRET_KEY
from real_nodes import PATIENCE, PROGRAM, Node, wait_until

URL = f"s3://{BUCKET}/prod"
SPACE = '[[spaces]]\nname = "s"\n'
WITH_HISTORY = SPACE + 'history = "full"\n'


def now():
    """Returns a time that is after every earlier write, and before every later one."""
    millis = time.time_ns() // 1_000_000 + 1
    wait_until(lambda: time.time_ns() // 1_000_000 > millis + 1)
    seconds = datetime.fromtimestamp(millis // 1000, timezone.utc)
    return f"{seconds:%Y-%m-%dT%H:%M:%S}.{millis % 1000:03}Z"


class BackedUp(Node):
    """`backup` overrides keys of [backup]. Backups are not scheduled unless it says so."""

    def __init__(self, folder, endpoint, name="a", config=SPACE, program=PROGRAM, **backup):
        super().__init__(folder, name, program=program)
        self.config = config
        self.backup = {
            "url": URL,
            "endpoint": endpoint,
            "access_key_id": ACCESS_KEY,
            "secret_access_key": SECRET_KEY,
            "scheduled": False,
        }
        self.change(**backup)

    def change(self, **backup):
        self.backup.update(backup)
        keys = "".join(f"{key} = {json.dumps(value)}\n" for key, value in self.backup.items())
        self.configure(f"{self.config}[backup]\n{keys}")

    def command(self, *arguments):
        return [self.program, *map(str, arguments), "--config", str(self.config_file)]

    def run(self, *arguments, exit_code=0, **options):
        """Returns the output of a command, or its error."""
        done = subprocess.run(
            self.command(*arguments), capture_output=True, text=True, timeout=PATIENCE, **options
        )
        assert done.returncode == exit_code, done.stdout + done.stderr
        return done.stderr if exit_code else done.stdout

    def upload(self, *arguments):
        """Returns the kind and the URL of the backup."""
        said = self.run("backup", "--upload", *arguments)
        return re.search(r"(full|incremental) backup of .* to (.+)", said).groups()

    def listed(self):
        return re.findall(r"s3://.+", self.run("backup", "--list"))

    def write(self, *ops, space="s"):
        self.ask("apply", space=space, ops=ops, wait={"durable": True})

    def get(self, path):
        return self.ask("export", space="s", path=path)["json"]

    def erase(self, path):
        self.ask("erase", space="s", path=path)
        wait_until(lambda: not self.ask("erasures", space="s")["erasures"][0]["open"], "erasure")

    def wait_for_backups(self, count=2):
        """Two ensure that one began after this call."""
        before = self.metric("rejoin_backups_total")
        wait_until(lambda: self.metric("rejoin_backups_total") >= before + count, "backups")

    def destroy(self):
        self.kill()
        shutil.rmtree(self.directory)

    def restore(self, *arguments):
        """Replaces this node by its backup, and returns what the command printed."""
        self.destroy()
        said = self.run("restore", *(arguments or [self.backup["url"]]))
        self.start()
        return said


def session_id(number):
    return f"session-{number * 2654435761 % 2**32:08x}"


def session_ops(generator, session, turns, turn_bytes):
    """Appends turns whose text hardly compresses, and updates the session's counters."""
    name = session_id(session)
    ops = [{"op": "usage", "session": name, "tokens_in": 10, "tokens_out": 20, "calls": 1}]
    for _ in range(turns):
        text = b64encode(generator.randbytes(turn_bytes * 3 // 4)).decode()
        turn = {"id": f"t{generator.getrandbits(40)}", "role": "user", "content": text}
        ops.append({"op": "turn", "session": name, "turn": turn})
    return ops


def write_sessions(node, sessions, turns, turn_bytes, seed, per_event=50):
    generator = random.Random(seed)
    sessions = list(sessions)
    for start in range(0, len(sessions), per_event):
        batch = sessions[start : start + per_event]
        ops = [op for one in batch for op in session_ops(generator, one, turns, turn_bytes)]
        node.write(*ops)


def store_bytes(node):
    """Without the commit logs, which would make the store look larger."""
    return sum(file.stat().st_size for file in node.directory.glob("*.db"))
