"""The search indexes and attachments of spaces that become dormant."""

import contextlib
import os
import sqlite3
from base64 import b64encode
from pathlib import Path

import pytest
from attached import ON_DEMAND, content, download, files, upload
from hubs import output_of, rejoin
from real_nodes import Node, put, wait_until

SLEEPY = "dormant_after_ms = 100\nawake_spaces_max = 1\n"
FAST = SLEEPY + "exchange_interval_ms = 100\npeer_timeout_ms = 1500\n"
DEFINITION = {"path": "/n/*", "text": ["/"]}


def add(fleet, name, keys=FAST, rules=""):
    """Has the spaces `s` and `t`. Only `s` is in the configuration, and wakes at each start."""
    node = fleet.add(name, keys, space=rules)
    node.ask("open", space="t")
    node.loaded = 2  # the spaces that this process got other than by a wake
    return node


def sleep(*nodes):
    def is_all_dormant(node):
        counters = node.ask("status")["counters"]
        return counters["spaces_suspended"] == counters["spaces_woken"] + node.loaded

    wait_until(lambda: all(map(is_all_dormant, nodes)), "all spaces to become dormant")


def stop_dormant(node):
    sleep(node)
    node.stop()
    node.loaded = 0


def write(node, *ops, space="t"):
    return node.ask("apply", space=space, ops=ops, wait={"durable": True})["token"]


def find(node, text, space="t", **fields):
    page = node.ask("search", space=space, index="i", text=text, timeout_ms=60_000, **fields)
    return sorted(hit["path"] for hit in page["hits"])


def create_index(node, space="t"):
    node.ask("create_index", space=space, index="i", definition=DEFINITION)


def index_files(node):
    return sorted(node.directory.glob("rejoin.search/*"))


def open_index_files(node):
    targets = []
    for link in Path(f"/proc/{node.pid}/fd").iterdir():
        with contextlib.suppress(FileNotFoundError):
            targets.append(os.readlink(link))
    return [target for target in targets if "rejoin.search" in target]


def close_indexes(node):
    """Returns when the index files are closed, which follows the dormancy of their spaces."""
    sleep(node)
    wait_until(lambda: not open_index_files(node), "the closing of the indexes")


def indexed_items(node):
    """Reads a copy, which does not lock the file. None if the copy is inconsistent."""
    copy = node.directory.parent / "copy.db"
    copy.write_bytes(next(node.directory.glob("rejoin.search/*.db")).read_bytes())
    with contextlib.suppress(sqlite3.Error), contextlib.closing(sqlite3.connect(copy)) as database:
        return [text for (text,) in database.execute("SELECT text FROM items ORDER BY text")]
    return None


def remove_space(node, command, peer):
    fields = {"peer": peer} if command == "drop_space" else {}
    wait_until(lambda: node.answer(command, space="t", **fields)["ok"], command)


# ---- Search ----


def test_a_search_opens_a_dormant_index_without_writing_to_it(fleet):
    a = add(fleet, "a")
    create_index(a)
    write(a, put("/n/1", "apple"), put("/n/2", "pear"))
    stop_dormant(a)
    (file,) = index_files(a)
    written_at = file.stat().st_mtime_ns
    a.start()
    close_indexes(a)
    assert a.counter("spaces_woken") == 1  # only `s`
    for look in [
        lambda: find(a, "apple") == ["/n/1"],
        lambda: find(a, "pear", allow_stale=True) == ["/n/2"],
        lambda: a.ask("indexes", space="t")["indexes"][0]["items"] == 2,
    ]:
        assert look()
        close_indexes(a)
    assert a.counter("spaces_woken") == 4
    assert file.stat().st_mtime_ns == written_at


@pytest.mark.parametrize("end", ["stop", "kill"])
def test_a_search_includes_the_writes_that_woke_the_space(fleet, end):
    a, b = add(fleet, "a"), add(fleet, "b")
    create_index(a)
    for number, writer in enumerate([a, b, a]):
        sleep(a, b)
        token = write(writer, put(f"/n/{number}", "apple"))
        if number == 2:
            getattr(a, end)()
            a.start()
        for node in a, b:
            assert find(node, "apple", after=token) == [f"/n/{n}" for n in range(number + 1)]


