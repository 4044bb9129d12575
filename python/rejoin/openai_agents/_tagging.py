"""Chooses the tags of new entries, so that concurrent replacements can be merged."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from typing import Any

from rejoin._adapters import digest, new_id, unused_digest
from rejoin.openai_agents._entries import (
    Entry,
    call_answered,
    call_made,
    content_key,
    field,
)

Tag = dict[str, Any]


@dataclass
class Removal:
    """Items that were just removed, and that the application may be about to add again."""

    name: str
    items: list[tuple[str, str]]  # content key and id, in the order of the conversation
    was_added_to: bool = False


def removal_of(entries: Iterable[Entry], earlier: Removal | None = None) -> Removal:
    items = [(content_key(entry.item), entry.id) for entry in entries]
    return Removal(new_id(), items + (earlier.items if earlier else []))


def answers_earlier_call(items: Sequence[object]) -> bool:
    made: set[str | None] = {None}
    for item in items:
        if call_answered(item) not in made:
            return True
        made.add(call_made(item))
    return False


def tags_for_append(items: Sequence[object], shown: list[Entry]) -> list[Tag]:
    """`shown` is needed only if `answers_earlier_call`."""
    tags = [{"id": new_id()} for _ in items]
    _link_outputs(items, tags, shown, _ids_in_use(shown))
    return tags


def tags_for_rewrite(
    items: Sequence[object], shown: list[Entry], removal: Removal, *, is_summary: bool
) -> list[Tag]:
    """Tag items that follow `shown` in place of the removed ones, and update `removal`.

    With `is_summary`, the new items represent all removed items that are not kept.
    """
    keys = [content_key(item) for item in items]
    taken = _ids_in_use(shown)
    former = _former_ids(keys, [item for item in removal.items if item[1] not in taken])
    previous = shown[-1].id if shown else ""
    tags: list[Tag] = []
    in_new_turn = False
    for item, key in zip(items, keys, strict=True):
        tag: Tag = {"id": "", "rewrite": removal.name}
        is_user = field(item, "role") == "user"
        # The reply to a new message is new, even if it repeats the words of an old one.
        may_be_old = is_summary or is_user or not in_new_turn or field(item, "call_id")
        if may_be_old and former[key] and former[key][0] not in taken:
            tag["id"] = former[key].pop(0)
            in_new_turn = False
        else:
            # The same edit in two regions counts once.
            tag["id"] = unused_digest(taken, previous, key)
            in_new_turn = in_new_turn or is_user
            if is_summary or field(item, "type") == "compaction":
                tag["summary"] = True
        taken.add(previous := tag["id"])
        tags.append(tag)
    removal.items = [item for item in removal.items if item[1] not in taken]
    removal.was_added_to = True
    _mark_summary(tags, [identity for _, identity in removal.items], taken)
    _link_outputs(items, tags, shown, taken)
    has_summary = any("summary" in tag for tag in tags)
    if in_new_turn and not has_summary and removal.items:
        tags[-1]["drops"] = [identity for _, identity in removal.items]
    if in_new_turn or has_summary:
        removal.items = []
    return tags


def _ids_in_use(shown: list[Entry]) -> set[str]:
    gone = (each for e in shown for name in ("covers", "drops") for each in e.tag.get(name, ()))
    return {*(entry.id for entry in shown), *gone}


def _former_ids(keys: list[str], removed: list[tuple[str, str]]) -> dict[str, list[str]]:
    """Ids by content. A batch that keeps only some equal items keeps the latest of them."""
    former: dict[str, list[str]] = defaultdict(list)
    for key, identity in removed:
        former[key].append(identity)
    if len(keys) > 1:
        for key, count in Counter(keys).items():
            del former[key][:-count]
    return former


def _mark_summary(tags: list[Tag], dropped: list[str], taken: set[str]) -> None:
    summary = [tag for tag in tags if tag.pop("summary", False) and dropped]
    # Summaries of the same items share ids, so whatever covers one covers the others.
    covered = digest(*sorted(dropped))
    for number, tag in enumerate(summary):
        tag.update(id=unused_digest(taken, covered, number), summary=True)
    if summary:
        summary[0]["covers"] = dropped


def _link_outputs(
    items: Sequence[object], tags: list[Tag], shown: list[Entry], taken: set[str]
) -> None:
    """Derive each output's id from its call's, so that a call is answered once in all regions."""
    pending: dict[str | None, str] = {}
    for entry in shown:
        pending.pop(call_answered(entry.item), None)
        if call := call_made(entry.item):
            pending[call] = entry.id
    earlier = set(pending.values())
    previous = shown[-1].id if shown else None
    for item, tag in zip(items, tags, strict=True):
        if call := call_made(item):
            pending[call] = tag["id"]
        elif call := pending.pop(call_answered(item), None):
            taken.discard(tag["id"])
            tag["id"] = unused_digest(taken, call, "output")
            if call in earlier:
                tag.update(call=call, after=previous)
        previous = tag["id"] if isinstance(item, dict) and item else None  # see `tagged`
