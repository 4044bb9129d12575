"""The tools' limits and merges, with servers in this process."""

import random
from contextlib import contextmanager

import pytest
from mcp_clients import ToolFailed, python_client

from rejoin.mcp._edits import splices
from rejoin.mcp._store import Store
from rejoin.mcp._tools import create_server
from rejoin.testing import Regions


@contextmanager
def tools_of(space):
    store = Store(space.node, space.name)
    with python_client(create_server(lambda _: store)) as tools:
        yield tools


@pytest.fixture
def tools(space):
    with tools_of(space) as tools:
        yield tools


def pages(tool, field, **arguments):
    found = [tool(**arguments)]
    while found[-1]["next_cursor"]:
        found.append(tool(**arguments, cursor=found[-1]["next_cursor"]))
    return [page[field] for page in found]


def test_searches_and_listings_are_paged(space, tools):
    assert tools.list_notes()["paths"] == tools.search()["results"] == []
    paths = [f"log/{number:04}.md" for number in range(1100)]
    with space.transaction() as t:
        for path in [*paths, "other.md"]:
            t["mcp"]["notes"].text(path).append("hello")
        for number in range(25):
            t["mcp"]["memories"][f"m{number}"] = {"text": f"fact {number}", "saved_ms": number}
    listed = pages(tools.list_notes, "paths", prefix="/log/")
    assert listed == [paths[start : start + 100] for start in range(0, 1100, 100)]
    found = pages(tools.search, "results", query="facts")
    assert [len(page) for page in found] == [10, 10, 5]
    assert len({memory["id"] for page in found for memory in page}) == 25
    newest = pages(tools.search, "results", scope="memories")
    assert [memory["id"] for page in newest for memory in page] == [f"m{24 - n}" for n in range(25)]
    assert tools.search()["results"] == newest[0]
    assert tools.search(query="fact", scope="notes")["results"] == []


def test_a_long_note_is_paged_and_limited(space, tools):
    text = "first " + "é" * 249_990 + " end"
    space["mcp"]["notes"].text("long").append(text)
    read, offset = [], 0
    while offset is not None:
        page = tools.read_note(path="long", offset=offset)
        read.append(page["text"])
        offset = page["next_offset"]
    assert "".join(read) == text and max(map(len, read)) == 20_000
    assert len(tools.search(query="first")["results"][0]["excerpt"]) <= 2000
    assert tools.search(scope="notes")["results"] == [{"path": "long", "excerpt": text[:200]}]
    with pytest.raises(ToolFailed, match="at most 250000"):
        tools.append_note(path="long", text="x")
    with pytest.raises(ToolFailed, match="at most 250000"):
        tools.edit_note(path="long", old_text="end", new_text="ending")
    space["mcp"]["notes"].text("long").append(" from a merge")
    assert tools.edit_note(path="long", old_text="first ", new_text="") == "Saved"


def test_bad_calls_change_nothing_and_say_why(space, tools):
    tools.append_note(path="n", text="aaa b")
    before = space.value()
    for tool, arguments, reason in [
        ("edit_note", {"path": "n", "old_text": "aa", "new_text": "x"}, "more than once"),
        ("edit_note", {"path": "n", "old_text": "c", "new_text": "x"}, "not in the note"),
        ("edit_note", {"path": "n", "old_text": "", "new_text": "x"}, "at least 1"),
        ("edit_note", {"path": "m", "old_text": "b", "new_text": "x"}, "no such note"),
        ("delete_note", {"path": "m"}, "no such note"),
        ("delete_note", {"path": "/"}, "expected a path"),
        ("append_note", {"path": "../n", "text": "x"}, "expected a path"),
        ("append_note", {"path": "a\x1b[2J", "text": "x"}, "expected a path"),
        ("append_note", {"path": "n", "text": "x" * 20_001}, "at most 20000"),
        ("read_note", {"path": "n", "offset": -1}, "greater than or equal"),
        ("remember", {"text": " "}, "pattern"),
        ("remember", {"text": "x" * 2001}, "at most 2000"),
        ("forget", {"id": ""}, "at least 1"),
        ("forget", {"id": "../notes"}, "no memory"),
        ("search", {"cursor": "nonsense"}, "cursor"),
    ]:
        with pytest.raises(ToolFailed, match=reason):
            getattr(tools, tool)(**arguments)
    assert space.value() == before


