"""Credentials in files that change while a node runs."""

import shutil

import attached
import pytest
from fake_s3 import ACCESS_KEY, SECRET_KEY
from real_nodes import wait_until

NAMES = ["access_key_id", "secret_access_key", "session_token"]


class SecretVolume:
    """Updates its files as the kubelet does: by replacing the link to their folder."""

    def __init__(self, folder):
        self.folder = folder
        folder.mkdir()
        for name in NAMES:
            (folder / name).symlink_to(f"..data/{name}")

    def publish(self, *values):
        data, version = self.folder / "..data", self.folder / f"..{values[0]}"
        previous = data.resolve()
        version.mkdir()
        for name, value in zip(NAMES, values, strict=True):
            (version / name).write_text(value)
        (self.folder / "..data_tmp").symlink_to(version.name)
        (self.folder / "..data_tmp").replace(data)
        shutil.rmtree(previous, ignore_errors=True)


@pytest.fixture
def volume(tmp_path, monkeypatch):
    volume = SecretVolume(tmp_path / "secret")
    volume.publish(ACCESS_KEY, SECRET_KEY, "hidden-1")
    for name in NAMES:
        monkeypatch.setenv(f"REJOIN_BACKUP_{name.upper()}_FILE", str(volume.folder / name))
    return volume


@pytest.fixture
def rotated(volume, make_node, s3):
    """A node that makes backups with its second credentials. The first ones are revoked."""
    node = make_node(scheduled=True, every_ms=50).start()
    node.wait_for_backups(1)
    s3.secrets["SECOND"] = "hidden-secret-2"
    volume.publish("SECOND", "hidden-secret-2", "hidden-2")
    wait_until(lambda: s3.signer() == "SECOND", "the new key")
    del s3.secrets[ACCESS_KEY]
    node.wait_for_backups()
    return node


def test_a_swapped_volume_is_used_without_a_reload(rotated, s3):
    assert s3.last_headers["x-amz-security-token"] == "hidden-2"
    assert rotated.metric("rejoin_backup_failures_total") == 0


@pytest.mark.parametrize("content", [None, b"", b"hidden-sec", b"hidden\0\0\0", b"hidden\nx: y"])
def test_a_missing_or_half_written_file_keeps_the_last_credentials(rotated, volume, s3, content):
    file = (volume.folder / "secret_access_key").resolve()
    file.unlink() if content is None else file.write_bytes(content)
    wait_until(lambda: "keeping the previous S3 credentials" in rotated.log(), "the warning")
    rotated.wait_for_backups()
    s3.secrets["THIRD"] = "hidden-secret-3"
    file.with_name("access_key_id").write_text("THIRD\n")  # the pair does not match yet
    rotated.wait_for_backups()
    file.write_bytes(b"\xef\xbb\xbfhidden-secret-3\r\n")
    rotated.wait_for_backups()
    assert s3.signer() == "THIRD"
    assert rotated.metric("rejoin_backup_failures_total") == 0
    assert "hidden" not in rotated.log()


def test_a_new_key_that_becomes_valid_late_is_used_when_the_old_one_is_revoked(rotated, volume, s3):
    volume.publish("THIRD", "hidden-secret-3", "hidden-3")
    wait_until(lambda: "rejected the contents" in rotated.log(), "the warning")
    s3.secrets = {"THIRD": "hidden-secret-3"}
    rotated.wait_for_backups()
    assert rotated.metric("rejoin_backup_failures_total") == 0


def test_a_command_follows_a_rotation_during_its_upload(volume, node, s3):
    attached.upload(node, attached.content(1), "/file")

    def rotate(method, _):
        if method == "PUT" and ACCESS_KEY in s3.secrets:
            s3.secrets = {"SECOND": "hidden-secret-2"}
            volume.publish("SECOND", "hidden-secret-2", "hidden-2")

    s3.fault = rotate
    node.upload()
    assert s3.signer() == "SECOND"


def test_a_flag_overrides_a_file_for_good(volume, make_node, s3):
    (volume.folder / "session_token").write_text("from-file")
    node = make_node(seed_url="s3://missing")
    node.run("node", "--set", "backup.session_token=from-flag", exit_code=1)
    assert s3.last_headers["x-amz-security-token"] == "from-flag"


def test_a_secret_from_a_pipe_is_read_once(node, monkeypatch):
    _, url = node.upload()
    monkeypatch.setenv("REJOIN_BACKUP_SECRET_ACCESS_KEY_FILE", "/dev/stdin")
    assert url in node.run("backup", "--list", input=SECRET_KEY)
