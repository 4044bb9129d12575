"""A pytest plugin that aims the OpenAI Agents SDK's tests of `SQLiteSession` at ours."""

import inspect
import re
import uuid
from typing import Any

import agents
import pytest

import rejoin
from rejoin.openai_agents import RejoinSession

NODE = rejoin.connect()
ABOUT_SQLITE = re.compile(r"sqlite3|[sS]ession\w*\._|_closed_rejects_")


class Session(RejoinSession):
    def __init__(self, session_id: str, db_path: object = ":memory:", **options: Any) -> None:
        name = uuid.uuid4() if db_path == ":memory:" else db_path
        super().__init__(session_id, NODE.space(str(name)), **options)

    def close(self) -> None:
        """A session has no connection of its own."""


agents.SQLiteSession = Session


def pytest_collection_modifyitems(items: list[pytest.Function]) -> None:
    """Keeps those that make a session and use only what the protocol has."""
    sources = {item: inspect.getsource(item.function) for item in items}
    items[:] = [
        item
        for item, source in sources.items()
        if "SQLiteSession(" in source and not ABOUT_SQLITE.search(source)
    ]
