"""Where an item is, and what it holds. This is a format: it only ever grows.

    /items/NAMESPACE/KEY                 what expires. NAMESPACE is the labels, a "." behind each
    /items/NAMESPACE/KEY/item/json       the value, as text
    /items/NAMESPACE/KEY/item/created    in microseconds, as `updated`
    /items/NAMESPACE/KEY/item/ttl_ms     0: none
    /items/NAMESPACE/KEY/vectors         apart, since most reads do without

A put writes all registers in one commit, so of two concurrent puts one is read whole.
"""

from __future__ import annotations

import math
import time
from collections.abc import Mapping
from datetime import datetime, timezone
from typing import Any

import orjson
from langgraph.store.base import PutOp

import rejoin
from rejoin.langgraph._requests import Json, assign, remove, unless_there

ROOT = "/items"


def name_of(namespace: tuple[str, ...]) -> str:
    return "".join(label + "." for label in namespace)


def namespace_of(name: str) -> tuple[str, ...]:
    return tuple(name.split(".")[:-1])


def path_of(namespace: tuple[str, ...], key: str) -> str:
    return ROOT + rejoin.path(name_of(namespace), str(key))


def value_of(item: Json) -> Any:
    return orjson.loads(item["json"])


def fields_of(item: Json) -> Json:
    """For the constructor of `Item`. A put that outlives a delete has lost `created`."""
    created = item.get("created") or item["updated"]
    return {
        "value": value_of(item),
        "created_at": datetime.fromtimestamp(created / 1e6, timezone.utc),
        "updated_at": datetime.fromtimestamp(item["updated"] / 1e6, timezone.utc),
    }


def writing(put: PutOp, vectors: bytes) -> list[Json]:
    path = path_of(put.namespace, put.key)
    if put.value is None:
        return [remove(path)]
    if put.ttl is not None and not 0 < put.ttl < math.inf:
        raise rejoin.InvalidArgument(
            f"ttl must be a positive number of minutes or None, not {put.ttl}", put.key
        )
    ttl_ms = math.ceil((put.ttl or 0) * 60_000)
    now = time.time_ns() // 1000
    created = path + "/item/min_register:created"
    return [
        assign(path + "/item/json", text_of(put.value, put.key)),
        unless_there(created, assign(created, now)),
        assign(path + "/item/updated", now),
        assign(path + "/item/ttl_ms", ttl_ms),
        assign(path + "/vectors", vectors),
        _expiry(path, ttl_ms),
    ]


def refreshing(namespace: tuple[str, ...], key: str, item: Json) -> list[Json]:
    if not item["ttl_ms"]:
        return []
    path = path_of(namespace, key)
    unchanged = {"path": path + "/item/ttl_ms", "equals": item["ttl_ms"]}
    return [{"op": "when", "if": [unchanged], "ops": [_expiry(path, item["ttl_ms"])]}]


def _expiry(path: str, ttl_ms: int) -> Json:
    return (
        {"op": "expire", "path": path, "in_ms": ttl_ms}
        if ttl_ms
        else {"op": "persist", "path": path}
    )


def text_of(value: Any, where: str, depth: int = 0) -> str:
    """Times, UUIDs and dataclasses become JSON as in LangGraph's own stores."""
    value = dict(value) if isinstance(value, Mapping) else value
    try:
        return orjson.dumps(value).decode()
    except TypeError as error:
        if isinstance(value, (dict, list, tuple)) and depth < 16:  # to name the part
            for key, part in value.items() if isinstance(value, dict) else enumerate(value):
                text_of(part, f"{where}[{key!r}]", depth + 1)
        raise rejoin.WrongType(f"cannot store the value: {error}", where) from None
