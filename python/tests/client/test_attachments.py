"""Attachments, and values that are stored as attachments."""

import asyncio
import hashlib
import io
import random

import pytest

import rejoin

CONTENT = random.Random(1).randbytes(2_000_000)


def test_bytes_paths_and_files_give_one_reference(space, tmp_path):
    (tmp_path / "in").write_bytes(CONTENT)
    seen = []
    reference = space.attachments.add(CONTENT, progress=lambda *step: seen.append(step))
    assert seen == sorted(seen) and len(seen) > 1 and seen[-1] == (len(CONTENT), len(CONTENT))
    assert space.attachments.add(tmp_path / "in") == reference
    assert space.attachments.add(io.BytesIO(CONTENT)) == reference
    assert space.attachments.status(reference).sha256 == hashlib.sha256(CONTENT).hexdigest()

    assert space.attachments.read(reference) == CONTENT
    assert space.attachments.read(reference, offset=65_535, length=3) == CONTENT[65_535:65_538]
    asyncio.run(space.aio.attachments.save(reference, tmp_path / "out"))
    assert (tmp_path / "out").read_bytes() == CONTENT
    assert space.attachments.read(space.attachments.add(b"")) == b""


def test_mistakes_are_named(space):
    for content in ["photo.png", io.StringIO("text")]:
        with pytest.raises(rejoin.WrongType, match="expected bytes"):
            space.attachments.add(content)
    with pytest.raises(rejoin.InvalidArgument, match="not an attachment reference"):
        space.attachments.read(hashlib.sha256(CONTENT).hexdigest())


def test_content_crosses_a_healed_partition(regions):
    here, there = regions.spaces("files")
    regions.cut()
    reference = here["photo"] = here.attachments.add(CONTENT)
    with pytest.raises(rejoin.Timeout, match="on 1 of 2 nodes"):
        here.attachments.wait(reference, peers=1, timeout=0)
    with pytest.raises(rejoin.Timeout, match="has not arrived"):
        there.attachments.read(reference, timeout=0)
    regions.heal()
    here.attachments.wait(reference, peers=1, timeout=100)
    assert there.attachments.read(there["photo"].value(), timeout=0) == CONTENT


def test_only_what_exceeds_a_limit_is_offloaded_by_default(space):
    offloading = rejoin.offload_large_values(space)
    value = {"text": "é" * 9_000_000, "bytes": CONTENT, "small": "x"}
    offloading["fits"] = CONTENT
    offloading["large"] = value
    assert offloading["large"].value() == value
    assert space["fits"].value() == CONTENT
    assert len(space["large"]["text"].value()) < 200 and len(space["large"]["bytes"].value()) < 200


def test_offloaded_values_work_in_conditions_and_cannot_be_imitated(space):
    offloading = rejoin.offload_large_values(space, above=20_000)
    offloading["text"] = "a" * 30_000
    stored = space["text"].value()
    assert "rejoin-attachment:" in stored
    with offloading.transaction() as t:
        t["text"].expect(offloading["text"].value())
        t["imitation"] = stored
    assert offloading["imitation"].value() == stored


def test_a_node_with_little_memory_takes_large_values(open_node, tmp_path):
    with open_node(tmp_path, memory_max="64MB") as node:
        space = rejoin.offload_large_values(node.space("small"))
        space["photo"] = CONTENT
        assert space["photo"].value() == CONTENT


def test_a_name_is_never_taken_for_an_offloaded_value(space):
    offloading = rejoin.offload_large_values(space, above=20_000)
    offloading["text"] = "a" * 30_000
    names = ["rejoin-offloaded::", space["text"].value()]
    offloading["threads"] = dict.fromkeys(names, 1)
    assert offloading["threads"].keys() == names
