"""What the saver promises beyond LangGraph's suites."""

import os
import signal
import time
from base64 import b64decode
from pathlib import Path
from typing import Any

import pytest
from langgraph.checkpoint.base import id as checkpoint_ids
from langgraph.checkpoint.serde.encrypted import EncryptedSerializer

import rejoin
from rejoin.langgraph import RejoinSaver
from rejoin.langgraph._threads import cache, reading, upkeep
from rejoin.testing import Regions


def stored(space: rejoin.Space) -> bytes:
    def flat(part: Any) -> bytes:
        if isinstance(part, dict):
            return b64decode(part["$bytes"]) if "$bytes" in part else flat(list(part.values()))
        return b"".join(map(flat, part)) if isinstance(part, list) else str(part).encode()

    return flat(space.call("export")["json"])


def test_a_turn_from_a_clock_that_is_behind_is_the_newest(chat: Any, monkeypatch: Any) -> None:
    chat.say("one")
    first, now = chat.state.config["configurable"]["checkpoint_id"], time.time_ns
    monkeypatch.setattr(time, "time_ns", lambda: now() - 3600 * 10**9)
    monkeypatch.setattr(checkpoint_ids, "_last_v6_timestamp", None)
    chat.say("two", "three")
    assert chat.state.config["configurable"]["checkpoint_id"] < first
    assert chat.words() == ["one", "two", "three"]
    history = list(chat.saver.list(chat.config))
    assert [each.metadata["step"] for each in history] == list(range(7, -2, -1))
    assert list(chat.saver.list(chat.config, before=history[4].config, limit=3)) == history[5:8]


def test_each_message_is_stored_once(space: rejoin.Space, chat_on: Any) -> None:
    texts = [f"{number:03} " * 500 for number in range(20)]
    for text in texts:
        chat_on(RejoinSaver(space)).say(text)
    assert list(map(stored(space).count, map(str.encode, texts))) == [1] * 20


def test_encrypted_elements_are_stored_once(space: rejoin.Space, chat_on: Any) -> None:
    serde = EncryptedSerializer.from_pycryptodome_aes(key=b"k" * 16)
    for word in "secret " * 50_000, *["secret"] * 9:
        chat = chat_on(RejoinSaver(space, serde=serde))
        chat.say(word)
    assert len(chat.words()) == 10
    assert b"secret" not in stored(space)
    assert len(stored(space)) < 2 * 350_000


@pytest.mark.parametrize(
    "value",
    [
        [],
        ["v", "name"],
        [["p", "name"], None, 1.0, 1, True, b"x", 2**63, {"$bytes": "x"}],
        {"a": {"b": [1, "long" * 20]}, "c": ["l"]},
        {1: [2]},
        list(range(16 * 16 * 2 + 17)),
        bytearray(b"x"),
    ],
)
def test_a_value_comes_back_as_it_was(space: rejoin.Space, chat: Any, value: Any) -> None:
    chat.say("one", plan=value)
    other = RejoinSaver(space)
    for saved in other.get_tuple(chat.config), next(other.list(None)):
        assert repr(saved.checkpoint["channel_values"]["plan"]) == repr(value)


def test_a_list_may_be_larger_than_a_request(space: rejoin.Space, chat: Any, chat_on: Any) -> None:
    pictures = [bytes([number]) * (1 << 20) for number in range(14)]
    chat.say("one", plan=pictures, durability="exit")
    assert chat_on(RejoinSaver(space)).state.values["plan"] == pictures


def test_a_value_that_cannot_be_kept_is_named(chat: Any) -> None:
    with pytest.raises(rejoin.WrongType, match=r"plan\['steps'\]\[1\]: .*function"):
        chat.say("one", plan={"steps": [1, lambda: 2]}, durability="exit")


def test_a_value_beyond_the_size_limit_is_kept(
    chat: Any, chat_on: Any, space: rejoin.Space
) -> None:
    plan = bytes(range(256)) * (52 << 10)
    chat.say("one", plan=plan, durability="exit")
    assert chat_on(RejoinSaver(space)).state.values["plan"] == plan


def test_any_text_names_a_thread(chat: Any, chat_on: Any) -> None:
    names = ["", "$bytes", "a/b", "a%2Fb", "list:x", "é\n\0", "e\u0301", "é"]
    for number, name in enumerate(names):
        chat_on(chat.saver, name).say(str(number))
    assert [chat_on(chat.saver, name).words() for name in names] == [[str(n)] for n in range(8)]
    assert chat.saver.threads() == sorted(names)
    assert len(list(chat.saver.list(None))) == 24


def test_nothing_depends_on_the_cache_or_on_pages(chat: Any, monkeypatch: Any) -> None:
    monkeypatch.setattr(cache, "_BYTES_MAX", 0)
    monkeypatch.setattr(reading, "_ANCESTORS_PER_READ", 2)
    monkeypatch.setattr(reading, "_VALUES_PER_READ", 2)
    chat.say(*"abcdefg", durability="async")
    assert chat.words() == list("abcdefg")


