"""The stored form of a session's items.

`/openai/<session id>` is a list with one JSON text per item. The text begins with a duplicate of
the item's first key, whose value is the entry's tag:

    {"role":{"id":"Qx3v0c9aLm1k"},"role":"user","content":"Hello"}

A JSON parser keeps the last value of a key, so it reads the plain item. Because the tag is part of
the element, it is removed and expires with it. Items that release 0.1.1 stored have no tag.

| tag field | meaning |
| --- | --- |
| `id` | the item's identity. An item that is removed and added again keeps it |
| `rewrite` | names the replacement that wrote the entry |
| `summary` | the replacement produced this item, rather than keeping it |
| `covers` | on the first summary item: the ids of the items that the replacement dropped |
| `drops` | on an edited message: the ids of the removed items, so that no copy of them is shown |
| `call`, `after` | on a tool output added later than its call: the ids of the call and of the |
| | item that preceded the output |
"""

from __future__ import annotations

import json
import re
from collections import Counter
from dataclasses import dataclass
from typing import Any

from rejoin._adapters import digest

_FIRST_KEY = re.compile(r'\{("(?:[^"\\]|\\.)*":)(?=\{"id":)')
_REJECTION = "Tool execution was not approved."
_decode = json.JSONDecoder().raw_decode


@dataclass(eq=False)
class Entry:
    """A stored item. `index` is its position in the list that was read."""

    index: int
    text: str
    item: Any
    tag: dict[str, Any]
    id: str

    @property
    def is_plain(self) -> bool:
        """Whether merging leaves the entry where it is, whatever else the session contains."""
        return len(self.tag) <= 1


def parse(texts: list[str]) -> list[Entry]:
    """Parse list elements. The id of an untagged entry is valid only if the list is complete."""
    entries = []
    occurrences: Counter[str] = Counter()
    for index, text in enumerate(texts):
        tag = _tag_of(text)
        if not tag:
            occurrences[text] += 1
        identity = tag["id"] if tag else digest(text, occurrences[text])
        entries.append(Entry(index, text, json.loads(text), tag, identity))
    return entries


def tagged(text: str, tag: dict[str, Any]) -> str:
    """Add a tag to an item's compact JSON. Anything but a non-empty object stays untagged."""
    if not text.startswith('{"'):
        return text
    key_end = _decode(text, 1)[1]
    return f"{text[:key_end]}:{json.dumps(tag, separators=(',', ':'))},{text[1:]}"


def _tag_of(text: str) -> dict[str, Any]:
    if key := _FIRST_KEY.match(text):
        tag, end = _decode(text, key.end())
        if text.startswith(f",{key[1]}", end):
            return dict(tag)
    return {}


def field(item: object, name: str) -> Any:
    return item.get(name) if isinstance(item, dict) else None


def content_key(item: object) -> str:
    """Equal for an item and the form in which `responses.compact` returns it."""
    if not isinstance(item, dict):
        return digest(item)
    if "role" not in item:
        return digest({key: value for key, value in item.items() if key not in ("id", "status")})
    content = item.get("content")
    parts = content if isinstance(content, list) else [content]
    sources = ("text", "image_url", "file_data", "file_url", "file_id")
    essence = [next(filter(None, (field(part, name) for name in sources)), part) for part in parts]
    return digest(item["role"], essence)


def call_made(item: object) -> str | None:
    """The id of the tool call or approval request that the item is."""
    if field(item, "type") == "mcp_approval_request":
        return _text(field(item, "id"))
    return None if call_answered(item) else _text(field(item, "call_id"))


def call_answered(item: object) -> str | None:
    """The id of the tool call or approval request that the item answers."""
    if str(field(item, "type")).endswith("_output"):
        return _text(field(item, "call_id") or field(item, "id"))
    return _text(field(item, "approval_request_id"))


def is_rejection(entry: Entry) -> bool:
    """An output with a custom rejection message is indistinguishable from a tool's own."""
    is_refusal = _REJECTION in entry.text or field(entry.item, "approve") is False
    return is_refusal and bool(call_answered(entry.item))


def _text(value: object) -> str | None:
    return value if isinstance(value, str) else None
