"""Each row of the table of software in docs/how-to/redis.md, checked by running that software.

The software needs other packages than this pytest has, so each file in checks/ runs as a process
of its own, against two new nodes. Database 0 has the default settings, and database 1 local rules.
"""

import fcntl
import hashlib
import json
import os
import re
import shutil
import signal
import subprocess
import sys
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import NamedTuple

import pytest
import redis
from real_nodes import ROOT, wait_until
from redis_servers import RedisNode

HERE = Path(__file__).parent
CHECKS = HERE / "checks"
INSTALLED = ROOT / "build/redis-software"
TIMEOUT = 400  # seconds for one file; below pytest's own limit, so that its output is shown
TOKEN = "a-token-for-the-software-tests"
ACCESS = f"""
[[access]]
name = "app"
token_hash = "sha256:{hashlib.sha256(TOKEN.encode()).hexdigest()}"
spaces = ["redis", "local"]
may = "write"
"""
CONFIG = f'exclusive.local = ["local"]\n{ACCESS}'
DATABASES = 'databases = ["redis", "local"]'


class Row(NamedTuple):
    software: str
    package: str
    check: str


ROWS = [
    Row("Django's cache", "django", "check_django.py"),
    Row("Django's sessions", "django", "check_django.py"),
    Row("OpenAI Agents SDK", "openai-agents", "check_openai_agents.py"),
    Row("LiteLLM's spend counter", "litellm", "check_litellm.py"),
    Row("Socket.IO's Redis adapter", "@socket.io/redis-adapter", "check_socket_io.js"),
    Row("`channels_redis`", "channels-redis", "check_channels.py"),
    Row("rate-limiter-flexible", "rate-limiter-flexible", "check_flexible.js"),
    Row("`limits`", "limits", "check_limits.py"),
    Row("redis-py's `Lock`", "redis", "check_lock.py"),
    Row("Celery", "celery", "check_celery.py"),
    Row("RQ", "rq", "check_rq.py"),
    Row("Huey", "huey", "check_huey.py"),
    Row("BullMQ", "bullmq", "check_bullmq.js"),
]


def pins(requirements):
    return dict(re.findall(r"^(\S+)==(\S+)$", requirements.read_text(), re.MULTILINE))


OWN_PINS = pins(HERE / "requirements.txt")


@contextmanager
def exclusively(name):
    """Lets one xdist worker install, while the others that need the same wait."""
    INSTALLED.mkdir(parents=True, exist_ok=True)
    with (INSTALLED / f"{name}.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield


def python_with(package):
    if package not in OWN_PINS:
        return sys.executable
    with exclusively("venv"):
        command = [ROOT / "scripts/venv", INSTALLED / "venv", HERE / "requirements.txt"]
        subprocess.run(command, check=True)
    return INSTALLED / "venv/bin/python"


def node_modules():
    stamp = INSTALLED / "node_modules/installed.json"
    wanted = (HERE / "package-lock.json").read_text()
    with exclusively("npm"):
        if not shutil.which("npm"):
            packages = "npm installs the JavaScript software for the tests of the Redis listener\n"
            install = [ROOT / "packaging/install-packages", "/dev/stdin"]
            subprocess.run(install, input=packages, text=True, check=True)
        if not stamp.exists() or stamp.read_text() != wanted:
            for name in "package.json", "package-lock.json":
                shutil.copy(HERE / name, INSTALLED)
            options = "--no-audit", "--no-fund", "--ignore-scripts"
            subprocess.run(["npm", "ci", *options], cwd=INSTALLED, check=True)
            stamp.write_text(wanted)
    return stamp.parent


def command_for(row, folder):
    if row.check.endswith(".py"):
        return [python_with(row.package), "-m", "pytest", CHECKS / row.check]
    # Node.js looks for packages only above the importing file.
    (folder / "node_modules").symlink_to(node_modules())
    for file in HERE / "package.json", CHECKS / "cluster.js", CHECKS / row.check:
        shutil.copy(file, folder)
    return ["node", row.check]


def is_connected(url):
    """Until it knows what its peer supports, a node refuses sorted sets."""
    with redis.from_url(url) as client:
        try:
            client.zadd("probe", {"member": 0})
            client.zpopmin("probe")
        except redis.ResponseError:
            return False
        return True


@pytest.fixture
def environment(tmp_path):
    """Describes two connected nodes. Nothing is inherited that could name another server."""
    with (
        RedisNode(tmp_path, "a", CONFIG, DATABASES) as a,
        RedisNode(tmp_path, "b", CONFIG, DATABASES) as b,
    ):
        a.dial(b)
        urls = [f"redis://:{TOKEN}@127.0.0.1:{node.port}/{db}" for db in "01" for node in (a, b)]
        wait_until(lambda: all(map(is_connected, urls)), "the nodes' connection")
        yield {
            "URL_A": urls[0],
            "URL_B": urls[1],
            "LOCAL_URL_A": urls[2],
            "LOCAL_URL_B": urls[3],
            "ADMIN_SOCKET_A": str(a.socket),
            "PATH": os.environ["PATH"],
            "HOME": str(tmp_path),
            "PYTHONPATH": f"{CHECKS}:{ROOT / 'tests'}",
            "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1",
            "LITELLM_LOCAL_MODEL_COST_MAP": "True",  # otherwise downloaded on import
            "LITELLM_MODE": "PRODUCTION",  # otherwise it reads .env files
        }


@pytest.mark.parametrize("row", {row.check: row for row in ROWS}.values(), ids=lambda r: r.check)
def test_the_software_works_as_the_table_states(row, environment, tmp_path):
    command = command_for(row, tmp_path)
    process = subprocess.Popen(command, cwd=tmp_path, env=environment, start_new_session=True)
    try:
        assert process.wait(TIMEOUT) == 0
    finally:
        with suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)  # includes any workers that are left
        process.wait()


def test_the_table_lists_the_checked_software_with_its_pinned_versions():
    locked = json.loads((HERE / "package-lock.json").read_text())["packages"]
    versions = pins(ROOT / "python/requirements.txt") | OWN_PINS
    versions |= {
        name: locked[f"node_modules/{name}"]["version"] for name in locked[""]["dependencies"]
    }
    page = (ROOT / "docs/how-to/redis.md").read_text()
    section = page.split("\n## Tested software\n")[1].split("\n## ")[0]
    _header, _rule, *table = re.findall(r"^\| (.*?) \| (.*?) \| (.*?) \|", section, re.MULTILINE)
    assert table == [(row.software, versions[row.package], "Every node") for row in ROWS]
    assert {row.check for row in ROWS} == {file.name for file in CHECKS.glob("check_*")}
    for row in ROWS:
        assert re.search(r'test(_|\(")every[ _]node', (CHECKS / row.check).read_text()), row
