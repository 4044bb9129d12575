"""Copying threads and items between Rejoin, SQLite and Postgres."""

import runpy
from contextlib import ExitStack
from dataclasses import dataclass
from datetime import timezone
from pathlib import Path
from typing import Any, NamedTuple
from uuid import uuid4

import psycopg
import pytest
from langgraph.checkpoint.base import id as checkpoint_ids
from langgraph.checkpoint.memory import InMemorySaver
from langgraph.checkpoint.postgres import PostgresSaver
from langgraph.checkpoint.serde.encrypted import EncryptedSerializer
from langgraph.checkpoint.sqlite import SqliteSaver
from langgraph.store.postgres import PostgresStore
from langgraph.store.sqlite import SqliteStore
from langgraph.types import Command

import rejoin
from rejoin.langgraph import RejoinSaver, RejoinStore, auto_merge, copy_store, copy_threads
from rejoin.langgraph.__main__ import main

POSTGRES = runpy.run_path(str(Path(__file__).parents[3] / "bench/python/postgres.py"))

pytestmark = pytest.mark.slow_over_http


@dataclass
class Plan:
    city: str


class Database(NamedTuple):
    place: str
    saver: Any
    store: Any


@pytest.fixture(scope="module")
def postgres():
    if not POSTGRES["PROGRAMS"]:
        pytest.skip("needs the Debian package postgresql")
    with POSTGRES["server"]() as url:
        yield url


@pytest.fixture(params=["sqlite", "postgres"])
def database(request, tmp_path, monkeypatch):
    if request.param == "postgres":
        url, name = request.getfixturevalue("postgres"), f"db{uuid4().hex}"
        with psycopg.connect(url, autocommit=True) as connection:
            connection.execute(f"CREATE DATABASE {name}")
        place, kinds = url.replace("/postgres?", f"/{name}?"), (PostgresSaver, PostgresStore)
    else:
        place, kinds = str(tmp_path / "old threads.db"), (SqliteSaver, SqliteStore)
    with ExitStack() as stack:
        saver, store = (stack.enter_context(kind.from_conn_string(place)) for kind in kinds)
        saver.setup()
        store.setup()
        if request.param == "encrypted":
            monkeypatch.setenv("LANGGRAPH_AES_KEY", "k" * 16)
            saver.serde = EncryptedSerializer.from_pycryptodome_aes()
        yield Database(place, saver, store)


class Migration(NamedTuple):
    source: Database
    target: Database
    run: Any


@pytest.fixture(params=["in", "out"])
def migration(request, database, space, capsys, monkeypatch):
    memory = space.node.space(space.name + "-memory")
    saver = RejoinSaver(space, serde=database.saver.serde)
    own = Database(str(space.node.directory), saver, RejoinStore(memory))
    source, target = (database, own) if request.param == "in" else (own, database)

    def run(*options):
        spaces = ["--space", space.name, "--store-space", memory.name]
        with monkeypatch.context() as patch:
            patch.delitem(globals(), "Plan")  # the command does not have the application's classes
            main([source.place, target.place, *spaces, *options])
        return capsys.readouterr().out.splitlines()

    return Migration(source, target, run)


def history(chat):
    states = chat.graph.get_state_history(chat.config)
    return [
        (each.config, each.parent_config, each.values, each.metadata, each.tasks) for each in states
    ]


@pytest.mark.parametrize("database", ["sqlite", "encrypted", "postgres"], indirect=True)
def test_copied_threads_are_the_same_and_go_on(migration, chat_on):
    old, new = chat_on(migration.source.saver), chat_on(migration.target.saver)
    chat_on(old.saver, "other").say("other")
    old.say("a", plan=Plan("Rome"))
    then = old.state.config
    old.say("regretted")
    old.say("b", at=then)
    assert migration.run()[0] == "threads: 2, new checkpoints: 12"
    old.say(*"cde?")
    assert migration.run()[0] == "threads: 2, new checkpoints: 11"
    assert history(new) == history(old)
    if isinstance(new.saver, RejoinSaver):
        assert list(new.saver.list(None)) == list(old.saver.list(None))
        auto_merge(new.graph, resume_once=True)
    new.graph.invoke(Command(resume="f"), new.config)
    new.say("g")
    assert migration.run()[0] == "threads: 2, new checkpoints: 0"
    assert new.words() == list("abcdefg")
    assert new.state.values["plan"] == Plan("Rome")
    with pytest.raises(SystemExit, match="no thread 'nope'"):
        migration.run("--thread", "nope")


