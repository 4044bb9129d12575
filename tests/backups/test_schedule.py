"""Scheduled backups, their monitoring, and retention."""

import re
import shutil
import threading
import time
from pathlib import PurePath

import attached
from backed_up import SPACE, URL, BackedUp
from fake_clocks import clock_from_file
from fake_s3 import SECRET_KEY, error
from real_nodes import put, wait_until


def test_failures_show_in_metrics_and_health_until_a_reload_fixes_them(make_node):
    node = make_node().start()
    node.stop()
    node.change(scheduled=True, every_ms=100, secret_access_key="wrong")
    node.start()
    wait_until(lambda: node.metric("rejoin_backup_consecutive_failures") >= 2, "failures")
    (reason,) = node.ask("health")["reasons"]
    assert "there is no backup yet" in reason and "the credentials were rejected" in reason
    assert node.metric("rejoin_backup_last_success_timestamp_seconds") == 0
    node.change(secret_access_key=SECRET_KEY)
    node.reload()
    wait_until(lambda: node.metric("rejoin_backups_total") >= 2, "backups")
    assert node.ask("health")["healthy"]
    assert node.metric("rejoin_backup_failures_total") >= 2
    assert node.metric("rejoin_backup_uploaded_bytes_total") > 0
    assert abs(node.metric("rejoin_backup_last_success_timestamp_seconds") - time.time()) < 60


def test_the_age_survives_a_restart_and_a_lost_disk_and_no_backup_is_made_early(make_node, s3):
    node = make_node(scheduled=True).start()
    node.upload()
    made = node.metric("rejoin_backup_last_success_timestamp_seconds")
    assert made > 0
    for end in [node.stop, node.destroy]:
        end()
        node.start()
        wait_until(lambda: node.metric("rejoin_backup_last_success_timestamp_seconds") == made)
        elapsed = time.time() - made
        assert node.metric("rejoin_backup_age_seconds") >= elapsed - 0.01
    assert len(s3.keys(".manifest")) == 1


def test_backups_continue_and_failures_show_after_a_clock_was_far_ahead(make_node, s3, tmp_path):
    clock = tmp_path / "clock"
    clock.write_text("+3650d\n")
    with clock_from_file(clock):
        node = make_node(scheduled=True, every_ms=100).start()

    node.wait_for_backups(3)
    clock.with_suffix(".new").write_text("+0\n")
    clock.with_suffix(".new").replace(clock)
    node.wait_for_backups(3)
    node.stop()
    node.start()
    node.wait_for_backups(3)
    assert abs(node.metric("rejoin_backup_last_success_timestamp_seconds") - time.time()) < 60
    s3.fault = lambda method, _: method == "PUT" and error(403, "AccessDenied")
    wait_until(lambda: "backups are failing" in str(node.ask("health")["reasons"]), "the problem")


def test_a_node_keeps_writing_and_can_stop_while_the_service_hangs(make_node, s3):
    may_continue = threading.Event()
    s3.fault = lambda method, _: method == "PUT" and may_continue.wait() and error(500, "")
    node = make_node(scheduled=True, every_ms=50).start()
    wait_until(lambda: any(method == "PUT" for method, _ in s3.requests), "an upload")
    node.write(put("/k", 1))
    node.stop()
    may_continue.set()
    assert "backup failed" not in node.log()


def test_an_erasure_during_an_upload_fails_it(node, s3):
    node.write(put("/k", "secret"))

    def erase(method, _):
        if method == "PUT":
            node.erase("/k")

    s3.fault = erase
    assert "snapshot expired" in node.run("backup", "--upload", exit_code=1)
    assert s3.keys(".manifest") == []


def backdate(s3, keys, days):
    """Returns the new keys. Retention reads only listings; these objects cannot be restored."""
    date = time.strftime("%Y%m%d", time.gmtime(time.time() - days * 86400))
    renamed = {re.sub(r"\d{8}(?=T)", date, key): s3.objects.pop(key) for key in keys}
    s3.objects |= renamed
    s3.written_at |= dict.fromkeys(renamed, time.time() - max(days, 0) * 86400)
    return set(renamed)


