"""When the content of attachments is kept, and when it is deleted."""

import shutil

import pytest
from attached import ON_DEMAND, QUICK, arrives, content, download, files, refusal, upload
from hubs import output_of, rejoin
from real_nodes import Node, put, wait_until


def remove(node, path):
    node.write({"op": "delete", "path": path})


def collect_garbage(*nodes):
    """Returns when the nodes have collected an attachment that is garbage from now on."""
    reference = upload(nodes[0], content(99, 100), "/garbage")
    for node in nodes:
        download(node, reference)
    remove(nodes[0], "/garbage")
    wait_until(lambda: not any(files(node, reference) for node in nodes), "garbage collection")


def test_a_reference_in_any_value_keeps_the_content(fleet):
    a = fleet.add("a", QUICK + 'memory_max = "64MB"')
    sessions = (put(f"/sessions/s{n}/note", f"{n:2000}") for n in range(6000))
    assert all(answer["ok"] for answer in a.write_each(sessions))
    places = [
        lambda text: put("/sessions/s3000/file", text),
        lambda text: put("/json", f'{{"image": "{text}"}}'),
        lambda text: put("/list", [1, {"nested": text}]),
        lambda text: put("/names", {text: 1}),
    ]
    references = []
    for n, place in enumerate(places):
        references.append(upload(a, content(n, 100), "/staging"))
        a.write(place(references[-1]), {"op": "delete", "path": "/staging"})
    a.stop()
    a.start()  # the sessions are on disk now
    collect_garbage(a)
    assert [download(a, one) for one in references] == [content(n, 100) for n in range(4)]


def test_a_reference_that_was_copied_during_a_partition_keeps_the_content(fleet):
    a, b = fleet.add("a", QUICK), fleet.add("b", QUICK, space=ON_DEMAND)
    reference = upload(a, content(1), "/first")
    fleet.agree()
    a.ask("link", peer="b", up=False)
    remove(a, "/first")
    b.write(put("/second", reference))
    wait_until(lambda: not a.space()["peers"][0]["alive"], "more than forget_after_ms")
    a.ask("link", peer="b", up=True)
    collect_garbage(a, b)
    assert download(b, reference) == content(1)


def test_history_keeps_the_content_until_it_is_erased_everywhere(fleet):
    a, b = (fleet.add(name, space='history = "full"') for name in "ab")
    former = upload(a, content(1), "/user/photo")
    current = upload(a, content(2), "/user/photo")
    shared = upload(a, content(3), "/user/logo")
    a.write(put("/logo", shared))
    for reference in former, current, shared:
        arrives(b, reference)

    a.ask("erase", space="s", path="/user")
    wait_until(lambda: not a.ask("erasures", space="s")["erasures"][0]["open"])
    for node in a, b:
        assert files(node) == files(node, shared) != []
        assert refusal(node, current)["code"] == "expired"
    assert download(b, upload(a, content(2), "/again")) == content(2)


def test_content_leaves_a_history_window_that_is_longer_than_the_uptime(fleet):
    a = fleet.add("a", QUICK, space='history = "window"\nhistory_bytes = "1MiB"')
    a.ask("open", space="no_history")
    reference = upload(a, content(1), "/file")
    a.ask("apply", space="s", ops=[{"op": "delete", "path": "/file"}], wait={"durable": True})

    def restart_and_fill_a_third_of_the_window(number):
        a.kill()
        a.start()
        for n in range(35):
            a.write(put("/filler", content(100 * number + n, 5000).hex()))
        garbage = upload(a, content(2), space="no_history")
        wait_until(lambda: not files(a, garbage), "garbage collection")

    restart_and_fill_a_third_of_the_window(0)
    assert download(a, reference) == content(1)
    for number in range(1, 7):
        restart_and_fill_a_third_of_the_window(number)
    wait_until(lambda: not files(a, reference), "the deletion of the content")


def test_a_backup_contains_the_attachments(fleet):
    a = fleet.add("a")
    reference = upload(a, content(1), "/file")
    backup = fleet.folder / "backup"
    output_of(rejoin("backup", "--config", a.config_file, backup))
    a.stop()
    restored = Node(fleet.folder, "restored", '[[spaces]]\nname = "s"\n')
    output_of(rejoin("restore", "--config", restored.config_file, backup))
    with restored:
        assert download(restored, reference) == content(1)


@pytest.mark.parametrize("command", ["drop_space", "delete_space"])
def test_removing_a_space_removes_its_files_but_dropping_never_the_only_copy(fleet, command):
    a, b = fleet.add("a"), fleet.add("b", space=ON_DEMAND)
    upload(a, content(1), "/file")
    fleet.agree()
    refused = a.answer("drop_space", space="s", peer="b")
    assert "'b' is not known to keep 1" in refused["error"]["message"]
    upload(b, content(1))
    fleet.agree()
    fields = {"peer": "b"} if command == "drop_space" else {}
    # A deletion is refused until the membership entry of b has arrived.
    wait_until(lambda: a.answer(command, space="s", **fields)["ok"], command)
    wait_until(lambda: not any(a.directory.glob("attachments/*/*")), "the removal of the files")


def test_a_node_that_has_dropped_the_space_does_not_count_as_a_holder(fleet):
    a, b = fleet.add("a"), fleet.add("b")
    fleet.add("c", space=ON_DEMAND)
    reference = upload(a, content(1), "/file")
    arrives(b, reference)
    fleet.agree()
    wait_until(lambda: a.answer("drop_space", space="s", peer="b")["ok"], "the first drop")
    refused = b.answer("drop_space", space="s", peer="c")
    assert "'c' is not known to keep 1" in refused["error"]["message"]
    b.write({"op": "put", "path": "/after_refusal", "value": 1})
    b.ask("drop_space", space="s", peer="c", discard=True)


@pytest.mark.parametrize("command", ["drop_space", "delete_space"])
def test_a_restart_finishes_the_removal_of_the_files(fleet, command):
    a, b = fleet.add("a"), fleet.add("b")
    for node in a, b:
        node.ask("open", space="gone")
    kept = upload(a, content(1), "/file")
    gone = upload(a, content(2), "/file", "gone")
    arrives(b, gone, "gone")
    folder = files(a, gone)[0].parent
    saved = shutil.copytree(folder, fleet.folder / "saved")
    fields = {"peer": "b"} if command == "drop_space" else {}
    wait_until(lambda: a.answer(command, space="gone", **fields)["ok"], command)
    b.stop()
    a.kill()
    shutil.copytree(saved, folder, dirs_exist_ok=True)  # as if the crash had preceded their removal
    a.start()
    assert list(folder.parent.iterdir()) == [files(a, kept)[0].parent]


def test_a_removal_that_did_not_reach_the_store_keeps_the_files(fleet):
    a = fleet.add("a")
    reference = upload(a, content(1), "/file")
    a.kill()
    marker = files(a)[0].parent.with_suffix(".removed")
    marker.touch()
    a.start()
    assert download(a, reference) == content(1)
    assert not marker.exists()


def test_the_files_of_a_space_survive_the_loss_of_the_store(fleet):
    a = fleet.add("a")
    a.ask("open", space="unlisted")
    reference = upload(a, content(1), "/file", "unlisted")
    a.stop()
    for path in a.directory.iterdir():
        if path.is_file():
            path.unlink()
    a.start()
    assert "unlisted" not in [space["name"] for space in a.ask("status")["spaces"]]
    assert len(files(a, reference)) == 1
