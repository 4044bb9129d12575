"""Backups belong to a store: a later store of the node neither hides nor deletes them."""

import os
import shutil
import time

import pytest
from backed_up import SPACE, URL, WITH_HISTORY, BackedUp, now
from fake_s3 import error
from real_nodes import put, wait_until

OLD, NEW = "0a" * 32, "0b" * 32


def back_up(node, value, *arguments):
    node.write(put("/k", value))
    return node.upload(*arguments)[1]


def survivors(node, s3):
    """Returns the backups that remain after the node has made others for longer than keep_ms."""
    earlier = node.listed()
    node.upload("--full")
    s3.written_at = dict.fromkeys(s3.written_at, time.time() - 60)
    node.change(keep_ms=1)
    node.upload("--full")
    return [url for url in node.listed() if url in earlier]


def test_a_node_that_lost_its_disk_seeds_itself_and_continues_its_backups(node, s3):
    back_up(node, 1)
    node.destroy()
    assert node.start().get("/k") == 1
    assert survivors(node, s3) == []


def test_own_backups_come_before_a_seed_url_unless_that_names_one_backup(make_node):
    other = make_node("b", url=f"{URL}-before").start()
    first = back_up(other, "seed")
    node = make_node(seed_url=f"{URL}-before").start()
    assert node.get("/k") == "seed"
    back_up(node, "own")
    node.destroy()
    assert node.start().get("/k") == "own"
    node.destroy()
    node.change(seed_url=first)
    assert node.start().get("/k") == "seed"


def test_without_a_seed_url_a_node_ignores_the_backups_of_others(make_node, node):
    back_up(node, 1)
    assert not make_node("b").start().get("/")


@pytest.mark.parametrize("cause", ["denied", "unavailable", "damaged", "secret"])
def test_a_node_without_a_store_does_not_start_if_it_cannot_read_its_backups(node, s3, cause):
    back_up(node, 1)
    node.destroy()
    node.change(retry_for_ms=1, encryption_secret=NEW if cause == "secret" else "")
    faults = {"denied": error(403, "AccessDenied"), "unavailable": error(503, "SlowDown")}
    s3.fault = lambda *_: faults.get(cause)
    if cause == "damaged":
        s3.objects[s3.keys("/000000")[0]] = b"damaged"
    assert "The node has no store" in node.run("node", exit_code=1)
    assert not (node.directory / "rejoin.db").exists()


def test_a_node_with_a_store_starts_without_its_bucket(node, s3):
    back_up(node, 1)
    node.stop()
    s3.fault = lambda *_: error(503, "SlowDown")
    assert node.start().get("/k") == 1


@pytest.mark.parametrize("loss", ["directory", "store", "quarantine"])
def test_a_store_that_began_empty_uploads_only_after_a_take_over(node, s3, tmp_path, loss):
    real = back_up(node, "real")
    node.stop()
    if loss == "directory":
        shutil.rmtree(node.directory)
    elif loss == "store":
        for file in node.directory.glob("rejoin.*"):
            shutil.rmtree(file) if file.is_dir() else file.unlink()
    else:
        (node.directory / "rejoin.db").write_bytes(b"damaged" * 1000)
    node.configure("set_aside_damaged_store = true\n" + SPACE)
    node.start().stop()
    node.change(scheduled=True)
    node.start()
    wait_until(lambda: "another store" in str(node.ask("health")["reasons"]), "the problem")
    assert "--take-over" in node.run("backup", "--upload", "--full", exit_code=1)
    assert real in node.run("restore", "--check", URL)

    back_up(node, "new", "--take-over")
    assert "another store" not in str(node.ask("health")["reasons"])
    assert survivors(node, s3) == [real]


def test_the_last_backup_of_a_store_outlives_those_of_its_copy(node, s3, tmp_path):
    back_up(node, 1)
    (tmp_path / "copy").mkdir()
    with BackedUp(tmp_path / "copy", s3.endpoint) as copy:
        only_here = back_up(node, 2, "--full")
        assert survivors(copy, s3) == [only_here]
    node.restore(only_here)
    assert node.get("/k") == 2


def test_a_store_from_a_file_uploads_and_keeps_the_last_backup_of_the_former_one(
    node, s3, tmp_path
):
    node.run("backup", tmp_path / "file")
    later = back_up(node, 1)
    node.restore(tmp_path / "file")
    assert survivors(node, s3) == [later]


def test_a_point_in_time_replays_no_events_of_another_store(make_node):
    node = make_node("a", WITH_HISTORY).start()
    first = back_up(node, 1)
    back_up(node, 2)
    node.restore(first)
    node.write(put("/after", 1))
    point = now()
    node.upload()
    assert "no later backup has its history" in node.restore("--at", point, URL)
    assert node.get("/") == {"k": 2}


@pytest.mark.parametrize("index", ["backup.index", "backup.index.new"])
def test_an_index_is_enough_to_recognize_own_backups(node, s3, index):
    """As in a store of 0.3.0, and after an upload that was killed just after its manifest."""
    back_up(node, 1)
    (node.directory / "backup.last").unlink()
    (node.directory / "backup.index").rename(node.directory / index)
    assert survivors(node, s3) == []


@pytest.mark.parametrize("before", [OLD, ""], ids=["secret", "plain"])
def test_a_point_in_time_is_restored_across_a_change_of_secret(make_node, before):
    node = make_node("a", WITH_HISTORY, encryption_secret=before).start()
    back_up(node, 1)
    node.write(put("/k", 2))
    point = now()
    node.write(put("/k", 3))
    node.change(encryption_secret=f"{NEW}, {before or 'none'}")
    assert node.upload()[0] == "full"
    assert node.upload()[0] == "incremental"
    node.restore("--at", point, URL)
    assert node.get("/k") == 2
    node.change(encryption_secret=NEW)
    node.restore()
    assert node.get("/k") == 3


def test_a_check_refuses_what_a_restore_refuses_and_leaves_nothing(make_node, tmp_path):
    scratch = tmp_path / "scratch"
    scratch.mkdir()
    environment = os.environ | {"TMPDIR": str(scratch)}
    node = make_node("a", WITH_HISTORY).start()
    node.upload()
    node.write(put("/k", "secret"))
    point = now()
    node.erase("/k")
    node.upload()
    node.run("backup", tmp_path / "file")
    node.destroy()
    (tmp_path / "key").write_text(NEW)
    staging = make_node("b", 'cluster = "staging"\n' + SPACE)
    for one, arguments in [
        (node, ["--at", point, URL]),
        (node, [tmp_path / "file", "--encryption-key-file", tmp_path / "key"]),
        (staging, [URL]),
    ]:
        checked = one.run("restore", "--check", *arguments, exit_code=1, env=environment)
        assert checked == one.run("restore", *arguments, exit_code=1)
    for source in [URL, tmp_path / "file"]:
        assert "intact" in node.run("restore", "--check", source, env=environment)
    assert list(scratch.iterdir()) == list(node.directory.iterdir()) == []
    scratch.rmdir()
    assert "set TMPDIR" in node.run("restore", "--check", URL, exit_code=1, env=environment)