def test_a_repeated_put_makes_no_branch(chat: Any) -> None:
    chat.say("one", "two")
    old = list(chat.saver.list(chat.config))[3]
    chat.saver.put(old.parent_config, old.checkpoint, old.metadata, {})
    assert len(chat.saver.ends(chat.config)) == 1


def test_turns_outlive_a_killed_node(tmp_path: Path, chat_on: Any) -> None:
    with rejoin.open(tmp_path) as node:
        chat = chat_on(RejoinSaver(node.space("threads")))
        for word in "abc":
            chat.say(word)
            os.kill(node.status()["pid"], signal.SIGKILL)
        assert chat_on(RejoinSaver(node.space("threads"))).words() == list("abc")


def test_values_that_another_process_deleted_are_sent_again(space: rejoin.Space, chat: Any) -> None:
    chat.say("one")
    saved = chat.saver.get_tuple(chat.config)
    RejoinSaver(space).delete_thread("t")
    assert stored(space) == b""
    child = {**saved.checkpoint, "id": str(checkpoint_ids.uuid6())}
    chat.saver.put(saved.config, child, {}, {})
    assert RejoinSaver(space).get(chat.config) == child


def test_a_deleted_thread_does_not_come_back_in_parts(regions: Regions, a: Any, b: Any) -> None:
    a.say("one")
    regions.settle()
    regions.cut()
    a.saver.delete_thread("t")
    b.say("two")
    regions.heal()
    for chat in a, b:
        assert (chat.state.values, list(chat.saver.list(None))) == ({}, [])
    b.say("anew")
    assert (b.merge().ends, b.words()) == ([], ["anew"])


def test_pruning_frees_values_and_keeps_delta_channels(regions: Regions, a: Any, b: Any) -> None:
    a.say("a", plan="former plan " * 9)
    a.say(*"bcdef", plan="present plan " * 9)
    regions.settle()
    a.saver.prune(["t"])
    regions.settle()
    assert b"former plan" not in stored(regions.b.space("threads"))
    assert len(list(b.saver.list(b.config))) == 5  # back to the last that holds the snapshot
    assert b.words() == list("abcdef")
    a.say("g", plan="former plan " * 9)
    regions.settle()
    assert b.state.values["plan"] == "former plan " * 9


def test_pruning_spares_what_a_merge_needs(regions: Regions, a: Any, b: Any) -> None:
    a.say("one")
    regions.settle()
    regions.cut()
    a.say(*"abcd")
    b.say("x")
    with pytest.MonkeyPatch.context() as patch, pytest.raises(rejoin.Timeout, match="b does not"):
        patch.setattr(upkeep, "_PEER_TIMEOUT_MS", 50)
        a.saver.prune(["t"])
    regions.heal()
    a.saver.prune(["t"])
    assert (a.merge().unjoined, a.words()) == ([], ["one", *"abcdx"])


def test_deleting_a_run_spares_values_that_a_peer_may_need(
    regions: Regions, a: Any, b: Any, monkeypatch: Any
) -> None:
    monkeypatch.setattr(upkeep, "_PEER_TIMEOUT_MS", 50)
    a.say("one")
    a.say("two", at={**a.config, "metadata": {"run_id": "second"}})
    regions.settle()
    regions.cut()
    b.say("three")
    a.saver.delete_for_runs(["second"])
    assert a.words() == ["one"]
    regions.heal()
    assert [m.content for m in a.state.values["messages"][::2]] == ["one", "two", "three"]


def test_a_copy_lives_without_its_source(chat: Any, chat_on: Any) -> None:
    chat.say("one", "two")
    chat.saver.copy_thread("t", "u")
    chat.saver.delete_thread("t")
    copy = chat_on(chat.saver, "u")
    copy.say("three")
    assert copy.words() == ["one", "two", "three"]


def test_wrong_calls_are_told_what_is_wrong(node: rejoin.Node, chat: Any) -> None:
    with pytest.raises(rejoin.WrongType, match="expected a space"):
        RejoinSaver(node)
    with pytest.raises(rejoin.InvalidArgument, match="thread_id"):
        chat.saver.get_tuple({})
    with pytest.raises(rejoin.InvalidArgument, match="list of ids"):
        chat.saver.prune("thread", strategy="delete")
    with pytest.raises(rejoin.InvalidArgument, match="keep_latest"):
        chat.saver.prune(["t"], strategy="latest")


def test_pruning_after_a_copied_checkpoint_keeps_delta_channels(chat: Any) -> None:
    chat.say("one", "two")
    chat.graph.update_state(chat.config, None, as_node="__copy__")
    chat.saver.prune(["t"])
    assert chat.words() == ["one", "two"]
