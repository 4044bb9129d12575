"""Attachments between real nodes: fetching, resuming, repairing and caching."""

from base64 import b64encode

from attached import (
    CHUNK,
    ON_DEMAND,
    QUICK,
    arrives,
    content,
    download,
    files,
    refusal,
    status,
    upload,
)
from hubs import Chain, error_of, output_of, rejoin
from real_nodes import wait_until


def flip_bit(file, offset):
    data = bytearray(file.read_bytes())
    data[offset] ^= 1
    file.write_bytes(data)


def test_the_commands_store_and_retrieve_a_file_on_nodes_with_little_memory(fleet):
    a, b = (fleet.add(name, 'memory_max = "64MB"') for name in "ab")
    source, copy = fleet.folder / "my file.bin", fleet.folder / "copy.bin"
    source.write_bytes(content(1, 100 * CHUNK))
    reference = output_of(
        rejoin("attachment", "add", source, "--peers=1", "--config", a.config_file)
    )
    a.kill()
    on_b = [f'"{reference.strip()}"\n', "--config", b.config_file]
    output_of(rejoin("attachment", "get", on_b[0], copy, *on_b[1:]))
    assert copy.read_bytes() == source.read_bytes()
    assert "holders  a b" in output_of(rejoin("attachment", "status", *on_b))
    assert "cannot read" in error_of(rejoin("attachment", "add", fleet.folder, *on_b[1:]))


def test_a_node_that_fetches_on_demand_names_the_holder_that_it_cannot_reach(fleet):
    a, b = fleet.add("a"), fleet.add("b", space=ON_DEMAND)
    first, second = upload(a, content(1), "/first"), upload(a, content(2), "/second")
    fleet.agree()
    assert files(b) == []
    assert download(b, first) == content(1)
    a.kill()
    assert download(b, first) == content(1)
    error = refusal(b, second)
    assert error["code"] == "timeout" and "stored on a" in error["message"]


def test_a_fetch_resumes_after_a_crash_from_another_peer(fleet):
    a = fleet.add("a", "link_bytes_per_second = 300000")
    data = content(1, 40 * CHUNK)
    reference = upload(a, data, "/file")
    b = fleet.add("b")
    wait_until(lambda: status(b, reference)["received"] >= 4 * CHUNK)
    b.kill()
    a.kill()
    b.start()
    wait_until(lambda: 4 * CHUNK <= status(b, reference)["received"] < len(data))
    c = fleet.add("c")
    assert upload(c, data) == reference
    arrives(b, reference)
    assert download(b, reference) == data


def test_a_damaged_chunk_is_never_returned_and_is_repaired_from_a_peer(fleet):
    a, b = fleet.add("a"), fleet.add("b")
    reference = upload(a, content(1), "/file")
    arrives(b, reference)
    b.stop()
    flip_bit(files(a)[0], 2 * CHUNK)
    error = refusal(a, reference)
    assert error["code"] == "corrupt" and "damaged" in error["message"]
    wait_until(lambda: "it is fetched again" in a.log(), "the log line")
    b.start()
    assert download(a, reference) == content(1)


def test_a_cache_is_bounded_but_keeps_the_only_copy(fleet):
    small = fleet.add("small", QUICK, space=ON_DEMAND + f"cache_bytes = {4 * CHUNK}\n")
    other = fleet.add("other", QUICK, space=ON_DEMAND + "cache_bytes = 1\n")
    references = [upload(small, content(n), f"/file{n}") for n in range(3)]
    assert download(other, references[0]) == content(0)
    wait_until(lambda: files(other) == [], "the eviction of the cached copy")
    assert len(files(small)) == 3

    fleet.add("keeper", QUICK)
    wait_until(lambda: len(files(small)) == 1, "the eviction of the uploads")
    assert [download(small, one) for one in references] == [content(n) for n in range(3)]


def test_an_interrupted_upload_leaves_nothing_and_parts_can_be_repeated(fleet):
    a = fleet.add("a")
    kept = upload(a, content(1), "/kept")
    data = content(2)

    def part(begin, end):
        fields = {"upload": "u", "offset": begin, "more": end < len(data)}
        return a.answer("upload", space="s", data=b64encode(data[begin:end]).decode(), **fields)

    assert part(0, 2 * CHUNK)["ok"] and len(files(a)) == 2
    a.kill()
    a.start()
    assert "start again at offset 0" in part(2 * CHUNK, len(data))["error"]["message"]
    wait_until(lambda: len(files(a)) == 1, "the removal of the unfinished upload")
    assert download(a, kept) == content(1)

    assert all(part(*span)["ok"] for span in [(0, 10), (0, 10), (10, 20), (10, 20)])
    assert "continues at offset 20" in part(30, 40)["error"]["message"]
    assert part(20, len(data)) == part(20, len(data))
    assert download(a, part(20, len(data))["reference"]) == data


def test_devices_get_attachments_only_within_their_rule_and_quota(tmp_path_factory):
    rule = '[[devices]]\nnames = "shop-*"\nread = ["catalogue"]\nwrite = ["{name}"]\n'
    with Chain(tmp_path_factory.mktemp("n")) as chain:
        hub = chain.hub(rule + "space_bytes_max = 300000\n")
        one, two = chain.device(hub, "shop-1"), chain.device(hub, "shop-2")
        for device in one, two:
            device.ask("open", space=device.name)
        shared = upload(hub, content(1), "/manual", "catalogue")
        arrives(one, shared, "catalogue")
        assert "read-only" in one.answer("upload", space="catalogue", data="")["error"]["message"]

        private = upload(one, content(2), "/receipt", "shop-1")
        hub.wait_for("shop-1", "/receipt", private)
        arrives(hub, private, "shop-1")
        two.put("shop-2", "/stolen", private)
        hub.wait_for("shop-2", "/stolen", private)
        stolen = two.answer("download", space="shop-2", reference=private, timeout_ms=1000)
        assert "no other node" in stolen["error"]["message"]

        too_much = upload(one, content(3), "/more", "shop-1")
        problem = wait_until(lambda: status(hub, too_much, "shop-1")["problem"])
        assert "space_bytes_max" in problem and files(hub, too_much) == []