def test_a_chain_is_kept_until_its_successor_is_older_than_the_period(node, s3):
    node.upload()
    node.upload()
    old = backdate(s3, s3.keys(), 30)
    node.upload()
    assert old < set(s3.keys())  # a restore may still be reading it
    successor = backdate(s3, set(s3.keys()) - old, 8)
    s3.requests.clear()
    assert "expired backups deleted: 2" in node.run("backup", "--upload")
    assert not old & set(s3.keys())
    assert successor < set(s3.keys())
    deleted = [key for method, key in s3.requests if method == "DELETE"]
    assert deleted[:2] == [key for key in sorted(old, reverse=True) if key.endswith(".manifest")]


def test_backups_from_a_clock_that_was_ahead_expire_by_the_time_of_their_upload(node, s3):
    node.upload()
    old = backdate(s3, s3.keys(), -3650)
    (manifest,) = s3.keys(".manifest")
    (node.directory / "backup.last").write_text(PurePath(manifest).stem)
    node.upload("--full")
    successor = set(s3.keys()) - old
    node.upload("--full")
    assert old | successor < set(s3.keys())
    s3.written_at |= dict.fromkeys(old | successor, time.time() - 8 * 86400)
    assert "expired backups deleted: 1" in node.run("backup", "--upload")
    assert not old & set(s3.keys())
    assert successor < set(s3.keys())
    assert node.metric("rejoin_backup_age_seconds") < 60
    assert abs(node.metric("rejoin_backup_last_success_timestamp_seconds") - time.time()) < 60


def test_retention_keeps_the_base_of_increments_and_what_is_not_its_own(make_node, s3):
    node, other = make_node("a", keep_ms=1).start(), make_node("ab").start()
    other.upload()
    s3.objects |= {"prod/a/notes.txt": b"x", "prod/a/old/1": b"x", "prod/a.manifest": b"x"}
    foreign = set(s3.keys())
    urls = [node.upload()[1] for _ in range(3)]
    assert node.listed()[1:] == urls
    node.upload("--full")
    node.upload()
    assert not set(urls) & set(node.listed())
    assert foreign < set(s3.keys())
    assert len(s3.keys()) == len(foreign) + 4
    assert "intact: backup of a " in node.run("restore", "--check", URL)


def test_a_backup_succeeds_if_the_credentials_cannot_delete(make_node, s3):
    node = make_node(keep_ms=1, increments_max=0, scheduled=True, every_ms=20)
    s3.fault = lambda method, _: method == "DELETE" and error(403, "AccessDenied")
    node.start()
    wait_until(lambda: "cannot delete expired backups" in node.log(), "the warning")
    assert node.metric("rejoin_backup_failures_total") == 0


def test_a_restore_of_a_backup_that_expires_meanwhile_says_so(make_node, s3, tmp_path):
    node = make_node(keep_ms=1).start()
    attached.upload(node, attached.content(1), "/file")
    _, url = node.upload()

    def expire(method, key):
        if method == "GET" and key.endswith("/000000"):
            node.upload("--full")
            node.upload()

    s3.fault = expire
    said = node.run("restore", "--directory", tmp_path / "copy", url, exit_code=1)
    assert "may have expired" in said
    assert list((tmp_path / "copy").iterdir()) == []


def test_an_upload_whose_base_is_deleted_meanwhile_is_not_completed(node, s3):
    node.upload()
    (manifest,) = s3.keys(".manifest")
    s3.fault = lambda method, _: method == "PUT" and s3.objects.pop(manifest) and None
    assert "were deleted while it was uploaded" in node.run("backup", "--upload", exit_code=1)
    assert s3.keys(".manifest") == []


def test_a_clone_with_the_same_name_does_not_damage_the_backups(node, tmp_path):
    node.upload()
    node.stop()
    shutil.copytree(node.directory, tmp_path / "clone/a")
    clone = BackedUp(tmp_path / "clone", node.backup["endpoint"])
    backups = []
    with node, clone:
        for step, one in enumerate([node, clone, node, node]):
            one.write(put(f"/k{step}", step))
            backups.append((one.upload()[1], one.hashes()))
    for url, hashes in backups:
        node.restore(url)
        assert node.hashes() == hashes


def test_a_node_of_another_cluster_cannot_take_over_a_folder(make_node, node):
    node.upload()
    node.stop()
    other = make_node("a", 'cluster = "staging"\n' + SPACE).start()
    assert "give each cluster its own" in other.run("backup", "--upload", exit_code=1)
    other.destroy()
    for command in [("restore", URL), ("node",)]:
        assert "is of the cluster rejoin" in other.run(*command, exit_code=1)
