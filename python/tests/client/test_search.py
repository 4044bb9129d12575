"""Indexes through the Python client."""

import runpy
import zlib
from pathlib import Path

import pytest

import rejoin


def test_hits_have_paths_values_snippets_and_pages(space):
    notes = space.index("notes")
    notes.create("/notes/*", fields=["n", "raw"], text="/body")
    for n, name in enumerate(["%", "a/b", "c:d"]):
        space["notes"][name] = {"n": n, "body": f"Café {n}", "raw": bytes([n])}
    first = notes.search("cafe", order="-n", limit=2)
    rest = notes.search("cafe", order="-n", cursor=first.next)
    assert [hit.names[-1] for hit in first + rest] == ["c:d", "a/b", "%"]
    assert isinstance(first, rejoin.Hits) and isinstance(first[0], rejoin.Hit)
    assert (rest.next, rest.stale) == (None, False)
    assert rest[0].snippet == [("Café", True), (" 0", False)]
    assert [hit.value for hit in notes.search(filter={"raw": b"\1"}, select="/raw")] == [b"\1"]
    assert notes.search(select=None)[0].value is None
    assert [notes.status()] == space.indexes() and notes.status()["items"] == 3
    notes.drop()
    for call in notes.search, notes.status:
        with pytest.raises(rejoin.NotFound):
            call()


async def test_embeddings_are_checked(space):
    notes = space.aio.index("notes")
    await notes.create("/notes/*", vector="/", dimensions=2)
    space["notes"] = {"packed": rejoin.embedding([0, 2]), "plain": [1, 0], "wrong": [1, 2, 3]}
    hits = await notes.search(vector=(0, 1))
    assert [(hit.names[-1], hit.score) for hit in hits] == [("packed", 1), ("plain", 0)]
    assert (await notes.status())["rejection"]["where"] == "/notes/wrong"
    for vector, message in ([1], "1 dimensions"), ([1, float("nan")], "NaN"), ([1e99, 0], "large"):
        with pytest.raises(rejoin.InvalidArgument, match=message):
            await notes.search(vector=vector)
    with pytest.raises(rejoin.WrongType, match="flat sequence"):
        rejoin.embedding([[1, 2]])


def test_the_retrieval_example_finds_a_write_only_after_the_partition(capsys):
    def count_words(text):
        words = [zlib.crc32(word.encode()) % 64 for word in text.lower().split()]
        return [words.count(bucket) for bucket in range(64)]

    example = runpy.run_path(str(Path(__file__).parents[3] / "examples/python/retrieval.py"))
    example["main"](count_words)
    answers = [line for line in capsys.readouterr().out.splitlines() if line.startswith("    ")]
    assert ["Bruno" in answer for answer in answers] == [False, True, False, True, False]
    assert "hotel" in answers[-1]
