"""No file of an encrypted node shows its data."""

import re

import pytest
from attached import arrives, content
from encrypted import MARKER, SPACE, files_with, rejoin
from real_nodes import PROGRAM, put, wait_until


@pytest.fixture
def traced_program(tmp_path):
    """A `rejoin` that records all that it writes, including to files that it deletes later."""
    (tmp_path / "traces").mkdir()
    script = tmp_path / "traced"
    options = "-D -ff --seccomp-bpf -y -s 20000000 -e trace=write,pwrite64,writev,pwritev"
    script.write_text(f'#!/bin/sh\nexec strace {options} -o {tmp_path}/traces/t {PROGRAM} "$@"\n')
    script.chmod(0o700)
    return str(script)


def marked_writes(folder):
    """The files to which the marker was written, except for the nodes' logs."""
    paths = set()
    for trace in (folder / "traces").iterdir():
        for line in trace.read_text(errors="replace").splitlines():
            if MARKER in line and (file := re.match(r"\w+\(\d+<(/[^>]*)>", line)):
                paths.add(file[1])
    return {path for path in paths if not path.endswith(".log")}


@pytest.mark.parametrize("has_key", [True, False])
def test_the_marker_reaches_files_only_without_a_key(make_node, tmp_path, traced_program, has_key):
    a, b = (make_node(name, has_key=has_key, program=traced_program) for name in "ab")
    a.start()
    reference = a.fill()
    a.ask("open", space=f"other-{MARKER}")
    for number in range(24):  # enough for snapshots, and for a staged transfer
        a.note(f"large-{number}", content(number, 400_000).hex())
    a.write(put("/erased", MARKER), space=SPACE)
    a.ask("erase", space=SPACE, path="/erased")
    wait_until(lambda: not a.ask("erasures", space=SPACE)["erasures"][0]["open"], "the erasure")
    b.start().dial(a)
    wait_until(lambda: a.hashes()[SPACE] == b.hashes()[SPACE], "the transfer")
    arrives(b, reference, SPACE)
    a.write(put("/last", MARKER), space=SPACE)
    (tmp_path / "backups").mkdir()
    a.run("backup", tmp_path / "backups/file")
    a.upload()
    a.kill()
    b.stop()
    # The index of that backup is compressed, which would hide the marker.
    zstandard_magic = bytes.fromhex("28b52ffd")
    assert (zstandard_magic in (a.directory / "backup.index").read_bytes()[:2000]) != has_key

    secrets = reference.split(":")[1::2]  # the attachment's hash and key
    found = {
        f"{folder}/{name}"
        for folder in ("a", "b", "backups")
        for name in files_with(tmp_path / folder, *secrets)
    }
    a.restore(tmp_path / "backups/file")
    a.check()
    a.restore()
    a.check()
    a.stop()
    written = marked_writes(tmp_path)
    if has_key:
        assert (found, written) == (set(), set())
        return
    kinds = ["a/rejoin.db", "a/rejoin.commits", "a/history.db", "a/rejoin.search", "a/lists"]
    kinds += ["a/attachments", "b/rejoin.db", "b/attachments", "backups/file"]
    assert [kind for kind in kinds if not any(name.startswith(kind) for name in found)] == []
    kinds = ["rejoin.db.new", "history.db.copy", "history.db-wal", ".part", "/upload-"]
    kinds += ["rejoin.restoring"]
    assert [kind for kind in kinds if not any(kind in path for path in written)] == []


def test_a_node_with_memory_max_pages_encrypted_cells(make_node):
    node = make_node(settings='memory_max = "64MB"\ncache_bytes = "1MB"\n').start()
    texts = [content(number, 20_000).hex() for number in range(600)]
    for number, text in enumerate(texts):
        node.write(put(f"/cells/{number}", MARKER + text), space=SPACE)
    for _ in range(2):
        for number in range(0, len(texts), 7):
            assert node.exported(f"/cells/{number}") == MARKER + texts[number]
        node.kill()
        assert files_with(node.directory) == set()
        node.start()


def test_offline_commands_read_the_store_with_its_key(stopped, monkeypatch):
    key = ["--encryption-key-file", stopped.key_file]
    for command in (["inspect"], ["audit", "verify"], ["audit", "heads"]):
        assert "no key was given" in rejoin(*command, stopped.directory, exit_code=1)
        assert SPACE in rejoin(*command, stopped.directory, *key)
    monkeypatch.setenv("REJOIN_ENCRYPTION_KEY_COMMAND", f"cat {stopped.key_file}")
    assert f"card {MARKER} 7" in rejoin("inspect", stopped.directory, "--export", SPACE)


def test_a_flipped_bit_is_damage_and_the_quarantined_store_stays_encrypted(stopped):
    database = stopped.directory / "rejoin.db"
    data = bytearray(database.read_bytes())
    data[-2000] ^= 1
    database.write_bytes(data)
    assert "the store is damaged" in stopped.refusal()
    stopped.settings = "set_aside_damaged_store = true\n"
    stopped.use_key(stopped.key_file)
    stopped.start().stop()
    assert files_with(stopped.directory) == set()
    (quarantine,) = stopped.directory.glob("rejoin.db.corrupt-*")
    data[-2000] ^= 1
    (quarantine / "rejoin.db").write_bytes(data)
    assert SPACE in rejoin("inspect", quarantine, "--encryption-key-file", stopped.key_file)
    assert "quarantined data" in stopped.run("encryption", "disable", exit_code=1)


def test_a_damaged_attachment_is_fetched_again(make_node):
    a, b = make_node("a").start(), make_node("b").start()
    reference = a.fill()
    b.dial(a)
    wait_until(lambda: a.hashes() == b.hashes(), "the sync")
    arrives(b, reference, SPACE)
    (file,) = a.directory.glob("attachments/*/*.a")
    data = bytearray(file.read_bytes())
    data[100_000] ^= 1
    file.write_bytes(data)
    assert a.upload()[0] == "full"
    wait_until(lambda: a.answer("download", space=SPACE, reference=reference)["ok"], "the repair")
    a.check()
    assert file.read_bytes() != data
