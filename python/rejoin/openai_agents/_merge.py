"""The conversation that a list of entries represents.

The list keeps every insertion of every region. Reading it removes what concurrent replacements and
tool outputs would repeat. A session that was never written concurrently reads as it is stored.
"""

from __future__ import annotations

from collections import defaultdict

from rejoin.openai_agents._entries import Entry, call_answered, call_made, is_rejection


def conversation(entries: list[Entry]) -> list[Entry]:
    """The entries to show, in order."""
    if all(entry.is_plain for entry in entries):
        return entries
    entries = _without_redundant_summaries(_without_outdated(entries))
    return _pair_outputs(_without_copies(entries))


def _without_outdated(entries: list[Entry]) -> list[Entry]:
    """Drop the copies of items that an edit has replaced, and rejections of calls that ran."""
    dropped = {identity for entry in entries for identity in entry.tag.get("drops", ())}
    ran = {entry.id for entry in entries if not is_rejection(entry)}
    entries = [e for e in entries if not ("rewrite" in e.tag and e.id in dropped)]
    return [e for e in entries if not (e.id in ran and is_rejection(e))]


def _without_redundant_summaries(entries: list[Entry]) -> list[Entry]:
    """Drop a summary if another one covers it, or covers all that it covers."""
    heads = [(entry, set(entry.tag["covers"])) for entry in entries if "covers" in entry.tag]
    redundant = {
        head.tag["rewrite"]
        for head, covers in heads
        for other, others in heads
        if head.id in others or covers < others or (covers == others and other.index < head.index)
    }
    return [e for e in entries if not ("summary" in e.tag and e.tag["rewrite"] in redundant)]


def _without_copies(entries: list[Entry]) -> list[Entry]:
    """Keep the first entry of each id, and the order of each replacement around it."""
    seen: set[str] = set()
    kept: dict[Entry, None] = {}
    unplaced: dict[str, list[Entry]] = defaultdict(list)  # by rewrite: since its last copy
    before: dict[str, list[Entry]] = defaultdict(list)
    for entry in entries:
        rewrite = entry.tag.get("rewrite", "")
        if entry.id in seen and not entry.is_plain:
            for earlier in unplaced.pop(rewrite, ()):
                if earlier.id != entry.id:
                    del kept[earlier]
                    before[entry.id].append(earlier)
        else:
            seen.add(entry.id)
            kept[entry] = None
            if rewrite:
                unplaced[rewrite].append(entry)
    ordered: list[Entry] = []
    stack = list(reversed(kept))
    while stack:
        if moved := before.pop(stack[-1].id, None):
            stack += reversed(moved)
        else:
            ordered.append(stack.pop())
    return ordered


def _pair_outputs(entries: list[Entry]) -> list[Entry]:
    """Drop an output whose call another region removed; move one that it separated from it."""
    ordered: list[Entry] = []
    calls: dict[str, Entry] = {}
    for entry in entries:
        place = len(ordered)
        if call_made(entry.item):
            calls[entry.id] = entry
        elif "call" in entry.tag:
            if entry.tag["call"] not in calls:
                continue
            if entry.tag["after"] not in (ordered[-1].id, None):
                place = ordered.index(calls[entry.tag["call"]])
                while place < len(ordered) and _is_tool_item(ordered[place]):
                    place += 1
        ordered.insert(place, entry)
    return ordered


def _is_tool_item(entry: Entry) -> bool:
    return bool(call_made(entry.item) or call_answered(entry.item))
