"""After an erasure, no node can return the text of a thread or of a user's items."""

import json
import re
from base64 import b64decode

import pytest
from langgraph.checkpoint.serde.encrypted import EncryptedSerializer
from langgraph.graph import START, MessagesState, StateGraph
from langgraph.types import Command

import rejoin
from rejoin.langgraph import RejoinSaver, RejoinStore, auto_merge

SECRET = "hunter2"
LARGE = f"{SECRET} " * 5000


def of(user, thread, **metadata):
    return {"configurable": {"thread_id": thread}, "metadata": {"user_id": user, **metadata}}


def decoded(answer):
    text = json.dumps(answer)
    return text + "".join(str(b64decode(each)) for each in re.findall(r'bytes": "([^"]*)', text))


def leaks(space):
    """The ways in which the secret can be obtained from a node."""
    events = space.call("history", limit=10_000)["events"]
    indexes = [each["name"] for each in space.call("indexes")["indexes"]]
    answers = {
        "read": space.call("export"),
        "feed": space.call("feed", limit=10_000),
        "history": events,
        "at": [space.call("at", version=each["event"]) for each in events[::5]],
        "search": [space.call("search", index=name, limit=1000) for name in indexes],
    }
    found = {name for name, answer in answers.items() if SECRET in decoded(answer)}
    for file in (each for each in space.node.directory.rglob("*") if each.is_file()):
        if SECRET.encode() in file.read_bytes():
            found.add("attachment" if "attachments" in file.parts else "disk")
    return found


@pytest.fixture
def spaces(regions):
    return [node.space("agents", history=True) for node in (regions.a, regions.b)]


@pytest.fixture
def expect_erasure(regions, spaces, until):
    def around(erase):
        regions.settle()
        for space in spaces:
            RejoinSaver(space).list_threads()
            list(RejoinSaver(space).list(None, limit=1))
            RejoinStore(space).search(())
            until(
                lambda space=space: (
                    {"read", "feed", "history", "at", "search", "attachment"} <= leaks(space)
                )
            )
        result = erase()
        regions.settle()
        for space in spaces:
            until(
                lambda space=space: not any(e["open"] for e in space.call("erasures")["erasures"])
            )
            assert leaks(space) == set()
        return result

    return around


def offloading(space):
    return rejoin.offload_large_values(space, above=16 << 10)


def test_a_thread_is_erased_on_both_nodes(regions, spaces, expect_erasure, chat_on):
    a, b = (chat_on(RejoinSaver(offloading(space))) for space in spaces)
    auto_merge(a.graph, resume_once=True)
    other = chat_on(a.saver, "other")
    other.say("kept")
    a.say(SECRET, LARGE, "?", at=of("ada", "t", title=SECRET))
    a.graph.invoke(Command(resume=SECRET), a.config)
    expect_erasure(lambda: b.saver.erase_thread("t"))
    assert (a.saver.threads(), other.words()) == (["other"], ["kept"])
    a.say("again")
    regions.settle()
    assert b.words() == ["again"]


def test_a_user_is_erased_with_deleted_threads_and_items(spaces, expect_erasure, chat_on):
    saver, store = RejoinSaver(offloading(spaces[0])), RejoinStore(offloading(spaces[0]))
    chat = chat_on(saver)
    for thread in "a/b", "deleted", "unset":
        chat.say(SECRET, LARGE, at=of("ada", thread, title=SECRET))
    chat.say("more", at=of(None, "unset"))
    saver.delete_thread("deleted")
    chat.say("handed over", at=of("ada", "bob's"))
    chat.say("kept", at=of("bob", "bob's"))
    chat.say("deleted", at=of("ada", "reused"))
    saver.delete_thread("reused")
    chat_on(saver, "reused").say("kept")
    for *namespace, key in [
        ("users", "ada", "seat"),
        ("users", "ada", "trips", "rome"),
        ("users", "ada", "deleted", "key"),
        ("users", "ada"),
        ("mail", "ada@example.org"),
    ]:
        store.put(tuple(namespace), key, {"text": SECRET})
    store.put(("users", "ada"), "large", {"text": LARGE})
    store.delete(("users", "ada", "deleted"), "key")
    kept = {("users", "adam", "seat"), ("users", "bob"), ("mail", "ada@example", "org", "key")}
    for *namespace, key in kept:
        store.put(tuple(namespace), key, {"text": "kept"})
    namespaces = [("users", "ada"), ("mail", "ada@example.org")]
    erased = expect_erasure(
        lambda: RejoinSaver(spaces[1]).erase_user(
            "ada", store=RejoinStore(spaces[1]), namespaces=namespaces
        )
    )
    assert (erased, saver.threads()) == (["a/b", "deleted", "unset"], ["bob's", "reused"])
    assert {(*each.namespace, each.key) for each in store.search(())} == kept


async def test_a_user_is_found_without_history_and_indexed_metadata(space, chat_on):
    saver = RejoinSaver(space, serde=EncryptedSerializer.from_pycryptodome_aes(key=b"k" * 16))
    store = RejoinStore(space)
    for owner in 7, 8:
        chat_on(saver).say("hi", at={"configurable": {"thread_id": f"t{owner}", "owner": owner}})
        await store.aput((str(owner), "memories"), "key", {"n": 1})
    assert await saver.aerase_user(7, key="owner", store=store, namespaces=[("7",)]) == ["t7"]
    assert (saver.threads(), store.list_namespaces()) == (["t8"], [("8", "memories")])


def test_an_active_run_does_not_restore_an_erased_thread(space):
    def step(_):
        RejoinSaver(space).erase_thread("t")
        return {"messages": [("ai", SECRET)]}

    graph = StateGraph(MessagesState).add_node(step).add_edge(START, "step")
    graph.compile(RejoinSaver(space)).invoke(
        {"messages": [SECRET]}, of("ada", "t"), durability="sync"
    )
    assert list(space.value()) == ["rejoin.erasures"]


@pytest.mark.parametrize(
    ("user", "namespaces"),
    [(None, [("a",)]), ("ada", []), ("ada", [()]), ("ada", ("users", "ada")), ("ada", [("a", "")])],
)
def test_wrong_arguments_erase_nothing(space, chat, user, namespaces):
    chat.say("hi", at=of("ada", "t"))
    with pytest.raises(rejoin.InvalidArgument):
        chat.saver.erase_user(user, store=RejoinStore(space), namespaces=namespaces)
    assert "rejoin.erasures" not in space.value()
