"""Where keys come from, what a missing or wrong one does, and how one is changed."""

import pytest
from encrypted import make_key, rejoin, tree


def test_a_missing_or_wrong_key_changes_nothing_and_is_not_damage(make_node, tmp_path):
    node = make_node(settings="set_aside_damaged_store = true\n").start()
    node.fill()
    node.kill()
    node.use_key(None)
    assert "no key was given" in node.refusal()
    node.use_key(make_key(tmp_path / "other.key"))
    assert "the encryption key is wrong" in node.refusal()
    assert "the encryption key is wrong" in node.run("encryption", "disable", exit_code=1)
    node.use_key(tmp_path / "absent.key")
    assert "No such file" in node.refusal()
    node.use_key(command="exit 3")
    assert "exited with status 3" in node.refusal()

    node.use_key(node.key_file)
    data_key = node.directory / "rejoin.datakey"
    wrapped = data_key.read_bytes()
    data_key.write_bytes(wrapped[:-1])
    assert "the data key is damaged" in node.refusal()
    data_key.unlink()
    assert "data key is missing" in node.refusal()
    data_key.write_bytes(wrapped)
    node.start().check()


def test_a_key_file_works_as_editors_save_it(stopped):
    key = stopped.key_file.read_text().strip()
    for saved in (
        key.encode(),
        f" {key.upper()}\r\n\r\n".encode(),
        f"{key}\r\n".encode("utf-8-sig"),
        f"{key}\r\n".encode("utf-16"),
    ):
        stopped.key_file.write_bytes(saved)
        rejoin("inspect", stopped.directory, "--encryption-key-file", stopped.key_file)


@pytest.mark.parametrize(
    ("text", "cause"),
    [
        (b"\n", "is empty"),
        (b"ab" * 16, "has 32 digits"),
        (b"correct horse battery staple", "not a hexadecimal digit"),
        (bytes(range(128, 160)), "is not text"),
    ],
)
def test_an_invalid_key_is_explained_and_creates_nothing(make_node, text, cause):
    node = make_node()
    node.key_file.write_bytes(text)
    error = node.refusal()
    assert cause in error
    assert "horse" not in error
    assert not node.directory.exists()


def test_a_command_supplies_the_key(stopped):
    stopped.use_key(command=f"cat {stopped.key_file} | tr a-f A-F")
    stopped.start().check()
    stopped.stop()
    stopped.use_key(command="yes a")
    assert "not a hexadecimal digit" in stopped.refusal()
    stopped.use_key(stopped.key_file, command="true")
    assert "set only one of them" in stopped.refusal()


def test_changing_the_key_rewrites_no_data(stopped, tmp_path):
    new_key = make_key(tmp_path / "new.key")
    before = tree(stopped.directory)
    for _ in range(2):  # it is idempotent
        stopped.run("encryption", "change-key", "--new-key-file", new_key)
    after = tree(stopped.directory)
    assert {name for name in before | after if before[name] != after[name]} == {"rejoin.datakey"}
    assert "the encryption key is wrong" in stopped.refusal()

    stopped.use_key(new_key)
    stopped.start()
    stopped.run("encryption", "change-key", "--new-key-command", f"cat {stopped.key_file}")
    stopped.note("later", "written after the change")
    stopped.kill()
    stopped.use_key(stopped.key_file)
    stopped.start().check()
    assert stopped.exported("/notes/later/text") == "written after the change"