def test_text_stays_text(tools):
    for text in "null", '{"text": "inner"}', '["a"]', 'a "quote" OR NOT (x*':
        memory_id = tools.remember(text=text).split()[-1]
        assert [each["text"] for each in tools.search(query=text)["results"]] == [text]
        tools.forget(id=memory_id)
    tools.append_note(path="./list:100%//cafe\u0301 *.md", text='{"a": 1}')
    assert tools.list_notes()["paths"] == ["list:100%/café *.md"]
    assert tools.read_note(path="/list:100%/café *.md")["text"] == '{"a": 1}\n'


def test_an_emptied_note_remains(tools):
    tools.append_note(path="n", text="x")
    tools.edit_note(path="n", old_text="x\n", new_text="")
    assert tools.read_note(path="n")["text"] == ""


def test_a_forgotten_memory_leaves_the_history(node, tmp_path, until):
    space = node.space(tmp_path.name, history=True)
    with tools_of(space) as tools:
        memory_id = tools.remember(text="the PIN is swordfish").split()[-1]
        assert "swordfish" in str(space.feed())
        tools.forget(id=memory_id)
        until(lambda: "swordfish" not in str(space.feed()))


def test_search_recreates_a_dropped_index(space, tools):
    tools.remember(text="a fact")
    space.index("mcp").drop()
    assert len(tools.search(query="fact")["results"]) == 1


def test_concurrent_edits_merge_as_the_guide_says(tmp_path):
    def edit(old, new):
        return lambda tools, path: tools.edit_note(path=path, old_text=old, new_text=new)

    def append(text):
        return lambda tools, path: tools.append_note(path=path, text=text)

    def delete(tools, path):
        tools.delete_note(path=path)

    line = "Ann meets Bob on Monday"
    cases = [
        (
            line,
            edit(line, "Eve meets Bob on Friday"),
            edit(line, "Ann meets Carl on Monday"),
            ["Eve meets Carl on Friday"],
        ),
        ("a", edit("a", "b"), append("c"), ["b\nc"]),
        ("a", append("b"), append("c"), ["a\nb\nc", "a\nc\nb"]),
        (None, append("b"), append("c"), ["b\nc", "c\nb"]),
        ("port 10", edit("1", "2"), edit("10", "30"), ["port 20 30", "port 30 20"]),
        ("10 kg", edit("10", "20"), edit("10", "30"), ["20 30 kg", "30 20 kg"]),
        ("10", edit("10", "20"), edit("10", "30"), ["20\n30", "30\n20"]),
        ("a", delete, append("b"), ["b"]),
    ]
    with Regions(tmp_path) as regions:
        here, there = regions.spaces("memory")
        with tools_of(here) as a, tools_of(there) as b:
            for number, (start, *_) in enumerate(cases):
                if start:
                    a.append_note(path=str(number), text=start)
            erased = a.remember(text="erased").split()[-1]
            regions.settle()
            regions.cut()
            for number, (_, at_a, at_b, _) in enumerate(cases):
                at_a(a, str(number))
                at_b(b, str(number))
            a.forget(id=erased)
            b.remember(text="kept")
            regions.heal()
            for tools in a, b:
                for number, (*_, merged) in enumerate(cases):
                    assert tools.read_note(path=str(number))["text"].removesuffix("\n") in merged
                (memory,) = tools.search(scope="memories")["results"]
                assert memory["text"] == "kept"


def test_splices_turn_any_text_into_any_other():
    draw = random.Random(1)
    pieces = ["a", "b", "ab", " ", "  ", "\n", "\r\n", "\r", "\t", "🙂", "\u00a0", "\x1c"]
    for _ in range(5000):
        before, after = ("".join(draw.choices(pieces, k=draw.randrange(12))) for _ in "12")
        text = before
        for index, count, inserted in splices(before, after):
            assert index + count <= len(text)
            text = text[:index] + inserted + text[index + count :]
        assert text == after, repr(before)
