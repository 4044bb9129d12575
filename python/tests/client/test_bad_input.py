"""What cannot be done is refused with its place, and writes nothing."""

import re

import pytest

import rejoin
from rejoin import Space

LOOP: list[object] = []
LOOP.append(LOOP)


@pytest.mark.parametrize(
    ("value", "said"),
    [
        ({"tools": [1, {"run": print}]}, "/s1/tools/1/run: a value of type builtin_function"),
        ({"tags": {"a"}}, "/s1/tags: a value of type set cannot be stored; make it a list"),
        ({"scores": {1: 2}}, "/s1/scores: the key 1 is of type int"),
        ({"text": "a\ud800"}, "/s1/text: the text has an unpaired surrogate at index 1"),
        ({"x": {"$bytes": "AA=="}}, "/s1/x: a dict with '$bytes' as its only key"),
        ({"n": 10**400}, "/s1/n: the number is too large"),
        (LOOP, "contains itself"),
    ],
)
def test_a_value_that_cannot_be_kept_names_its_key(space: Space, value: object, said: str) -> None:
    with pytest.raises(rejoin.Error, match=re.escape(said)):
        space["s1"] = value
    assert space.value() == {}


@pytest.mark.parametrize(
    ("statement", "said"),
    [
        ("space[1] = 2", "must be a str"),
        ("space[None] = 2", "must be a str"),
        ("space[''] = 2", "empty"),
        ("space['\\ud800'] = 2", "surrogate"),
        ("space['x' * 5000] = 2", "4096"),
        ("space['x'] = 'x' * 17_000_000", "16 MiB"),
        ("space['x'] = space['y']", "type Place"),
        ("space.bounded_counter('c').add(1.5)", "amount"),
        ("space.counter('c').add(print)", "amount"),
        ("space.log('l').append({})", "not a dict"),
        ("space.flag('f', wins='me')", "on, off"),
        ("space.bounded_counter('b').take(-1)", "0 or more"),
        ("space.update([1])", "dict"),
        ("space['x'].expire(-1)", "seconds"),
        ("space['x'].expect(1)", "transaction"),
        ("space.transaction(wait='soon')", "durable"),
        ("space.wait_for('nonsense')", "token"),
        ("space.watch(timeout=1e9)", "24 days"),
        ("space.history()", "history"),
        ("space.delete()", "put"),
        ("bool(space['x'])", "value"),
        ("space['x'] == 'ada'", "value"),
        ("space.aio['x'] = 1", "await"),
        ("len(space.aio)", "await"),
        ("with space.aio.transaction(): pass", "async with"),
        ("space.__reduce_ex__(4)", "rejoin.open"),
        ("space.node.call('dance')", "unknown command"),
    ],
)
def test_a_wrong_call_says_why(space: Space, statement: str, said: str) -> None:
    with pytest.raises(rejoin.Error, match=said):
        exec(statement, {"space": space})
    assert space.value() == {}


async def test_a_request_that_the_node_refuses_while_it_is_sent_names_the_limit(
    tmp_path, open_node, transport
):
    cause = "the limit is" if transport == "http" else "memory_max"
    with open_node(tmp_path, memory_max="256MB") as node:
        space = node.space("s")
        for _ in range(3):
            with pytest.raises(rejoin.LimitExceeded, match=cause):
                space["x"] = "x" * 8_000_000
            with pytest.raises(rejoin.LimitExceeded, match=cause):
                await space.aio["x"].put("x" * 8_000_000)
            space["x"] = 1


def test_an_empty_name_does_not_reach_the_parent_or_the_space(space):
    space.put({"users": {"ada": 1, "": 2}})
    for parent in space, space["users"]:
        with pytest.raises(rejoin.InvalidArgument, match="must not be empty"):
            parent[""] = {}
        with pytest.raises(rejoin.InvalidArgument, match="must not be empty"):
            del parent[""]
    with pytest.raises(rejoin.InvalidArgument, match="whole space"):
        space.call("apply", ops=[{"op": "put", "path": "/", "value": {}}])
    space["users"].register("").delete()
    assert space.value() == {"users": {"ada": 1}}
    space.put({"notes": 1})
    assert space.value() == {"notes": 1}
