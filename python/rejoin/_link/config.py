"""The config file of a node that is started from Python."""

from __future__ import annotations

import json
import os
import socket
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from rejoin._link.connection import SOCKET_PATH_BYTES_MAX
from rejoin.errors import InvalidArgument, WrongType

Settings = dict[str, Any]

CONFIG_FILE = "python.toml"
# Python 3.10 reads no TOML, so the first line has the settings as JSON.
_HEAD = "# Written at each start by rejoin.open, from "
# Omitting one of these would cut a node off from its cluster, or weaken the protection of its data.
_KEPT = frozenset(
    {
        *("name", "cluster", "listen", "peers", "members", "overlay", "wss", "devices"),
        *("key_file", "keys", "plaintext_links", "encryption", "backup"),
    }
)


def checked(given: Mapping[str, object]) -> Settings:
    """The arguments of `open` as plain values. The node judges keys and ranges."""
    settings = {key: _plain(value, key) for key, value in given.items() if value is not None}
    if "admin_socket" in settings:
        raise InvalidArgument(
            "cannot be set; for another socket, use rejoin.connect", "admin_socket"
        )
    if not isinstance(settings.get("peers", {}), dict):
        raise WrongType('expected a dict such as {"virginia": "tcp://host:7000"}', "peers")
    if not isinstance(settings.get("disposable", False), bool):
        raise WrongType("expected True or False", "disposable")
    if isinstance(settings.get("key_file"), str) and settings["key_file"]:
        settings["key_file"] = os.path.abspath(os.path.expanduser(settings["key_file"]))
    return settings


def _plain(value: object, where: str) -> Any:
    if isinstance(value, Mapping):
        return {str(key): _plain(child, f"{where}.{key}") for key, child in value.items()}
    if isinstance(value, (list, tuple)):
        return [_plain(element, where) for element in value]
    if isinstance(value, os.PathLike):
        return os.fspath(value)
    if isinstance(value, (str, int, float)):
        return value
    raise WrongType(f"a setting cannot be of type {type(value).__name__}", where)


def last_settings(directory: Path) -> Settings:
    """Those of the last start; none before the first."""
    file = directory / CONFIG_FILE
    try:
        return dict(json.loads(file.read_text("utf-8").partition("\n")[0].removeprefix(_HEAD)))
    except FileNotFoundError:
        return {}
    except (ValueError, TypeError):
        raise InvalidArgument(
            "the first line was not written by rejoin.open; remove the file, and pass the node's "
            "name and settings to open",
            str(file),
        ) from None


def completed(directory: Path, given: Settings, last: Settings) -> Settings:
    """Without any settings, the last ones hold. Those in `_KEPT` hold until False unsets them."""
    name = last.get("name") or _owner(directory) or f"{socket.gethostname()}-{os.urandom(4).hex()}"
    kept = {key: value for key, value in last.items() if key in _KEPT or not given}
    unset = {key for key in _KEPT if given.get(key) is False}
    return {"name": name} | {key: each for key, each in (kept | given).items() if key not in unset}


def _owner(directory: Path) -> str:
    """The name of a node that has run here by another config (docs/internals/formats.md)."""
    try:
        return str(json.loads((directory / "badge.json").read_bytes())["owner"])
    except (OSError, ValueError, KeyError, TypeError):
        return ""


def write_config(directory: Path, settings: Settings) -> None:
    keys = {"log_level": "warn", **settings, "directory": str(directory)}
    # This package implements `disposable`. Such a node loses its rights if it is killed.
    if keys.pop("disposable", False) and isinstance(exclusive := keys.get("exclusive", {}), dict):
        keys["exclusive"] = {"spread_rights": False, **exclusive}
    if len(os.fsencode(directory / "admin.sock")) > SOCKET_PATH_BYTES_MAX:
        keys["admin_socket"] = "/proc/self/cwd/admin.sock"  # the node runs in its directory
    draft = directory / f"{CONFIG_FILE}.new"
    with draft.open("w", encoding="utf-8", errors="surrogateescape") as file:
        print(_HEAD + json.dumps(settings), *_pairs(keys), sep="\n", file=file, flush=True)
        os.fsync(file)
    draft.replace(directory / CONFIG_FILE)


def _pairs(table: Settings) -> list[str]:
    return [f"{_toml(key)} = {_toml(value)}" for key, value in table.items()]


def _toml(value: object) -> str:
    if isinstance(value, dict):
        return "{" + ", ".join(_pairs(value)) + "}"
    if isinstance(value, list):
        return "[" + ", ".join(map(_toml, value)) + "]"
    return json.dumps(value, ensure_ascii=False)
