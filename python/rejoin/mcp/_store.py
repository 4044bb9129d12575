"""Memories and notes in a space."""

import re
import secrets
import time
import unicodedata
from contextlib import suppress
from dataclasses import dataclass
from datetime import datetime, timezone
from typing import Literal

from rejoin._data.history import MISSING
from rejoin._data.search import Hit
from rejoin._link.wire import Json
from rejoin._node import Node
from rejoin.errors import Forbidden, InvalidArgument, LimitExceeded, NotFound
from rejoin.mcp._edits import splices

DEFAULT_SPACE = "memory"
MEMORY_CHARACTERS_MAX = 2_000
NOTE_CHARACTERS_MAX = 250_000  # an index covers 1 MiB of each item
PAGE_CHARACTERS = 20_000
HITS_PER_PAGE = 10
NOTES_PER_PAGE = 100
_BEGINNING_CHARACTERS = 200  # of a note, where no query selects an excerpt

Scope = Literal["all", "memories", "notes"]


@dataclass
class Memory:
    id: str
    text: str
    saved: str


@dataclass
class Excerpt:
    path: str
    excerpt: str


@dataclass
class Found:
    results: list[Memory | Excerpt]
    next_cursor: str | None


@dataclass
class Listing:
    paths: list[str]
    next_cursor: str | None


@dataclass
class Page:
    text: str
    length: int
    next_offset: int | None


class Store:
    def __init__(self, node: Node, space: str) -> None:
        self.node = node
        # The only condition guards the indexes of a splice, so no write waits for another node.
        self._space = node.space(space, exclusive="local")
        self._root = self._space["mcp"]
        self._memories = self._root["memories"]
        self._notes = self._root["notes"]
        self._index = self._space.index("mcp")
        with suppress(Forbidden):  # a limited token uses the index that another has created
            self._create_index()

    def _create_index(self) -> None:
        self._index.create("/mcp/*/*", fields=["saved_ms"], text="/")

    def remember(self, text: str) -> str:
        memory_id = secrets.token_hex(8)  # not a hash of the text, because erasure keeps names
        self._memories[memory_id].put({"text": text, "saved_ms": time.time_ns() // 1_000_000})
        return memory_id

    def forget(self, memory_id: str) -> None:
        memory = self._memories[memory_id]
        if not memory.exists():
            raise NotFound("no memory has this id; search returns the ids", memory_id)
        memory.erase()

    def search(self, query: str, scope: Scope, cursor: str) -> Found:
        try:
            return self._search(query.strip(), scope, cursor)
        except NotFound:
            self._create_index()
            return self._search(query.strip(), scope, cursor)

    def _search(self, query: str, scope: Scope, cursor: str) -> Found:
        hits = self._index.search(
            query or None,
            path=(self._root if scope == "all" else self._root[scope]).path,
            order=None if query else "-saved_ms",
            select=None,  # a note can be long
            limit=HITS_PER_PAGE,
            cursor=cursor or None,
        )
        return Found([result for hit in hits if (result := self._result(hit))], hits.next)

    def _result(self, hit: Hit) -> Memory | Excerpt | None:
        _, kind, name = hit.names
        if kind == "notes":
            matched = "".join(text for text, _ in hit.snippet)[:MEMORY_CHARACTERS_MAX]
            return Excerpt(name, matched or self._beginning(name))
        match self._memories[name].value(None):
            case {"text": str(text), "saved_ms": int(saved_ms)}:
                saved = datetime.fromtimestamp(saved_ms // 1000, timezone.utc)
                return Memory(name, text[:MEMORY_CHARACTERS_MAX], saved.isoformat())
        return None

    def _beginning(self, name: str) -> str:
        return str(self._notes.text(name).value(None) or "")[:_BEGINNING_CHARACTERS]

    def list_notes(self, prefix: str, cursor: str) -> Listing:
        prefix = unicodedata.normalize("NFC", re.sub(r"^(\.?/)+|^\.$", "", prefix))
        try:
            answer = self._space.call(
                "children", path=self._notes.path, prefix=prefix, after=cursor or None
            )
        except NotFound:
            return Listing([], None)
        paths = [child["name"] for child in answer["children"]]
        has_more = answer["more"] or len(paths) > NOTES_PER_PAGE
        return Listing(paths[:NOTES_PER_PAGE], paths[:NOTES_PER_PAGE][-1] if has_more else None)

    def read_note(self, path: str, offset: int) -> Page:
        text = _existing(self._notes.text(_name(path)).value(None), path)
        end = offset + PAGE_CHARACTERS
        return Page(text[offset:end], len(text), end if end < len(text) else None)

    def append_note(self, path: str, text: str) -> None:
        note = self._notes.text(_name(path))
        before = note.value()
        # Whole lines, so that concurrent additions do not run into each other.
        text = text.removesuffix("\n") + "\n"
        if before and not before.endswith("\n"):
            text = "\n" + text
        _check_length(before, before + text, path)
        note.append(text)

    def edit_note(self, path: str, old_text: str, new_text: str) -> None:
        note = self._notes.text(_name(path))

        def edit(found: object) -> tuple[list[Json], None]:
            before = _existing(found, path)
            if old_text not in before:
                raise NotFound("old_text is not in the note, which may have changed; read it", path)
            if before.find(old_text) != before.rfind(old_text):
                raise InvalidArgument("old_text occurs more than once; include more context", path)
            after = before.replace(old_text, new_text)
            _check_length(before, after, path)
            return [
                {"op": "splice", "path": note.path, "index": index, "count": count, "text": text}
                for index, count, text in splices(before, after)
            ], None

        self.node.run(note._modify(edit))

    def delete_note(self, path: str) -> None:
        note = self._notes.text(_name(path))
        _existing(note.value(None), path)
        note.delete()


def _name(path: str) -> str:
    """One name for all spellings of a path."""
    parts = [part for part in path.split("/") if part not in ("", ".")]
    if not parts or ".." in parts or re.search(r"[\x00-\x1f\x7f-\x9f]", path):
        raise InvalidArgument('expected a path such as "projects/shop.md"', "path")
    return unicodedata.normalize("NFC", "/".join(parts))


def _existing(text: object, path: str) -> str:
    if text is None or text is MISSING:
        raise NotFound("no such note; list_notes lists them, and append_note creates one", path)
    return str(text)


def _check_length(before: str, after: str, path: str) -> None:
    if len(after) > max(len(before), NOTE_CHARACTERS_MAX):  # a merge can exceed the limit
        raise LimitExceeded(
            f"a note holds at most {NOTE_CHARACTERS_MAX} characters; start another one", path
        )
