"""What the store promises beyond LangGraph's tests of stores."""

import time
from collections.abc import Callable

import pytest
from langgraph.store.base import PutOp

import rejoin
from rejoin.langgraph import RejoinStore
from rejoin.testing import Regions

ADA = ("users", "ada")


def letters(texts: list[str]) -> list[list[float]]:
    return [[text.count(letter) for letter in "xyz"] for text in texts]


def until(holds: Callable[[], object]) -> None:
    deadline = time.monotonic() + 60
    while not holds():
        assert time.monotonic() < deadline
        time.sleep(0.005)


def expiry(space: rejoin.Space) -> int | None:
    query = {"path": "/items/users.ada./k", "as": "expiry"}
    return space.call("read", paths=[query])["results"][0]["value"]


def test_an_item_expires_on_both_sides_of_a_cut(regions: Regions) -> None:
    here, there = map(RejoinStore, regions.spaces("memory"))
    here.put(("kept",), "k", {})
    regions.settle()
    here.put(ADA, "k", {"n": 1}, ttl=0.01)
    regions.settle()
    regions.cut()
    until(lambda: not there.get(ADA, "k", refresh_ttl=False))
    for store in here, there:
        assert [item.namespace for item in store.search(())] == [("kept",)]
        assert store.list_namespaces() == [("kept",)]


def test_reads_renew_and_a_put_without_ttl_keeps_for_ever(space: rejoin.Space) -> None:
    store = RejoinStore(space, ttl={"default_ttl": 60})
    store.put(ADA, "k", {"n": 1})
    first = expiry(space)
    assert first == pytest.approx((time.time() + 3600) * 1000, abs=120_000)
    until(lambda: store.get(ADA, "k") and expiry(space) > first)
    second = expiry(space)
    until(lambda: store.search(ADA) and expiry(space) > second)
    token = space.token()
    assert store.get(ADA, "k", refresh_ttl=False) and store.search(ADA, refresh_ttl=False)
    assert space.token() == token
    store.put(ADA, "k", {"n": 2}, ttl=None)
    item = store.get(ADA, "k")
    assert (expiry(space), item.value) == (None, {"n": 2})
    assert item.created_at < item.updated_at


def test_of_concurrent_puts_one_is_read_with_its_own_vector(regions: Regions) -> None:
    index = {"dims": 3, "embed": letters, "fields": ["a", "b"]}
    here, there = (RejoinStore(space, index=index) for space in regions.spaces("memory"))
    here.put(ADA, "deleted", {"a": "z"})
    regions.settle()
    regions.cut()
    here.put(ADA, "k", {"a": "x"})
    there.put(ADA, "k", {"b": "y"})
    there.put(ADA, "deleted", {"a": "z"})
    here.delete(ADA, "deleted")
    regions.heal()
    value = here.get(ADA, "k").value
    (text,) = value.values()
    for store in here, there:
        found = [(item.value, item.score) for item in store.search(ADA, query=text)]
        assert found == [(value, 1), ({"a": "z"}, 0)]


async def test_the_best_field_counts_and_items_without_vectors_are_last(
    space: rejoin.Space,
) -> None:
    async def embed(texts: list[str]) -> list[list[float]]:
        return letters(texts)

    store = RejoinStore(space.aio, index={"dims": 3, "embed": embed, "fields": ["texts[*]"]})
    await store.aput(ADA, "best", {"texts": ["z", "xx"]})
    await store.aput(ADA, "near", {"texts": ["xxxyyyy"]})
    await store.aput(ADA, "none", {"texts": ["x"]})
    await store.aput(ADA, "none", {"texts": ["x"]}, index=False)
    found = [(item.key, item.score) for item in await store.asearch(("users",), query="x")]
    assert found == [("best", 1), ("near", pytest.approx(0.6)), ("none", None)]


def test_filters_reach_into_values_and_pass_over_other_kinds(space: rejoin.Space) -> None:
    store = RejoinStore(space)
    for key, age in ("young", 7), ("old", 70), ("unsaid", "secret"):
        store.put(ADA, key, {"person": {"age": age}})
    store.put(ADA, "", {"person": None})
    for wanted in {"person": {"age": {"$gt": 7}}}, {"person.age": {"$gte": 8, "$lte": 70}}:
        assert [item.key for item in store.search(ADA, filter=wanted)] == ["old"]


def test_bad_input_is_named_and_writes_nothing(space: rejoin.Space) -> None:
    store = RejoinStore(space)
    with pytest.raises(rejoin.WrongType, match=r"k\['tags'\]\[0\]: .*set"):
        store.batch([PutOp(ADA, "good", {}), PutOp(ADA, "k", {"tags": [{1}]})])
    with pytest.raises(rejoin.InvalidArgument, match="ttl"):
        store.put(ADA, "k", {}, ttl=-1)
    with pytest.raises(rejoin.InvalidArgument, match=r"no \$in"):
        store.search(ADA, filter={"n": {"$in": [1]}})
    with pytest.raises(rejoin.InvalidArgument, match="3 numbers, and dims is 4"):
        RejoinStore(space, index={"dims": 4, "embed": letters}).put(ADA, "k", {})
    assert store.search(()) == []
