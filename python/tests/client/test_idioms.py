"""Ordinary Python either works as on a dict, or raises an error that shows what to write."""

import copy
import inspect
import re
from concurrent.futures import ThreadPoolExecutor

import pytest

import rejoin

START = {
    "calls": 0,
    "ten": 10,
    "ratio": 0.5,
    "name": "ada",
    "none": None,
    "empty": [],
    "list": [3, 1, 2, 1],
    "grid": [[1, 2], [3]],
    "rows": [{"n": 1, "tags": ["a"]}],
    "user": {"age": 36, "name": "ada"},
}

READS = [
    "list(s['user'].keys())",
    "list(s['user'].values())",
    "list(s['user'].items())",
    "list(s['rows'][0].items())",
    "s['user'].get('x', 7)",
    "s['user'].pop('age')",
    "s['user'].pop('x', None)",
    "s['rows'][0].pop('n')",
    "s['user'].setdefault('age', 1)",
    "s['user'].setdefault('new', 1)",
    "s['list'].pop()",
    "s['list'].pop(0)",
    "s['list'][1:]",
    "s['list'][-2:]",
    "s['list'][::-1]",
    "s['name'][:2]",
    "s['grid'][0][1:]",
]
WRITES = [
    "s['list'].append({'a': 1})",
    "s['empty'].append(1)",
    "s['list'].extend(range(2))",
    "s['list'].insert(-1, 9)",
    "s['list'].clear()",
    "s['user'].clear()",
    "s['grid'][0].clear()",
    "s['rows'][0].clear()",
    "s.clear()",
    "s['user'].update({'a': 1}, b=2)",
    "s['user'].update([('a', 1)])",
    "s['grid'][-1].append(4)",
    "s['rows'][0]['tags'].append('b')",
]
STATEMENTS = [
    "s['calls'] += 1",
    "s['ten'] += 5; s['ten'] -= 2",
    "s['ten'] += 1; s['ten'] = 3; s['ten'] += 1",
    "s['user']['age'] += 1",
    "s['rows'][0]['n'] += 2",
    "s['list'] += [7]",
    "s['grid'][0] += [7]",
    "s['list'][-1] = 9",
    "s['grid'][0][1] = 9",
    "s['rows'][0]['n'] = 9",
    "del s['list'][0]",
    "s.setdefault('new', []).append(1)",
    "s.setdefault('list', []).append(1)",
    "s.setdefault('user', {})['x'] = 1",
    "s['new'] = {'n': 4}; s['new']['n'] += 1",
]
NEED_A_READ = [
    "s['ratio'] += 1",
    "s['ten'] += 0.5",
    "s['name'] += '!'",
    "s['list'].remove(1)",
    "del s['list'][:-1]",
    "del s['list'][::2]",
    "del s['grid'][0][:1]",
    "s['x'] = [len(s['name']), len(s['list']), len(s['user']), len(s['grid'][0])]",
    "s['x'] = [1 in s['list'], 'age' in s['user'], 'd' in s['name'], 5 in s['grid'][0]]",
    "s['x'] = [*s['list'], *s['user'], *reversed(s['list']), sum(s['list']), sorted(s['list'])]",
    "s['x'] = dict(s['user'].items())",
]


@pytest.fixture
def s(space):
    space = space.node.space(space.name, wait="applied")
    space.put(START)
    return space


@pytest.fixture
def model():
    return copy.deepcopy(START)


@pytest.mark.parametrize("expression", READS)
@pytest.mark.parametrize("awaited", [False, True])
async def test_a_call_returns_what_it_does_on_a_dict(s, model, expression, awaited):
    if awaited:
        result = await eval(re.sub(r"^list\((.*)\)$", r"\1", expression), {"s": s.aio})
    else:
        result = eval(expression, {"s": s})
    assert result == eval(expression, {"s": model})
    assert s.value() == model


@pytest.mark.parametrize("statement", WRITES + STATEMENTS + NEED_A_READ)
def test_a_statement_does_what_it_does_on_a_dict(s, model, statement):
    for target in s, model:
        exec(statement, {"s": target})
    assert s.value() == model