def test_indexes_that_fell_behind_catch_up_without_a_search(fleet):
    a = add(fleet, "a", SLEEPY + "exchange_interval_ms = 100\n")
    spaces = [f"many{n}" for n in range(20)]
    for space in spaces:
        a.ask("open", space=space)
    a.loaded += len(spaces)
    for space in spaces:
        for n in range(30):
            a.ask("create_index", space=space, index=f"i{n}", definition=DEFINITION)
    wait_until(lambda: (a.directory / "lists/search-behind").exists(), "a backlog")
    wait_until(lambda: len(list(a.directory.glob("rejoin.search/*.db"))) == 600, "all indexes")
    assert len(open_index_files(a)) < 64
    close_indexes(a)


def test_expired_items_leave_the_index_of_a_dormant_space(fleet):
    a = add(fleet, "a")
    create_index(a)
    expire = {"op": "expire", "path": "/n/2", "in_ms": 4000}
    write(a, put("/n/1", "apple"), put("/n/2", "pear"), expire)
    stop_dormant(a)
    a.start()
    wait_until(lambda: indexed_items(a) == ["apple"], "the removal of the item")


def test_an_erasure_reaches_the_index_and_attachments_of_a_dormant_space(fleet):
    a, b = add(fleet, "a"), add(fleet, "b")
    create_index(a)
    write(a, put("/n/1", "apple"), put("/n/2", "xylophone"))
    reference = upload(a, content(1), "/n/3", "t")
    wait_until(lambda: files(b, reference) and find(b, "xylophone"))
    sleep(a, b)
    a.ask("erase", space="t", path="/n")
    wait_until(lambda: not a.ask("erasures", space="t")["erasures"][0]["open"])
    for node in a, b:
        assert not files(node)
        close_indexes(node)
        assert [b"xylophone" in file.read_bytes() for file in index_files(node)] == [False]


def test_dropping_the_index_of_a_dormant_space_removes_its_file_on_peers(fleet):
    a, b = add(fleet, "a"), add(fleet, "b")
    create_index(a)
    wait_until(lambda: index_files(b))
    sleep(a, b)
    a.ask("drop_index", space="t", index="i")
    wait_until(lambda: not index_files(a) and not index_files(b), "the removal of the files")


@pytest.mark.parametrize("command", ["drop_space", "delete_space"])
def test_removing_a_dormant_space_removes_its_files(fleet, command):
    a, b = add(fleet, "a"), add(fleet, "b")
    create_index(a)
    reference = upload(a, content(1), "/file", "t")
    wait_until(lambda: files(b, reference) and index_files(b))
    sleep(a, b)
    stop_dormant(a)
    a.start()
    remove_space(a, command, "b")
    for node in [a] if command == "drop_space" else [a, b]:
        left = ["rejoin.search/*", "attachments/*", "lists/search-*/*"]
        wait_until(lambda n=node, left=left: not any(any(n.directory.glob(p)) for p in left))


# ---- Attachments ----


def test_a_request_that_wakes_a_space_is_served(fleet):
    a = add(fleet, "a")
    b = add(fleet, "b", rules=ON_DEMAND)
    references = [upload(a, content(n), f"/file{n}", "t") for n in range(2)]
    token = write(a, put("/last", 1))
    b.ask("wait_token", token=token, timeout_ms=60_000)
    sleep(a, b)
    assert download(b, references[0], "t") == content(0)
    stop_dormant(a)
    a.start()
    assert download(b, references[1], "t") == content(1)


def test_garbage_is_collected_in_a_dormant_space_and_nothing_else(fleet):
    keys = FAST + "forget_after_ms = 6000\n"
    a, b = add(fleet, "a", keys), add(fleet, "b", keys)
    kept = upload(a, content(1), "/kept", "t")
    garbage = upload(a, content(2), "/garbage", "t")
    wait_until(lambda: files(b, kept) and files(b, garbage))
    sleep(a, b)
    write(a, {"op": "delete", "path": "/garbage"})
    wait_until(lambda: not files(a, garbage) and not files(b, garbage), "garbage collection")
    assert files(a, kept) and files(b, kept)
    sleep(a, b)


