"""A file system without room: while a node runs, and while it migrates its store."""

import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from fleet import DURABLE, Fleet
from hubs import error_of
from real_nodes import put, wait_until
from upgrade import contents


@pytest.fixture
def ballast(fleet: Fleet) -> Iterator[Path]:
    """A file's name on the small file system of the node `a`."""
    flash = fleet.folder / "a"
    flash.mkdir()
    command = ["mount", "-t", "tmpfs", "-o", "size=16m,mode=700", "flash", str(flash)]
    if subprocess.run(command).returncode != 0:
        pytest.skip("this user may not mount a file system")
    yield flash / "ballast"
    subprocess.run(["umount", "--lazy", flash], check=True)


def use_up(ballast: Path) -> None:
    with pytest.raises(OSError, match="No space left"):
        ballast.write_bytes(bytes(17 << 20))


@pytest.mark.parametrize("keys", ["", 'sync_every = "1h"'], ids=["at_once", "window"])
def test_a_node_starts_reads_and_goes_on_when_there_is_room(
    fleet: Fleet, ballast: Path, keys: str
) -> None:
    node = fleet.add("a", keys, space='history = "full"')
    node.write(put("/kept", 1), wait=DURABLE)
    node.kill()
    use_up(ballast)
    node.start()
    assert node.get() == {"kept": 1}
    assert not node.try_write(put("/large", "x" * 100_000), wait=DURABLE, timeout_ms=50)["ok"]
    assert "disk_full" in wait_until(node.health)
    ballast.unlink()
    node.sync()
    node.kill()
    node.start()
    assert node.get() == {"kept": 1, "large": "x" * 100_000}


def test_a_migration_without_room_leaves_the_store_as_it_was(fleet, ballast, unpack):
    sample = unpack("0.1.0", "pair")
    node = sample.nodes["b"]
    shutil.copytree(node.directory, ballast.parent, dirs_exist_ok=True)
    shutil.rmtree(node.directory)
    node.directory.symlink_to(ballast.parent)
    use_up(ballast)
    assert "disk_full" in error_of(node.run("node"))
    ballast.unlink()
    contents.check(node.start(), sample.expected["alone"]["b"])
