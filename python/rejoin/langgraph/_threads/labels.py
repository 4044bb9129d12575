"""The labels of checkpoints and the summary of a thread (docs/internals/formats.md)."""

from __future__ import annotations

import json
import re
from collections.abc import Iterable, Mapping
from typing import Any, cast
from urllib.parse import quote

from langchain_core.runnables import RunnableConfig
from langgraph.checkpoint.base import EXCLUDED_METADATA_KEYS, Checkpoint

import rejoin
from rejoin._offload import _PREFIX
from rejoin.langgraph._requests import Json, assign, remove
from rejoin.langgraph._threads.layout import UNSET_KEYS, Paths, Record

_KEY_CHARACTERS_MAX = 200
_VALUE_CHARACTERS_MAX = 1024
_SURROGATE = re.compile(r"[\ud800-\udfff]")
_OF_ONE_CHECKPOINT = frozenset({"source", "step", "parents"})


class Labels:
    """`keys` are those of the metadata that may be stored as plain text. None allows all."""

    def __init__(self, keys: Iterable[str] | None) -> None:
        if isinstance(keys, str):
            raise rejoin.WrongType(f"expected a list, such as [{keys!r}]", "indexed_metadata")
        self._keys = None if keys is None else frozenset(keys)

    def indexed(self, metadata: Mapping[str, Any]) -> Json:
        return {k: v for k, v in metadata.items() if self._may_index(k) and _is_scalar(v)}

    def of_thread(self, metadata: Mapping[str, Any]) -> Json:
        return {k: v for k, v in self.indexed(metadata).items() if k not in _OF_ONE_CHECKPOINT}

    def label(self, record: Record) -> str:
        fields = {"rank": record.rank, "metadata": self.indexed(record.metadata)}
        if record.id != record.rank:
            fields["id"] = record.id
        return json.dumps(fields, separators=(",", ":"))

    def summary(self, thread: str, records: Iterable[Record], former: Json | None = None) -> Json:
        """Adds root checkpoints to a summary. A later one overrides the keys that it has."""
        updated = (former or {}).get("updated", "")
        metadata = self.of_thread((former or {}).get("metadata", {}))
        for record in sorted(records, key=lambda each: each.rank):
            tie_breaker = quote(record.id)[-12:] + quote(thread)[-48:]
            updated = max(updated, f"{str(record.checkpoint.get('ts', ''))[:64]} {tie_breaker}")
            for key in self._unset_by(record):
                metadata.pop(key, None)
            metadata |= self.of_thread(record.metadata)
        return {"updated": updated, "metadata": metadata}

    def labelling(self, paths: Paths, record: Record) -> Json:
        return assign(paths.label(record.key), self.label(record))

    def summarizing(self, paths: Paths, record: Record) -> list[Json]:
        summary = self.summary(paths.thread, [record])
        return [
            *(remove(paths.summary_key(key)) for key in self._unset_by(record)),
            {"op": "import", "path": paths.summary, "json": summary, "remove_missing": False},
        ]

    def _may_index(self, key: str) -> bool:
        return (self._keys is None or key in self._keys) and _is_name(key)

    def _unset_by(self, record: Record) -> list[str]:
        keys = [key for key, value in record.metadata.items() if not _is_scalar(value)]
        keys += record.checkpoint.get(UNSET_KEYS, ())
        return [key for key in keys if self._may_index(key) and key not in _OF_ONE_CHECKPOINT]


def unsetting(
    checkpoint: Checkpoint, config: RunnableConfig, stored: Mapping[str, Any]
) -> Checkpoint:
    """Adds the keys of the run's metadata that `stored` lacks: LangGraph keeps only scalars."""
    given = {**(config.get("metadata") or {}), **config["configurable"]}
    dropped = given.keys() - stored.keys() - EXCLUDED_METADATA_KEYS
    keys = sorted(key for key in dropped if _is_name(key) and not key.startswith("__"))
    return cast(Checkpoint, {**checkpoint, UNSET_KEYS: keys}) if keys else checkpoint


def _is_name(key: object) -> bool:
    is_short = isinstance(key, str) and 0 < len(key) <= _KEY_CHARACTERS_MAX and key[0] != "$"
    return is_short and _is_scalar(key)


def _is_scalar(value: object) -> bool:
    if isinstance(value, str):
        is_short = len(value) <= _VALUE_CHARACTERS_MAX
        return is_short and not value.startswith(_PREFIX) and not _SURROGATE.search(value)
    return isinstance(value, (int, float)) and abs(value) < 2**53