@pytest.mark.parametrize("statement", WRITES + STATEMENTS)
def test_it_does_the_same_in_a_transaction(s, model, statement):
    with s.transaction() as t:
        for target in t, model:
            exec(statement, {"s": target})
    assert s.value() == model


@pytest.mark.parametrize("statement", [*WRITES, "s['list'].remove(1)"])
async def test_it_does_the_same_when_awaited(s, model, statement):
    await eval(statement, {"s": s.aio})
    exec(statement, {"s": model})
    assert s.value() == model


async def test_a_reference_can_be_awaited_and_iterated(s):
    assert await s.aio["list"][-1] == s["list"][-1].value() == 1
    assert [name async for name in s.aio["user"]] == ["age", "name"]
    assert [element async for element in s.aio["list"]] == START["list"]
    assert not inspect.isawaitable(s.aio)
    with pytest.raises(TypeError, match=re.escape("space.aio")):
        await s["name"]


@pytest.mark.parametrize(
    ("first", "statement", "expected"),
    [
        (0, "s.counter('x').add(5)", 5),
        (10, "s.counter('x').add(5)", 15),
        (None, "s.counter('x').add(5)", 5),
        (0, "s.bounded_counter('x').add(5)", 5),
        (False, "s.flag('x').put(True)", True),
        (True, "s.flag('x', wins='off').put(False)", False),
        ("", "s.text('x').append('a')", "a"),
        ("old", "s.text('x').put('new')", "new"),
        (9, "s.register('x', wins='max').put(1)", 1),
        ([], "s.set('x').add('a')", ["a"]),
        ([], "s.log('x').append('a')", ["a"]),
        (None, "s['x'].append('a')", ["a"]),
    ],
)
def test_an_assigned_first_value_becomes_the_data_type(s, first, statement, expected):
    s["x"] = first
    exec(statement, {"s": s})
    with s.transaction() as t:
        t["in"] = {"x": first}
        exec(statement, {"s": t["in"]})
    s["rows"][0]["x"] = first
    exec(statement, {"s": s["rows"][0]})
    assert [s.get("x"), s["in"].get("x"), s["rows"][0].get("x")] == [expected] * 3


def test_typed_references_have_the_operators_of_their_values(s):
    assert s.counter("ten").value() == 10 and s.read(s.counter("ten"), s.set("empty")) == [
        10,
        set(),
    ]
    counter, text, log, tags = s.counter("c"), s.text("t"), s.log("l"), s.set("tags")
    counter += 3
    counter -= 1
    text += "hello"
    log += ["a", "b"]
    tags.update("xy")
    tags.remove("x")
    assert (counter.value(), text[1:3], text[-1], "ell" in text) == (2, "el", "o", True)
    assert (log[-1], log[:1], "y" in tags, list(tags)) == ("b", ["a"], True, ["y"])
    for failing, error in (lambda: log[2], IndexError), (lambda: tags.remove("x"), KeyError):
        with pytest.raises(error):
            failing()
    for name in "t", "l", "tags":
        s[name].clear()
    assert s.read(text, log, tags) == ["", [], set()]


def test_increments_of_an_assigned_number_all_count(regions):
    a, b = regions.spaces("s")
    a.update(zero=0, ten=10, cost=0.5)
    regions.settle()
    regions.cut()
    for space, amount in (a, 5), (b, 3):
        space["zero"] += amount
        space["ten"] += amount
        space["cost"] += 0.25
    regions.heal()
    assert a.value() == b.value() == {"zero": 8, "ten": 18, "cost": 1.0}


def test_threads_lose_no_update_and_pop_a_key_once(s):
    def work(_):
        for _ in range(10):
            s["ten"] += 1
            s["ratio"] += 1.0
        return s.pop("name", None)

    with ThreadPoolExecutor(4) as pool:
        assert sorted(pool.map(work, range(4)), key=str) == [None, None, None, "ada"]
    assert s.read("ten", "ratio") == [50, 40.5]


