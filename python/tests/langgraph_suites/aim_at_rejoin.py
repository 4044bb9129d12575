"""A plugin that gives LangGraph's tests Rejoin's saver and store. Other tests are dropped."""

import inspect
import itertools
import os
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import langchain_core.language_models.base
import langgraph.store.sqlite
import pytest

import rejoin
from rejoin.langgraph import RejoinSaver, RejoinStore

_LEFT_OUT = {
    "test_imp_exception",  # an order of events that LangGraph's SQLite saver does not give either
    # Those about SQL:
    "test_vector_store_initialization",  # looks for tables
    "test_nonnull_migrations",
    "test_sql_injection_vulnerability",  # wants keys with quotes refused; here they are keys
    "test_escape_glob_literal",
    "test_namespace_match_pattern",
    "test_list_namespaces_prefix_uses_indexable_condition",
}
_FIXTURES = {"sync_checkpointer", "async_checkpointer", "sync_store", "async_store"}

_node = rejoin.connect()
_spaces = (_node.space(f"suite-{number}") for number in itertools.count())


@pytest.fixture
def sync_checkpointer() -> RejoinSaver:
    return RejoinSaver(next(_spaces))


@pytest.fixture
def async_checkpointer() -> RejoinSaver:
    return RejoinSaver(next(_spaces))


@pytest.fixture
def sync_store() -> RejoinStore:
    return RejoinStore(next(_spaces))


@pytest.fixture
def async_store() -> RejoinStore:
    return RejoinStore(next(_spaces))


class _InPlaceOfSqlite(RejoinStore):
    @classmethod
    @contextmanager
    def from_conn_string(cls, _: str, *, index: Any = None) -> Iterator[RejoinStore]:
        yield cls(next(_spaces), index=index and {**index, "fields": index.get("text_fields")})

    def setup(self) -> None:
        """There are no tables to make."""


langgraph.store.sqlite.SqliteStore = _InPlaceOfSqlite
# LangGraph's tests compare model metadata, which has an extra version if `langchain` is installed.
langchain_core.language_models.base._get_langchain_version = lambda: None


def _races(item: pytest.Function) -> bool:
    """Tests that order their tasks by sleeping need an idle machine: say REJOIN_IDLE_MACHINE=1."""
    return "REJOIN_IDLE_MACHINE" not in os.environ and "sleep(" in inspect.getsource(item.function)


def pytest_collection_modifyitems(items: list[pytest.Function]) -> None:
    items[:] = [
        item
        for item in items
        if item.originalname not in _LEFT_OUT
        and (
            item.path.name == "test_store.py"
            or (_FIXTURES.intersection(item.fixturenames) and not _races(item))
        )
    ]
