"""What a backup file contains, and who can read it."""

import shutil
import stat
import subprocess

import attached


def test_a_backup_file_is_private_however_it_was_created(node, tmp_path):
    redirected, named, leftover = (tmp_path / name for name in ["out", "named", "named.new"])
    for file in [redirected, leftover]:
        file.touch()
        file.chmod(0o666)
    with redirected.open("wb") as output:
        subprocess.run(node.command("backup", "-"), stdout=output, check=True)
    node.run("backup", named)
    for file in [redirected, named]:
        assert stat.S_IMODE(file.stat().st_mode) == 0o600
        assert "intact" in node.run("restore", "--check", file)


def test_a_backup_has_the_attachments_of_a_linked_folder(node, tmp_path):
    reference = attached.upload(node, attached.content(1), "/file")
    node.stop()
    (folder,) = (node.directory / "attachments").iterdir()
    folder.symlink_to(shutil.move(folder, tmp_path / "other-disk"))
    node.start().run("backup", tmp_path / "file")
    node.restore(tmp_path / "file")
    assert attached.download(node, reference) == attached.content(1)
