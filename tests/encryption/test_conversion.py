"""Encrypting and decrypting the directory of a stopped node."""

import re
import shutil
import signal
import subprocess
from itertools import count

import pytest
from encrypted import files_with, rejoin, tree
from real_nodes import PATIENCE


@pytest.fixture
def plain(make_node):
    """A node that was killed, and has been given a key since."""
    node = make_node(has_key=False).start()
    node.fill()
    node.upload()
    node.kill()
    node.use_key(node.key_file)
    return node


def traced(node, action, *options):
    trace = node.directory.with_name("trace")
    command = ["strace", "-f", "-y", "-o", trace, *options, *node.command("encryption", action)]
    done = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE)
    return done, trace.read_text()


def test_a_store_is_encrypted_and_decrypted(plain):
    assert "rejoin encryption enable" in plain.refusal()
    for _ in range(2):
        plain.run("encryption", "enable")
    assert files_with(plain.directory) == set()
    plain.start().check()
    assert "open in another process" in plain.run("encryption", "disable", exit_code=1)
    plain.note("later", "while encrypted")
    plain.kill()

    plain.run("encryption", "disable")
    plain.use_key(None)
    rejoin("audit", "verify", plain.directory)
    plain.start().check()
    assert plain.exported("/notes/later/text") == "while encrypted"
    assert "may be missing" not in plain.log()


@pytest.mark.parametrize("action", ["enable", "disable"])
@pytest.mark.parametrize("call", ["rename", "unlink,unlinkat,rmdir", "fsync"])
def test_a_conversion_survives_a_crash_at_each_step(plain, tmp_path, action, call):
    if action == "disable":
        plain.run("encryption", "enable")
    key = ["--encryption-key-file", plain.key_file]
    shutil.copytree(plain.directory, tmp_path / "image", ignore=shutil.ignore_patterns("*.sock"))
    outcomes = set()
    for step in count(1):
        shutil.rmtree(plain.directory)
        shutil.copytree(tmp_path / "image", plain.directory)
        done, _ = traced(plain, action, "-e", f"inject={call}:signal=KILL:when={step}")
        if done.returncode != -signal.SIGKILL:
            assert done.returncode == 0, done.stderr
            break
        is_committed = any(plain.directory.glob("rejoin.??crypted"))
        outcomes.add(is_committed)
        if is_committed:
            assert f"rejoin encryption {action}` again" in plain.refusal()
        else:
            rejoin("audit", "verify", plain.directory, *key)
        plain.run("encryption", action)
        assert bool(files_with(plain.directory)) == (action == "disable")
        plain.use_key(plain.key_file if action == "enable" else None)
        plain.start().check()
        plain.kill()
        plain.use_key(plain.key_file)
    assert outcomes == {False, True}


def test_all_converted_files_are_synced_before_the_commit(plain):
    _, trace = traced(plain, "enable", "-e", "trace=write,pwrite64,fsync,fdatasync,rename,mkdir")
    staging = f"{plain.directory}/rejoin.converting"
    before, after = trace.split(f'rename("{staging}", ')
    unsynced, written = set(), set()
    for call, path in re.findall(rf'(\w+)\((?:\d+<|")({re.escape(staging)}[^>"]*)', before):
        if call.endswith("sync"):
            unsynced.discard(path)
        elif "write" in call:
            written.add(path)
            unsynced |= {path, path.rpartition("/")[0]}
        elif path != staging:
            unsynced.add(path.rpartition("/")[0])
    assert len(written) >= 5
    assert unsynced == set()
    assert re.match(rf".*\n\d+ +fsync\(\d+<{re.escape(str(plain.directory))}>", after)


@pytest.mark.parametrize(
    "pattern", ["attachments", "attachments/*", "attachments/*/*", "history.db", "rejoin.search"]
)
def test_a_link_is_refused_before_anything_changes(plain, tmp_path, pattern):
    link = next(plain.directory.glob(pattern))
    target = tmp_path / "other-disk"
    link.symlink_to(shutil.move(link, target))
    before = tree(plain.directory)
    said = plain.run("encryption", "enable", exit_code=1)
    assert f"{link}: cannot convert a symbolic link" in said
    assert tree(plain.directory) == before
    link.unlink()
    target.rename(link)
    (plain.directory / "node.toml").symlink_to(plain.config_file)
    plain.run("encryption", "enable")


def test_a_mount_is_refused_before_anything_changes(stopped):
    unshare = ["unshare", "--user", "--map-root-user", "--mount"]
    if subprocess.run([*unshare, "true"], capture_output=True).returncode != 0:
        pytest.skip("mount namespaces are not available")
    before = tree(stopped.directory)
    mounted = ["sh", "-c", 'mount --bind "$0" "$0" && "$@"', stopped.directory / "attachments"]
    command = [*unshare, *mounted, *stopped.command("encryption", "disable")]
    done = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE)
    assert "attachments: cannot convert a mount point" in done.stderr
    assert tree(stopped.directory) == before


def test_a_full_disk_leaves_the_former_store(plain):
    staged = plain.directory / "rejoin.converting/history.db"
    done, _ = traced(plain, "enable", "-P", staged, "-e", "inject=pwrite64:error=ENOSPC")
    assert done.returncode == 1
    assert "no disk space" in done.stderr
    assert not any("converting" in name or "datakey" in name for name in tree(plain.directory))
    plain.use_key(None)
    plain.start().check()


def test_a_node_deletes_the_plaintext_of_an_interrupted_decryption(stopped):
    staging = stopped.directory / "rejoin.converting"
    traced(stopped, "disable", "-P", staging, "-e", "inject=rename:signal=KILL")
    assert files_with(staging)
    stopped.start().check()
    assert not staging.exists()


def test_a_node_that_waits_for_its_key_during_a_decryption_quarantines_nothing(stopped):
    key = f"--encryption-key-file {stopped.key_file}"
    decrypt = " ".join(stopped.command("encryption", "disable"))
    stopped.settings = "set_aside_damaged_store = true\n"
    stopped.use_key(command=f"{decrypt} {key} >&2 && cat {stopped.key_file}")
    with pytest.raises(AssertionError, match="was decrypted"):
        stopped.start()
    stopped.use_key(None)
    stopped.start().check()