def test_of_concurrent_types_one_wins_and_the_next_write_ends_the_conflict(regions):
    a, b = regions.spaces("s")
    regions.cut()
    a.text("x").append("a")
    b.counter("x").add()
    regions.heal()
    assert a["x"].value() == b["x"].value() == 1
    assert [(lost.path, lost.value) for lost in b["x"].superseded()] == [("/text:x", "a")]
    a["x"] += 1
    assert (a["x"].value(), a["x"].superseded()) == (2, [])


def test_concurrent_assignments_of_an_element_leave_one(regions):
    a, b = regions.spaces("s")
    a["seats"] = ["free", "free"]
    regions.settle()
    regions.cut()
    a["seats"][0] = "ann"
    b["seats"][0] = "bob"
    regions.heal()
    assert a["seats"].value() == b["seats"].value() in (["ann", "free"], ["bob", "free"])


@pytest.mark.parametrize(
    ("first", "amount"), [(1e300, 1.0), (1e-30, 1e-30), (2**70, 1), (1, 2**70)]
)
def test_numbers_beyond_a_counter_are_added_as_in_python(s, first, amount):
    s["x"] = first
    s["x"] += amount
    assert s["x"].value() == first + amount


@pytest.mark.parametrize(
    ("statement", "shown"),
    [
        ("s.counter('name').add(1)", "holds a register, not a number"),
        ("s.counter('name').value()", 'space["name"]'),
        ("s.read(s.counter('name'))", 'space["name"]'),
        ("s.text('name').append('!')", "assign a new value or remove it first"),
        ("s.bounded_counter('ten').take(1)", "not a bounded_counter"),
        ("s.set('list').add(1)", "holds a list, not a set"),
        ("len(s.log('list'))", 'space.list("list")'),
        ("s['user'].append(1)", "holds a map, not a list"),
        ("s['user'][0] = 1", "holds a map, not a list"),
        ("s['rows'][0]['n'].append(1)", "holds a register, not a list"),
        ("with s.transaction() as t: t['new'] = 'a'; t['new'] += 1", "not a number"),
        ("with s.transaction() as t: t['name'] += 'a'", 'space["name"].value()'),
        ("s['calls'].add(1)", 'space.counter("calls").add(...)'),
        ("s['list'].items()", 'space["list"].value()'),
        ("s['list'].keys()", 'space["list"].value()'),
        ("s['list'].sort()", 'space["list"].put(copy)'),
        ("s['list'].index(1)", 'space["list"].value().index('),
        ("s['list'][:1] = [1]", 'space.list("list").put('),
        ("s['list'][0] += 1", 'space.list("list")[0].value()'),
        ("s['name'].upper()", 'space["name"].value().upper('),
        ("s['user'].age", 'space["user"]["age"]'),
        ("s.counter('c').increment()", "it has add,"),
        ("s['ten'] + 1", 'space["ten"].value()'),
        ("'a' + s['name']", 'space["name"].value()'),
        ("s['ten'] *= 2", 'space["ten"].value()'),
        ("s['ten'] > 1", 'space["ten"].value()'),
        ("int(s['ten'])", 'space["ten"].value()'),
        ("f'{s[\"ratio\"]:.1f}'", 'space["ratio"].value()'),
        ("s['list'] == [1]", 'space["list"].value()'),
        ("s == {}", "space.value()"),
        ("s['x'] = s['ten']", ".value()"),
        ("s.append(1)", "space[name]"),
        ("s.aio['ten'] += 1", 'await space.counter("ten").add('),
        ("s.aio['list'] += [1]", 'await space["list"].extend('),
        ("'age' in s.aio['user']", 'await space["user"]["age"].exists()'),
        ("list(s.aio['list'])", 'await space["list"].'),
        ("s.aio['name'].upper()", '(await space["name"].value()).upper('),
    ],
)
def test_anything_else_shows_what_to_write(s, statement, shown):
    with pytest.raises(rejoin.Error, match=re.escape(shown)):
        exec(statement, {"s": s})
    assert s.value() == START


def test_missing_things_raise_what_python_raises(s):
    assert not hasattr(s["x"], "upper")
    with pytest.raises(KeyError):
        s.pop("x")
    with pytest.raises(ValueError):
        s["list"].remove(9)
    with pytest.raises(IndexError):
        s["empty"].pop()