def test_a_pause_that_was_answered_between_two_copies_counts_once(migration, chat_on):
    old, new = chat_on(migration.source.saver), chat_on(migration.target.saver)
    old.say("a", "?")
    migration.run()
    migration.run()
    old.graph.invoke(Command(resume="b"), old.config)
    migration.run()
    assert (new.words(), new.state.next) == (["a", "b"], ())
    assert history(new) == history(old)


def test_deleted_threads_stay_deleted(migration, chat_on):
    source, target = migration.source.saver, migration.target.saver
    for name in "kept", "deleted", "continued", "reused":
        chat_on(source, name).say("secret")
    migration.run()
    for name in "deleted", "continued", "reused":
        target.delete_thread(name)
    chat_on(source, "continued").say("more")
    chat_on(source, "late").say("late")
    chat_on(target, "reused").say("new")
    assert migration.run()[0] == "threads: 5, new checkpoints: 3"
    assert "stay deleted in the target: 2" in migration.run()[1]
    left = {each.config["configurable"]["thread_id"] for each in target.list(None)}
    assert left == {"kept", "late", "reused"}
    assert chat_on(target, "reused").words() == ["new"]
    migration.run("--thread", "continued", "--restore-deleted")
    assert chat_on(target, "continued").words() == ["secret", "more"]


def test_erased_and_pruned_checkpoints_stay_away(database, chat, chat_on, space):
    old = chat_on(database.saver)
    old.say(*"abcdef")
    chat_on(database.saver, "ada's thread").say("secret")
    copy_threads(old.saver, chat.saver)
    chat.saver.prune(["t"])
    chat.saver.erase_thread("ada's thread")
    old.say("g")
    assert copy_threads(old.saver, chat.saver) == 3
    assert (chat.words(), chat.saver.threads()) == (list("abcdefg"), ["t"])
    assert "ada's thread" not in str(space.value())


def test_a_round_trip_continues_on_each_side(database, chat, chat_on):
    old = chat_on(database.saver)
    old.say(*"abcde")
    copy_threads(old.saver, chat.saver)
    chat.say(*"fgh")
    copy_threads(chat.saver, old.saver)
    old.say("i")
    copy_threads(old.saver, chat.saver)
    chat.say("j")
    assert (old.words(), chat.words()) == (list("abcdefghi"), list("abcdefghij"))


def test_a_thread_that_both_sides_have_continued_is_merged_in_rejoin(database, chat, chat_on):
    other = chat_on(database.saver)
    chat.say("a")
    copy_threads(chat.saver, other.saver)
    other.say("b")
    chat.say("c")
    with pytest.raises(rejoin.Conflict, match="'t': both sides have continued"):
        copy_threads(chat.saver, other.saver)
    assert other.words() == ["a", "b"]
    copy_threads(other.saver, chat.saver)
    chat.merge()
    copy_threads(chat.saver, other.saver)
    assert other.words() == ["a", "b", "c"]


@pytest.mark.parametrize("was_copied", [False, True])
@pytest.mark.parametrize("first", ["b", "?"])
def test_branches_are_copied_only_after_a_merge(
    database, regions, a, b, chat_on, first, was_copied
):
    a.say("a")
    regions.settle()
    regions.cut()
    a.say(first)
    b.say("c")
    if was_copied:
        copy_threads(b.saver, database.saver)
    regions.heal()
    chat_on(b.saver, "whole").say("whole")
    for target in database.saver, RejoinSaver(regions.b.space("target")):
        with pytest.raises(rejoin.Conflict, match="'t': it has unmerged branches"):
            copy_threads(b.saver, target)
        assert chat_on(target, "whole").words() == ["whole"]
    b.merge()
    copy_threads(b.saver, database.saver)
    assert copy_threads(b.saver, database.saver) == 0
    new = chat_on(database.saver)
    assert (new.state.values, new.state.interrupts) == (b.state.values, b.state.interrupts)
    if first == "?":
        new.graph.invoke(Command(resume={b.state.interrupts[0].id: "b"}), new.config)
    new.say("d")
    assert sorted(new.words()) == list("abcd")