def test_garbage_is_collected_after_a_restart_of_a_dormant_space(fleet):
    a = add(fleet, "a", FAST + "forget_after_ms = 12000\n")
    kept = upload(a, content(1), "/kept", "t")
    garbage = upload(a, content(2), space="t")
    sleep(a)
    a.stop()
    assert files(a, garbage)
    a.start()
    wait_until(lambda: not files(a, garbage), "garbage collection")
    assert files(a, kept)


def test_a_dormant_space_fetches_from_a_peer_that_comes_back(fleet):
    a, b = add(fleet, "a"), add(fleet, "b", rules=ON_DEMAND)
    reference = upload(a, content(1), "/file", "t")
    wait_until(lambda: b.ask("attachment", space="t", reference=reference)["holders"])
    a.stop()
    b.stop()
    b.configure(b.config_file.read_text().split("\n", 2)[2].replace(ON_DEMAND, ""))
    b.start()
    b.ask("attachment", space="t", reference=reference)
    wait_until(lambda: any(b.directory.glob("lists/attachments-missing/*")))
    wait_until(lambda: b.counter("spaces_suspended") >= 4, "retries that wake the space")
    b.stop()
    b.start()
    a.start()
    wait_until(lambda: [file for file in files(b, reference) if not file.suffix], "the content")
    wait_until(lambda: not any(b.directory.glob("lists/attachments-missing/*")))


def test_the_cache_of_a_space_that_becomes_dormant_is_bounded(fleet):
    a = add(fleet, "a")
    b = add(fleet, "b", rules=ON_DEMAND + "cache_bytes = 250000\n")
    for n in range(3):
        assert download(b, upload(a, content(n), f"/file{n}", "t"), "t") == content(n)
    wait_until(lambda: len(files(b)) == 1, "eviction")
    sleep(a, b)


def test_a_dormant_space_is_not_dropped_with_the_only_copy(fleet):
    a, b = add(fleet, "a"), add(fleet, "b", rules=ON_DEMAND)
    upload(a, content(1), "/file", "t")
    sleep(a, b)
    assert "not known to keep 1" in a.answer("drop_space", space="t", peer="b")["error"]["message"]


def test_a_backup_contains_the_attachments_of_a_dormant_space(fleet):
    a = add(fleet, "a")
    reference = upload(a, content(1), "/file", "t")
    sleep(a)
    backup = fleet.folder / "backup"
    output_of(rejoin("backup", "--config", a.config_file, backup))
    a.stop()
    restored = Node(fleet.folder, "restored", '[[spaces]]\nname = "s"\n')
    output_of(rejoin("restore", "--config", restored.config_file, backup))
    with restored:
        assert download(restored, reference, "t") == content(1)


def test_an_unfinished_upload_keeps_its_space_awake(fleet):
    a = add(fleet, "a")
    data = content(1)
    part = {"space": "t", "upload": "0123456789abcdef"}
    a.ask("upload", **part, data=b64encode(data[:90_000]).decode(), more=True)
    for _ in range(3):
        before = a.counter("spaces_suspended")
        write(a, put("/x", 1), space="s")
        wait_until(lambda before=before: a.counter("spaces_suspended") > before)
    rest = b64encode(data[90_000:]).decode()
    assert download(a, a.ask("upload", **part, data=rest, offset=90_000)["reference"], "t") == data


def test_a_node_that_may_leave_reports_the_only_copy_in_a_dormant_space(fleet):
    keys = FAST + "shutdown_timeout_ms = 1000\n[overlay]\nleave_after_ms = 600000\n"
    a, b = add(fleet, "a", keys), add(fleet, "b", keys, ON_DEMAND)
    upload(a, content(1), "/file", "t")
    warning = "only this node holds some attachments of t"
    stop_dormant(a)
    assert a.log().count(warning) == 1
    a.start()
    stop_dormant(a)
    assert a.log().count(warning) == 2
    a.start()
    upload(b, content(1), space="t")
    wait_until(lambda: not any(a.directory.glob("lists/attachments-unshared/*")))
    stop_dormant(a)
    assert a.log().count(warning) == 2
