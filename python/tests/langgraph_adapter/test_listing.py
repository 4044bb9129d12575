"""Threads and checkpoints are listed by their metadata, at the cost of the result."""

import json
import random

import pytest
from langgraph.checkpoint.base import empty_checkpoint
from langgraph.checkpoint.serde.encrypted import EncryptedSerializer

import rejoin
from rejoin.langgraph import RejoinSaver, copy_threads
from rejoin.langgraph._threads import listing
from rejoin.langgraph._threads.catalog import Catalog


def write(saver, thread, namespace="", checkpoint_id=None, **metadata):
    config = {"configurable": {"thread_id": thread, "checkpoint_ns": namespace}}
    parent = saver.get_tuple(config)
    checkpoint = empty_checkpoint() | ({"id": checkpoint_id} if checkpoint_id else {})
    return saver.put(parent.config if parent else config, checkpoint, metadata, {})


def ids(page):
    return [each.thread_id for each in page.threads]


@pytest.fixture(params=["index", "scan"])
def with_and_without_index(request, monkeypatch):
    def refuse(*_):
        error = rejoin.Forbidden("the token may only read")
        error.answer = {"ok": False}
        raise error

    if request.param == "scan":
        monkeypatch.setattr(Catalog, "search", refuse)


@pytest.mark.usefixtures("with_and_without_index")
def test_threads_are_listed_newest_first_in_pages(space):
    saver = RejoinSaver(space)
    names = ["", "a/b", "$bytes", "é\n", "list:x", "five", "six"]
    for number, name in enumerate(names):
        write(saver, name, user="ada", odd=bool(number % 2), title=f"chat {number}")
        write(saver, f"other {number}", user="bob")
    write(saver, "a/b", title="renamed")
    write(saver, "", "subgraph", user="bob")
    pages = [saver.list_threads({"user": "ada"}, limit=3)]
    while pages[-1].next:
        pages.append(saver.list_threads({"user": "ada"}, limit=3, cursor=pages[-1].next))
    assert list(map(ids, pages)) == [["a/b", "six", "five"], ["list:x", "é\n", "$bytes"], [""]]
    first = pages[0].threads[0]
    assert first.metadata == {"user": "ada", "odd": True, "title": "renamed"}
    assert first.updated_at == saver.get({"configurable": {"thread_id": "a/b"}})["ts"]
    assert ids(saver.list_threads({"user": "ada", "odd": True})) == ["a/b", "five", "é\n"]
    assert len(saver.list_threads().threads) == 14
    assert saver.list_threads({"user": "nobody"}) == ([], None)


async def test_the_metadata_of_a_run_outlives_updates_merges_and_pruning(regions, a, b):
    a.say("one", at={**a.config, "metadata": {"user_id": "ada"}})
    regions.settle()
    regions.cut()
    a.say("two")
    b.say("three")
    regions.heal()
    b.merge()
    b.graph.update_state(b.config, {"plan": 1})
    b.saver.prune(["t"])
    (listed,) = (await b.saver.alist_threads({"user_id": "ada"})).threads
    assert (listed.thread_id, listed.metadata) == ("t", {"user_id": "ada"})
    space = regions.b.space("threads")
    assert list(space["labels"]["t"]) == list(space["checkpoints"]["t"])


@pytest.mark.usefixtures("with_and_without_index")
@pytest.mark.parametrize("place", ["metadata", "configurable"])
@pytest.mark.parametrize("later", [None, ["work"], "x" * 2000], ids=["none", "list", "long"])
def test_a_thread_leaves_a_listing_when_its_value_is_no_longer_indexed(chat, place, later):
    def run(**metadata):
        chat.say("hi", at=chat.config | {place: chat.config.get(place, {}) | metadata})

    saver = chat.saver
    run(folder="work", user="ada")
    run(folder=later)
    run()
    saver.reindex()
    saver.copy_thread("t", "copy")
    assert ids(saver.list_threads({"folder": "work"})) == []
    assert [each.metadata for each in saver.list_threads().threads] == [{"user": "ada"}] * 2
    assert not any("rejoin" in key for each in saver.list(None) for key in each.checkpoint)
    run(folder="work")
    assert ids(saver.list_threads({"folder": "work"})) == ["t"]
    run(folder=later)
    assert ids(saver.list_threads({"folder": "work"})) == []


def test_copies_are_listed_and_removed_threads_are_not(space, node, until):
    saver = RejoinSaver(space)
    for name in "kept", "deleted", "undone":
        write(saver, name, user="ada", run_id=name)
    write(RejoinSaver(space, ttl=0.05), "expired", user="ada")
    saver.copy_thread("kept", "copy")
    saver.delete_thread("deleted")
    saver.delete_for_runs(["undone"])
    until(lambda: "expired" not in saver.threads())
    assert list(space["summaries"]) == list(space["labels"]) == ["copy", "kept"]
    first = saver.list_threads({"user": "ada"}, limit=1)  # both have the same time
    assert sorted(ids(first) + ids(saver.list_threads(cursor=first.next))) == ["copy", "kept"]
    target = RejoinSaver(node.space(space.name + "-target"))
    copy_threads(saver, target, ["kept"])
    assert ids(target.list_threads({"user": "ada"})) == ["kept"]