def test_the_head_is_continued_although_a_clock_was_ahead(database, chat, chat_on, monkeypatch):
    now = checkpoint_ids.time.time_ns
    with monkeypatch.context() as patch:
        patch.setattr(checkpoint_ids, "_last_v6_timestamp", None)
        patch.setattr(checkpoint_ids.time, "time_ns", lambda: now() + 3600 * 10**9)
        chat.say("a")
    copy_threads(chat.saver, database.saver)
    chat.say("b")
    copy_threads(chat.saver, database.saver)
    new = chat_on(database.saver)
    new.say("c")
    assert new.words() == ["a", "b", "c"]


def test_a_paused_subagent_is_resumed_after_a_copy_out(database, space, agent_on):
    agent = agent_on(space, nested=True)
    agent.say("1 look then pay")
    copy_threads(agent.saver, database.saver)
    agent.graph.checkpointer = database.saver
    agent.answer()
    assert [name for name, _ in agent.runs] == ["look", "pay"]
    assert agent.transcript()[-1] == "ok"


def contents(store):
    def aware(moment):
        return moment.replace(tzinfo=moment.tzinfo or timezone.utc)

    return {
        (*each.namespace, each.key): (each.value, aware(each.created_at), aware(each.updated_at))
        for each in store.search((), limit=1000, refresh_ttl=False)
    }


def test_items_are_copied_and_deleted_ones_stay_deleted(migration):
    source, target = migration.source.store, migration.target.store
    for number in range(210):
        source.put(("users", f"u{number % 3}"), f"k.{number}", {"n": number, "text": "é"})
    assert migration.run()[-1] == "new or changed items: 210"
    assert contents(target) == contents(source)
    place = "users", "u0"
    target.delete(place, "k.0")
    target.put(place, "k.3", {"by": "target"})
    for key in "k.0", "k.6", "new":
        source.put(place, key, {"by": "source"})
    assert migration.run()[-1] == "new or changed items: 2"
    found = [target.get(place, key) for key in ("k.0", "k.3", "k.6", "new")]
    assert [each and each.value["by"] for each in found] == [None, "target", "source", "source"]
    assert migration.run("--restore-deleted")[-1] == "new or changed items: 1"


def test_an_item_keeps_its_ttl_in_both_directions(database, space):
    source, back = RejoinStore(space), space.node.space(space.name + "-back")
    source.put(("users",), "ada", {"n": 1}, ttl=60)
    copy_store(source, database.store)
    copy_store(database.store, RejoinStore(back))
    queries = [{"path": "/items/users./ada", "as": "expiry"}, "/items/users./ada/item"]
    before, after = (each.call("read", paths=queries)["results"] for each in (space, back))
    assert before[0]["value"]
    assert after == before


def test_embeddings_are_computed_by_a_later_copy(tmp_path, node, space, capsys):
    index = {"dims": 2, "embed": lambda texts: [[1.0, "tea" in text] for text in texts]}
    file = str(tmp_path / "memory.db")
    with SqliteStore.from_conn_string(file) as source:  # an index needs a SQLite extension
        source.conn.execute("CREATE TABLE store_vectors AS SELECT 'tea' AS key")
        for drink in "tea", "milk":
            source.put(("users",), drink, {"likes": drink})
        with SqliteSaver.from_conn_string(threads := str(tmp_path / "threads.db")) as saver:
            saver.setup()
        main([threads, str(node.directory), "--store", file, "--store-space", space.name])
        assert "cannot compute embeddings" in capsys.readouterr().out
        target = RejoinStore(space, index=index)
        assert [copy_store(source, target) for _ in range(2)] == [2, 0]
    best = target.search(("users",), query="tea")[0]
    assert (best.key, best.score) == ("tea", pytest.approx(1))


def test_any_saver_is_a_source_but_not_a_target(chat, chat_on):
    old = chat_on(InMemorySaver())
    old.say("a")
    copy_threads(old.saver, chat.saver)
    assert chat.words() == ["a"]
    with pytest.raises(rejoin.WrongType, match="SqliteSaver or PostgresSaver"):
        copy_threads(chat.saver, old.saver)


def test_a_wrong_source_is_named_and_nothing_is_made(tmp_path: Path) -> None:
    with pytest.raises(SystemExit, match=r"missing\.db: cannot be read"):
        main([str(tmp_path / "missing.db"), str(tmp_path / "state")])
    with pytest.raises(SystemExit, match="Postgres saver cannot be read"):
        main([f"postgresql:///postgres?host={tmp_path}", str(tmp_path / "state")])
    with pytest.raises(SystemExit, match="not the directory of a node"):
        main([str(tmp_path), str(tmp_path / "new.db")])
    assert list(tmp_path.iterdir()) == []
