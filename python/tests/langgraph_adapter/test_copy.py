"""The command that copies threads from another saver."""

import runpy
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest
from langgraph.checkpoint.postgres import PostgresSaver
from langgraph.checkpoint.serde.encrypted import EncryptedSerializer
from langgraph.checkpoint.sqlite import SqliteSaver
from langgraph.types import Command

import rejoin
from rejoin.langgraph import RejoinSaver
from rejoin.langgraph.__main__ import main

POSTGRES = runpy.run_path(str(Path(__file__).parents[3] / "bench/python/postgres.py"))


@dataclass
class Plan:
    city: str


@pytest.fixture(params=["sqlite", "encrypted", "postgres"])
def source(request: Any, tmp_path: Path, monkeypatch: Any) -> Iterator[tuple[str, Any]]:
    if request.param == "postgres":
        if not POSTGRES["PROGRAMS"]:
            pytest.skip("needs the Debian package postgresql")
        with POSTGRES["server"]() as url, PostgresSaver.from_conn_string(url) as saver:
            saver.setup()
            yield url, saver
        return
    file = str(tmp_path / "old threads.db")
    with SqliteSaver.from_conn_string(file) as saver:
        if request.param == "encrypted":
            monkeypatch.setenv("LANGGRAPH_AES_KEY", "k" * 16)
            saver.serde = EncryptedSerializer.from_pycryptodome_aes()
        yield file, saver


def test_copied_threads_are_the_same_and_go_on(
    source: tuple[str, Any], space: rejoin.Space, chat_on: Any, capsys: Any, monkeypatch: Any
) -> None:
    place, saver = source

    def copy() -> str:
        with monkeypatch.context() as patch:
            patch.delitem(globals(), "Plan")  # the command does not have the application's classes
            main([place, str(space.node.directory), "--space", space.name])
        return capsys.readouterr().out

    old, new = chat_on(saver), chat_on(RejoinSaver(space, serde=saver.serde))
    chat_on(saver, "other").say("other")
    old.say("a", plan=Plan("Rome"))
    then = old.state.config
    old.say("regretted")
    old.say("b", at=then)
    assert copy() == "threads: 2, new checkpoints: 12\n"
    old.say(*"cde?")
    assert copy() == "threads: 2, new checkpoints: 11\n"
    assert list(new.saver.list(None)) == list(saver.list(None))
    new.graph.invoke(Command(resume="f"), new.config)
    new.say("g")
    assert copy() == "threads: 2, new checkpoints: 0\n"
    assert (new.merge().ends, new.words()) == ([], list("abcdefg"))
    assert new.state.values["plan"] == Plan("Rome")
    with pytest.raises(SystemExit, match="no thread 'nope'"):
        main([place, str(space.node.directory), "--thread", "nope"])


def test_a_wrong_source_is_named_and_nothing_is_made(tmp_path: Path) -> None:
    with pytest.raises(SystemExit, match=r"missing\.db: cannot be read"):
        main([str(tmp_path / "missing.db"), str(tmp_path / "state")])
    with pytest.raises(SystemExit, match="Postgres saver cannot be read"):
        main([f"postgresql:///postgres?host={tmp_path}", str(tmp_path / "state")])
    assert list(tmp_path.iterdir()) == []
