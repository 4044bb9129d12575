"""Backups in S3 restore what the node had, and increments contain only what changed."""

import os
import random
import subprocess
import threading

import attached
import pytest
from backed_up import SPACE, URL, WITH_HISTORY, store_bytes, write_sessions
from fake_s3 import ACCESS_KEY, SECRET_KEY
from real_nodes import PROGRAM, put, wait_until

SECRET = "0123456789abcdef" * 4


def uploaded_bytes(s3, url):
    return sum(len(s3.objects[key]) for key in s3.keys(url.rpartition("/")[2]))


@pytest.mark.parametrize("secret", ["", SECRET], ids=["plain", "encrypted"])
def test_every_backup_of_a_chain_restores_its_state_history_and_attachments(make_node, secret):
    node = make_node("a", WITH_HISTORY + '[[spaces]]\nname = "t"\n', encryption_secret=secret)
    node.start()
    generator = random.Random(1)
    backups = []
    for step in range(4):
        write_sessions(node, generator.sample(range(200), 100), 2, 300, step, per_event=5)
        node.write(put(f"/k{step}", "x" * 50_000), {"op": "remove", "path": f"/k{step - 1}"})
        node.write(put("/k", step), space="t")
        reference = attached.upload(node, attached.content(step), f"/files/{step}")
        kind, url = node.upload()
        assert kind == ("incremental" if step else "full")
        events = node.ask("history", space="s", limit=1000)["events"]
        backups.append((url, node.hashes(), events, reference))
        if step == 1:
            node.stop()  # applies the commit log to the snapshot
            node.start()
    for step, (url, hashes, events, reference) in enumerate(backups):
        node.restore(url)
        assert node.hashes() == hashes
        assert node.ask("history", space="s", limit=1000)["events"] == events
        assert attached.download(node, reference) == attached.content(step)
        assert attached.download(node, backups[0][3]) == attached.content(0)


@pytest.mark.parametrize("config", [SPACE, WITH_HISTORY], ids=["state", "history"])
def test_an_increment_after_one_percent_of_small_sessions_changed_is_under_five_percent(
    make_node, s3, config
):
    node = make_node("a", config).start()
    write_sessions(node, range(8000), 4, 200, seed=1)
    node.stop()
    node.start().upload()
    write_sessions(node, random.Random(2).sample(range(8000), 80), 1, 200, seed=3, per_event=1)
    node.stop()
    _, url = node.start().upload()
    assert uploaded_bytes(s3, url) < 0.05 * store_bytes(node)
    hashes = node.hashes()
    node.restore()
    assert node.hashes() == hashes


def test_an_increment_does_not_depend_on_the_row_order_of_a_history_window(make_node, s3):
    node = make_node("a", SPACE).start()

    def execute(sql):
        return sorted(node.sql(sql, "history.db"))

    def has_copied_the_state():
        node.start().write(put("/k", 1))
        node.stop()
        return len(execute("SELECT key FROM cells")) >= 2000

    write_sessions(node, range(2000), 4, 200, seed=1)
    node.ask("open", space="s", history="window", history_days=9)
    node.stop()
    wait_until(has_copied_the_state)
    _, full = node.start().upload()
    node.stop()
    cells = execute("SELECT * FROM cells")
    execute("UPDATE cells SET rowid = -rowid")
    _, increment = node.start().upload()
    assert uploaded_bytes(s3, increment) < 0.05 * uploaded_bytes(s3, full)
    node.restore()
    node.stop()
    assert execute("SELECT * FROM cells") == cells


def test_an_attachment_is_uploaded_once(node, s3):
    attached.upload(node, attached.content(1, 2 << 20), "/file")
    assert uploaded_bytes(s3, node.upload()[1]) > 2 << 20
    node.write(put("/k", 1))
    assert uploaded_bytes(s3, node.upload()[1]) < 10_000


def test_the_bucket_sees_no_content_or_space_name_of_an_encrypted_backup(make_node, s3):
    node = make_node("a", '[[spaces]]\nname = "confidential"\n').start()
    node.upload()
    assert b"confidential" in b"".join(s3.objects.values())
    s3.objects.clear()
    node.change(encryption_secret=SECRET)
    node.upload()
    assert b"confidential" not in b"".join(s3.objects.values())


