"""The store's searches through the index return what its scan returns."""

import random

import pytest

import rejoin
from rejoin.langgraph import RejoinStore
from rejoin.langgraph._store.searching import StoreSearch

VALUES = [0, 1, 1.0, 2.5, -3, 2**63, True, False, None, "", "a", "é\0", "b" * 300, [1], {"b": 1}]
NAMES = ["a", "b", "a.b", "", "$"]


def embed(texts):
    return [[len(text), text.count("a"), text.count("1")] for text in texts]


def value_of(draw, depth=0):
    nested = depth < 2 and draw.random() < 0.3
    if depth > 0 and not nested:
        return draw.choice(VALUES)
    return {name: value_of(draw, depth + 1) for name in draw.sample(NAMES, 3)}


def condition_of(draw):
    kind = draw.randrange(4)
    if kind == 0:
        return {draw.choice(NAMES[:4]): condition_of(draw)}
    operators = draw.sample(["$eq", "$ne", "$gt", "$gte", "$lt", "$lte"], kind - 1)
    return {name: draw.choice(VALUES) for name in operators} or draw.choice(VALUES)


@pytest.mark.parametrize("seed", range(2))
def test_random_searches(space, monkeypatch, seed):
    draw = random.Random(seed)
    store = RejoinStore(space, index={"dims": 3, "embed": embed})
    for number in range(150):
        namespace = draw.choice([("u",), ("u", "x"), ("u", "xy"), ("v/w",)])
        store.put(namespace, str(number % 120), value_of(draw), draw.choice([None, None, False]))
    searches = [
        {
            "filter": {name: condition_of(draw) for name in draw.sample(NAMES[:4], number % 3)},
            "query": draw.choice([None, None, "a1"]),
            "limit": draw.choice([1, 10, 200]),
            "offset": draw.choice([0, 0, 3]),
            "prefix": draw.choice([(), ("u",), ("u", "x")]),
        }
        for number in range(150)
    ]

    def run(prefix, **options):
        found = store.search(prefix, **options)
        if options["query"]:  # rounding may swap items with equal scores
            return [pytest.approx(item.score, abs=1e-5) for item in found], found
        return [(item.namespace, item.key, item.value) for item in found], found

    with monkeypatch.context() as patch:
        patch.delattr(StoreSearch, "_scan")
        indexed = [run(**search)[0] for search in searches]
    monkeypatch.setattr(StoreSearch, "steps", StoreSearch._scan)
    for search, expected in zip(searches, indexed, strict=True):
        plain, found = run(**search)
        assert ([item.score for item in found] if search["query"] else plain) == expected, search
    assert sum(map(bool, indexed)) > 50


def test_a_search_scans_if_the_index_cannot_be_created(space):
    for number in range(32):
        space.index(f"other{number}").create("/nothing/*", text="/")
    store = RejoinStore(space)
    store.put(("u",), "k", {"n": 1})
    assert [item.key for item in store.search(("u",), filter={"n": 1})] == ["k"]
    assert len(space.indexes()) == 32


def test_values_and_vectors_in_attachments_are_found(space):
    index = {"dims": 3, "embed": embed, "fields": ["texts[*]"]}
    store = RejoinStore(rejoin.offload_large_values(space, above=16 << 10), index=index)
    store.put(("u",), "large", {"n": 1, "texts": ["aaa"] * 3000})
    store.put(("u",), "small", {"n": 2, "texts": ["b1"]})
    assert [item.key for item in store.search(("u",), filter={"n": 1})] == ["large"]
    assert [item.key for item in store.search(("u",), query="a")] == ["large", "small"]


def test_an_embedding_with_nan_is_refused(space):
    store = RejoinStore(space, index={"dims": 1, "embed": lambda texts: [[float("nan")]]})
    with pytest.raises(rejoin.InvalidArgument, match="NaN"):
        store.put(("u",), "k", {"n": 1})
    assert store.get(("u",), "k") is None
