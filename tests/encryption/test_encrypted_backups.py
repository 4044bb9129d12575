"""Backups of encrypted nodes, as files and in S3."""

from backed_up import URL, now
from encrypted import SPACE, files_with, make_key, rejoin


def test_a_backup_file_needs_its_key_and_detects_damage(stopped, tmp_path):
    node, backup, copy = stopped.start(), tmp_path / "backup", tmp_path / "copy"
    key = ["--encryption-key-file", node.key_file]
    assert "no key was given" in rejoin("backup", "-s", node.socket, backup, exit_code=1)
    assert "encrypted to" in rejoin("backup", "-s", node.socket, backup, *key)
    assert "intact" in rejoin("restore", "--check", backup, *key)
    assert "no key was given" in rejoin("restore", "-d", copy, backup, exit_code=1)
    wrong = ["--encryption-key-file", make_key(tmp_path / "other.key")]
    assert "key is wrong" in rejoin("restore", "-d", copy, backup, *wrong, exit_code=1)
    assert not copy.exists()
    assert SPACE in rejoin("restore", "-d", copy, backup, *key)
    assert files_with(copy) == set()

    data = backup.read_bytes()
    for at in (20, 100, 200, len(data) // 2, len(data) - 20):  # 100 is in the stream's id
        backup.write_bytes(data[:at] + bytes([data[at] ^ 1]) + data[at + 1 :])
        assert "is damaged" in rejoin("restore", "--check", backup, *key, exit_code=1)


def test_a_plain_backup_file_is_not_restored_for_a_node_with_a_key(make_node, tmp_path):
    plain, node = make_node("plain", has_key=False).start(), make_node()
    plain.run("backup", tmp_path / "backup")
    assert "is not encrypted" in node.run("restore", tmp_path / "backup", exit_code=1)
    assert not node.directory.exists()


def test_backups_in_s3_are_incremental_and_restore_to_a_point_in_time(stopped):
    node = stopped.start()
    assert node.upload()[0] == "full"
    node.note("later", "first")
    between = now()
    node.note("later", "second")
    assert node.upload()[0] == "incremental"
    node.restore("--at", between, URL)
    node.check()
    assert node.exported("/notes/later/text") == "first"
    assert files_with(node.directory) == set()


def test_a_backup_in_s3_seeds_nodes_with_another_key_or_none(stopped, make_node):
    stopped.start().upload()
    for name, has_key in (("b", True), ("c", False)):
        node = make_node(name, has_key=has_key, seed_url=URL).start()
        node.check()
        node.stop()
        assert bool(files_with(node.directory)) != has_key


def test_an_encrypted_node_does_not_upload_plaintext(stopped):
    stopped.start().change(encryption_secret="")
    assert "encryption_secret" in stopped.run("node", "--check", exit_code=1)
    stopped.use_key(None)
    key = ["--encryption-key-file", stopped.key_file]
    assert "store is encrypted" in stopped.run("backup", "--upload", *key, exit_code=1)