@pytest.mark.parametrize("scope", [{}, {"thread_id": "t"}])
def test_a_continued_thread_of_release_0_2_0_is_listed_whole(space, scope):
    write(RejoinSaver(space), "t", user="ada")
    as_stored = [{"op": "remove", "path": path} for path in ("/labels", "/summaries")]
    as_stored.append({"op": "set", "path": "/stamps/t/multi_register:born", "value": "old"})
    space.call("apply", ops=as_stored)
    saver = RejoinSaver(space)
    write(saver, "t", user="ada")
    assert len(list(saver.list({"configurable": scope}, filter={"user": "ada"}))) == 2


def test_a_filter_finds_the_same_checkpoints_with_and_without_the_index(space, monkeypatch):
    monkeypatch.setattr(listing, "_CHECKPOINTS_PER_PAGE", 3)
    draw = random.Random(1)
    saver, scanner = RejoinSaver(space), RejoinSaver(space, indexed_metadata=[])
    values = [1, 1.0, True, "1", '{"a": 1}', "", "x" * 2000, None, [1], 2**60, "rejoin-offloaded::"]
    keys, configs = ["a", "a.b", "$bytes", "*"], []
    for number in draw.sample(range(100, 160), 60):  # a child's id can sort before its parent's
        metadata = {key: draw.choice(values) for key in draw.sample(keys, 3)}
        place = draw.choice("tuv"), draw.choice(["", "sub"]), str(number)
        configs.append(write(saver, *place, **metadata))
    found = 0
    for _ in range(60):
        scope = draw.choice([{}, {"thread_id": "t"}, {"thread_id": "u", "checkpoint_ns": ""}])
        config = {"configurable": scope or draw.choice([{}, {"checkpoint_ns": "sub"}])}
        options = {
            "filter": {
                key: draw.choice(values) for key in draw.sample(keys, draw.choice([1, 1, 2]))
            },
            "before": draw.choice([None, draw.choice(configs)]) if not scope else None,
        }
        if "checkpoint_ns" in config["configurable"]:
            options["before"] = None
        expected, limit = list(scanner.list(config, **options)), draw.choice([None, 1, 4])
        assert list(saver.list(config, **options, limit=limit)) == expected[:limit]
        found += len(expected)
    assert found > 100


def test_the_download_depends_on_the_result_only(space, monkeypatch):
    saver, sizes = RejoinSaver(space.node.space(space.name, wait="applied")), []
    call = type(saver._transport).call

    def counting(transport, request):
        answer = call(transport, request)
        sizes[-1] += len(json.dumps(answer))
        return answer

    for numbers in range(3), range(3, 60):
        for number in numbers:
            write(saver, f"chat {number:02}", user=f"u{number}")
            write(saver, "long", turn=number)
        saver.list_threads()
        with monkeypatch.context() as patch:
            patch.setattr(type(saver._transport), "call", counting)
            sizes.append(0)
            assert ids(saver.list_threads({"user": "u1"})) == ["chat 01"]
            assert len(list(saver.list(None, filter={"user": "u1"}))) == 1
            assert len(list(saver.list(None, limit=2))) == 2
            config = {"configurable": {"thread_id": "long"}}
            assert len(list(saver.list(config, filter={"turn": 2}))) == 1
    assert 0 < sizes[1] < 1.3 * sizes[0]


def test_an_encrypting_saver_reveals_only_the_keys_that_it_is_given(space):
    serde = EncryptedSerializer.from_pycryptodome_aes(key=b"k" * 16)
    saver = RejoinSaver(space, serde=serde)
    write(saver, "t", user="the user", title="the title")
    assert ids(saver.list_threads()) == ["t"]
    assert "the " not in str(space.value())
    with pytest.raises(rejoin.InvalidArgument, match="indexed_metadata"):
        saver.list_threads({"user": "the user"})
    saver = RejoinSaver(space, serde=serde, indexed_metadata=["user"])
    saver.reindex()
    assert ids(saver.list_threads({"user": "the user"})) == ["t"]
    assert len(list(saver.list(None, filter={"user": "the user", "title": "the title"}))) == 1
    assert "the title" not in str(space.value())
    RejoinSaver(space, serde=serde).reindex()
    assert "the " not in str(space.value())


@pytest.mark.parametrize(
    "options",
    [{"limit": 0}, {"limit": 1001}, {"cursor": 3}, {"cursor": "x" * 300}, {"filter": {"a": [1]}}],
)
def test_wrong_arguments_are_refused(space, options):
    with pytest.raises(rejoin.InvalidArgument, match=next(iter(options))):
        RejoinSaver(space).list_threads(**options)
