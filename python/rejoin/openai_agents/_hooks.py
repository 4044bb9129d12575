"""The SDK's private session hooks, each checked separately against the installed version.

A hook that no longer has a known form is `None` here. The SDK then treats the session like any
other that lacks the hook, and all other features keep working.
"""

from __future__ import annotations

import logging
from collections.abc import Callable
from inspect import signature
from typing import Any, TypeVar, get_args, get_type_hints

from rejoin._adapters import needs

with needs("openai-agents"):
    from agents import memory

_T = TypeVar("_T")


def _checked(feature: str, find: Callable[[], _T]) -> _T | None:
    try:
        return find()
    except (AttributeError, LookupError, NameError, TypeError) as error:
        logging.getLogger("rejoin.openai_agents").warning(
            "a private hook has changed in this version of openai-agents (%r); "
            "until Rejoin is upgraded, sessions do not %s",
            error,
            feature,
        )
        return None


def _find_take_window() -> Callable[[Any], Any]:
    take = memory.SessionABC._take_history_window
    signature(take).bind("session")
    return take


def _find_snapshot() -> Callable[..., Any]:
    parameters = signature(memory.SQLiteSession._get_compaction_snapshot).parameters
    if list(parameters) != ["self", "limit", "prune_prefix"]:
        raise TypeError(f"_get_compaction_snapshot takes {', '.join(parameters)}")
    snapshot = memory.session._CompactionSnapshot
    signature(snapshot).bind(items=[], complete=True, replace_suffix=None)
    return snapshot


def _find_read_padding() -> tuple[None, ...]:
    """Since 0.32, `_read_compaction_items` also returns an optional check for expired items."""
    caller = memory.OpenAIResponsesCompactionSession._ensure_compaction_candidates
    reader = get_args(get_type_hints(caller)["read_items"])[0]
    parameters, awaitable = get_args(reader)[0], get_args(reader)[1]
    values = get_args(get_args(awaitable)[0])
    if len(parameters) != 1 or len(values) not in (2, 3):
        raise TypeError(f"_read_compaction_items is {reader}")
    return (None,) * (len(values) - 2)


take_window = _checked("report their `limit` to the Runner", _find_take_window)
snapshot = _checked("let automatic compaction replace only the latest items", _find_snapshot)
read_padding = _checked("keep the items that arrive during a manual compaction", _find_read_padding)