@pytest.mark.parametrize("source", ["variable", "reload"])
def test_an_upload_without_the_secret_of_the_node_is_refused(make_node, s3, source):
    node = make_node()
    with pytest.MonkeyPatch.context() as environment:
        if source == "variable":
            environment.setenv("REJOIN_BACKUP_ENCRYPTION_SECRET", SECRET)
        node.start()
    if source == "reload":
        node.change(encryption_secret=SECRET)
        node.reload()
        node.change(encryption_secret="")
    assert "the node encrypts its backups" in node.run("backup", "--upload", exit_code=1)
    assert s3.objects == {}
    node.run("backup", "--upload", env=os.environ | {"REJOIN_BACKUP_ENCRYPTION_SECRET": SECRET})


def test_no_unencrypted_backup_follows_an_encrypted_one(make_node, s3):
    node = make_node(encryption_secret=SECRET).start()
    node.upload()
    node.upload()
    node.stop()
    keys = s3.keys()
    node.change(encryption_secret="", scheduled=True, every_ms=50)
    node.start()
    wait_until(lambda: "backup is encrypted" in str(node.ask("health")["reasons"]), "the problem")
    node.change(scheduled=False)
    node.stop()
    s3.objects[s3.keys(".manifest")[-1]] = b"damaged"
    assert "backup is encrypted" in node.start().run("backup", "--upload", "--full", exit_code=1)
    assert s3.keys() == keys


@pytest.mark.parametrize("cause", ["flag", "limit", "no index", "bad index", "object", "secret"])
def test_a_new_chain_begins_if_the_last_one_cannot_be_extended(node, s3, cause):
    write_sessions(node, range(50), 1, 100, seed=1)
    node.upload()
    assert node.upload()[0] == "incremental"
    index = node.directory / "backup.index"
    if cause == "limit":
        node.change(increments_max=1)
    elif cause == "no index":
        index.unlink()
    elif cause == "bad index":
        index.write_bytes(index.read_bytes()[:-30])
    elif cause == "object":
        del s3.objects[s3.keys("/000000")[0]]
    elif cause == "secret":
        node.change(encryption_secret=SECRET)
    assert node.upload(*["--full"] * (cause == "flag"))[0] == "full"
    hashes = node.hashes()
    node.restore()
    assert node.hashes() == hashes


def test_backups_that_the_node_makes_under_load_are_consistent(make_node):
    node = make_node("a", WITH_HISTORY, scheduled=True, every_ms=20).start()
    is_done = threading.Event()

    def write():
        step = 0
        while not is_done.is_set():
            step += 1
            node.write(put("/first", step), put(f"/rest/{step}", "x" * 500), put("/last", step))

    writer = threading.Thread(target=write)
    writer.start()
    wait_until(lambda: node.metric("rejoin_backups_total") >= 8, "backups")
    is_done.set()
    writer.join()
    assert node.metric("rejoin_backup_failures_total") == 0
    # The node reads its own files, and must keep its locks on them.
    probe = "import sqlite3, sys; sqlite3.connect(sys.argv[1], 0).execute('PRAGMA user_version')"
    other = subprocess.run(
        ["python3", "-c", probe, node.directory / "history.db"], capture_output=True, text=True
    )
    assert "locked" in other.stderr
    node.stop()
    node.change(scheduled=False)
    for url in node.listed()[4:8]:
        node.restore(url)
        state = node.get("/")
        assert state["first"] == state["last"] == len(state["rest"])


def test_names_and_prefixes_may_need_escaping(make_node, s3):
    node = make_node("..zürich 1+1", url="s3://backups/a b/ü+&=/").start()
    node.write(put("/k", 1))
    node.upload()
    assert all(key.startswith("a b/ü+&=/!2E!2Ez!C3!BCrich!201!2B1/") for key in s3.objects)
    node.restore()
    assert node.get("/k") == 1


def test_variables_replace_the_config_file(node, s3, tmp_path):
    node.upload()
    (tmp_path / "secret").write_text(SECRET_KEY + "\n")
    variables = {
        "REJOIN_BACKUP_ENDPOINT": s3.endpoint,
        "REJOIN_BACKUP_ACCESS_KEY_ID": ACCESS_KEY,
        "REJOIN_BACKUP_SECRET_ACCESS_KEY_FILE": str(tmp_path / "secret"),
    }
    command = [PROGRAM, "restore", "--directory", tmp_path / "copy", URL]
    subprocess.run(command, env=os.environ | variables, check=True)
    assert (tmp_path / "copy/rejoin.db").exists()


def test_the_effective_config_hides_the_secrets(make_node):
    node = make_node(encryption_secret=SECRET, session_token="temporary")
    said = node.run("node", "--check")
    assert URL in said
    assert [one for one in [SECRET, SECRET_KEY, "temporary"] if one in said] == []
