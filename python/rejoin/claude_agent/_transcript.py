"""Builds one transcript from the batches that several nodes appended.

Entries name their parent, and the SDK reads one chain of parents. If two nodes continued from the
same entry concurrently, one branch would never be read again, so it is attached to the end of the
other. A fork made by a node that already had the other branch is a rewind: it replaces the turns
that it has seen, and only the concurrent turns of that branch are attached.

If a joined branch has a tool call without a result, a note that is never stored answers it.
"""

from __future__ import annotations

import json
from collections import defaultdict
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from itertools import permutations
from typing import Any
from uuid import NAMESPACE_OID, uuid5

from rejoin._adapters import UNKNOWN_OUTCOME


@dataclass(eq=False)
class _Batch:
    entries: list[dict[str, Any]]
    node: str
    clock: dict[str, int]  # the last batch of each node that the writer had, this one included
    after: int  # the number of batches that the writer had

    def saw(self, other: _Batch) -> bool:
        return self.clock.get(other.node, 0) >= other.clock[other.node]

    def uuids(self) -> list[str]:
        return [uuid for entry in self.entries if isinstance(uuid := entry.get("uuid"), str)]


@dataclass(eq=False)
class _Line:
    entry: dict[str, Any]
    batch: _Batch

    def field(self, name: str) -> str | None:
        value = self.entry.get(name)
        return value if isinstance(value, str) else None

    def parent(self) -> str | None:
        """The entry that this one follows. A compaction boundary has only a logical parent."""
        return self.field("parentUuid") or self.field("logicalParentUuid")

    def blocks(self, kind: str, key: str) -> set[str]:
        message = self.entry.get("message")
        content = message.get("content") if isinstance(message, dict) else None
        blocks = content if isinstance(content, list) else []
        return {str(b.get(key)) for b in blocks if isinstance(b, dict) and b.get("type") == kind}

    def response(self) -> object:
        """Identifies the model response. The CLI writes each of its blocks as a separate entry."""
        message = self.entry["message"]
        return message["id"] if isinstance(message.get("id"), str) else self

    def calls(self) -> set[str]:
        return self.blocks("tool_use", "id")

    def results(self) -> set[str]:
        return self.blocks("tool_result", "tool_use_id")

    def has_error(self) -> bool:
        return str(True) in self.blocks("tool_result", "is_error")

    def is_prompt(self) -> bool:
        return self.field("type") == "user" and not self.results()

    def is_boundary(self) -> bool:
        return bool(self.field("logicalParentUuid")) and not self.field("parentUuid")

    def begins_turn(self) -> bool:
        return self.is_prompt() or self.is_boundary()

    def rewinds(self, sibling: _Line) -> bool:
        """A prompt next to the rest of a running turn is a second message, and replaces nothing."""
        overlaps = sibling.results() if self.begins_turn() else sibling.is_prompt()
        return self.batch.saw(sibling.batch) and not overlaps


def entries_of(texts: list[str]) -> list[Any]:
    batches = _longest_copy_first([_batch_of(json.loads(text)) for text in texts])
    lines = _without_results_of_deleted_calls(_without_repeats(batches), batches)
    if len({batch.node for batch in batches}) > 1:
        _reparent_children_of_notes(lines)
        for fork in _forks(lines):
            for one, other in permutations(fork, 2):
                lines = _without_rewound_turns(lines, one, other)
        joined: set[_Line] = set()
        for fork in reversed(_forks(lines)):  # inner forks first
            if len(sides := _concurrent_sides(fork)) > 1:
                joined.update(_with_descendants(lines, [line for side in sides for line in side]))
                lines = _join(lines, sides)
        lines = _with_notes(lines, joined)
    return [line.entry for line in lines]


def _forks(lines: list[_Line]) -> list[list[_Line]]:
    siblings: dict[object, list[_Line]] = defaultdict(list)
    for line in lines:
        if line.field("uuid") and "parentUuid" in line.entry:
            siblings[line.parent(), bool(line.entry.get("isSidechain"))].append(line)
    return [fork for fork in siblings.values() if len(fork) > 1]


def _batch_of(stored: dict[str, Any]) -> _Batch:
    after = stored.get("after", sum(stored["clock"].values()) - 1)  # 761828f counted its batches
    return _Batch(stored["entries"], stored["node"], stored["clock"], after)


def _longest_copy_first(batches: list[_Batch]) -> list[_Batch]:
    """If two nodes deleted and rewrote the transcript, begin with the one that kept more of it."""
    for batch in batches[1:]:
        if batch.after == 0 and set(batches[0].uuids()[:1]) & set(batch.uuids()[1:]):
            batches = [batch, *(other for other in batches if other is not batch)]
    return batches


def _without_repeats(batches: list[_Batch]) -> list[_Line]:
    """An entry without a uuid is a repeat only in a concurrent copy of the same transcript."""
    lines: dict[object, _Line] = {}
    for batch in batches:
        originals = {lines[uuid].batch for uuid in batch.uuids() if uuid in lines}
        copied = [e for other in originals if not batch.saw(other) for e in other.entries]
        copied = [entry for entry in copied if "uuid" not in entry]
        for entry in batch.entries:
            line = _Line(entry, batch)
            if entry not in copied:
                lines.setdefault(line.field("uuid") or line, line)
    return list(lines.values())


def _without_results_of_deleted_calls(lines: list[_Line], batches: list[_Batch]) -> list[_Line]:
    """One node deleted the transcript while another answered a tool call in it."""
    calls = {call for line in lines for call in line.calls()}

    def is_orphan(line: _Line) -> bool:
        batch = line.batch
        return bool(line.results() - calls) and sum(map(batch.saw, batches)) <= batch.after

    return _splice_out(lines, is_orphan)


def _without_rewound_turns(lines: list[_Line], rewind: _Line, sibling: _Line) -> list[_Line]:
    """If another node has continued a branch during its rewind, keep only that node's new turns."""
    is_edit = rewind.is_prompt() and sibling.is_prompt()
    is_retry = rewind.field("type") == sibling.field("type") == "assistant"
    if not (is_edit or is_retry) or not rewind.rewinds(sibling) or sibling.rewinds(rewind):
        return lines
    branch = _with_descendants(lines, [sibling])
    unseen = [line for line in branch if not rewind.batch.saw(line.batch)]
    concurrent = [line for line in unseen if not line.batch.saw(rewind.batch)]
    summaries = {e for e in concurrent if e.is_boundary() or e.entry.get("isCompactSummary")}
    prompts = [line for line in concurrent if line.is_prompt() and line not in summaries]
    kept = set(_with_descendants(lines, prompts) if prompts else ()) - summaries
    replaced = set(branch) - kept
    has_returned = any(line.is_prompt() and line.batch.saw(rewind.batch) for line in replaced)
    return _splice_out(lines, replaced.__contains__) if concurrent and not has_returned else lines


def _concurrent_sides(fork: list[_Line]) -> list[list[_Line]]:
    """The siblings that are not rewound by another node, grouped by node."""
    by_node: dict[str, list[_Line]] = defaultdict(list)
    for line in fork:
        by_node[line.batch.node].append(line)
    return [
        side
        for node, side in by_node.items()
        if not any(other.batch.node != node and other.rewinds(side[-1]) for other in fork)
    ]


def _join(lines: list[_Line], sides: list[list[_Line]]) -> list[_Line]:
    """Chain the branches that begin with `sides`."""
    branches = [_with_descendants(lines, side) for side in sides]

    def rank(branch: list[_Line]) -> tuple[bool, bool]:
        """A tool result must follow its call, and a summary hides whatever precedes it."""
        others = [other[0].batch for other in branches if other is not branch]
        compacts = any(
            line.is_boundary() and not all(map(line.batch.saw, others)) for line in branch
        )
        return branch[0].begins_turn(), not compacts

    if not all(branches):
        return lines
    first, *rest = sorted(branches, key=rank)
    for second in rest:
        lines, first = _attach(lines, first, second)
    return lines


def _attach(
    lines: list[_Line], first: list[_Line], second: list[_Line]
) -> tuple[list[_Line], list[_Line]]:
    """Attach `second` to the end of `first`. Returns all lines, and those of the joined branch.

    A compaction in `second` that did not see all of `first` is skipped: it would hide those turns.
    The entries that it summarised are still in the transcript, and are read instead.
    """
    end, fork = first[-1], second[0].parent()
    for line in second:
        if line.parent() == fork:
            key = "logicalParentUuid" if line.is_boundary() else "parentUuid"
            line.entry[key] = end.field("uuid")
    moved = set(second)
    cut = lines.index(end) + 1
    lines = sorted(lines[:cut], key=moved.__contains__) + lines[cut:]

    _prefer_successes(first, second)
    answered = {call for line in first for call in line.results()}
    skipped = {
        line.field("uuid")
        for line in second
        if line.is_boundary() and not line.batch.saw(end.batch)
    }

    def is_redundant(line: _Line) -> bool:
        if line not in moved:
            return False
        if line.entry.get("isCompactSummary"):
            return line.parent() in skipped
        return line.field("uuid") in skipped or bool(line.results() and line.results() <= answered)

    lines = _splice_out(lines, is_redundant)
    joined = {*first, *second}
    return lines, [line for line in lines if line in joined]


def _prefer_successes(first: list[_Line], second: list[_Line]) -> None:
    """A result in `first` that is an error or a rejection takes the content of one that is not."""
    successes = {frozenset(e.results()): e for e in second if e.results() and not e.has_error()}
    for line in first:
        if line.has_error() and (success := successes.get(frozenset(line.results()))):
            line.entry = success.entry | {key: line.field(key) for key in ("uuid", "parentUuid")}


def _note_id(parent: str | None) -> str:
    return str(uuid5(NAMESPACE_OID, f"rejoin note after {parent!a}"))


def _reparent_children_of_notes(lines: list[_Line]) -> None:
    """A note disappears when the real result arrives, so no entry may depend on it."""
    uuids = {line.field("uuid") for line in lines}
    if missing := {line.parent() for line in lines} - uuids - {None}:
        parents = {note: uuid for uuid in uuids if (note := _note_id(uuid)) in missing}
        for line in lines:
            _reparent(line, parents)


def _with_notes(lines: list[_Line], joined: set[_Line]) -> list[_Line]:
    """Answer the open calls in `joined`, after the last call or result of their model response."""
    answered = {call for line in lines for call in line.results()}
    responses: dict[str, object] = {}
    ends: dict[object, _Line] = {}
    for line in filter(joined.__contains__, lines):
        responses.update((call, line.response()) for call in line.calls())
        for call in line.calls() | line.results():
            ends[responses.get(call)] = line
    open_calls: dict[_Line, list[str]] = defaultdict(list)
    for call in sorted(responses.keys() - answered):
        open_calls[ends[responses[call]]].append(call)
    parents: dict[str | None, str | None] = {}
    result = []
    for line in lines:
        _reparent(line, parents)
        result.append(line)
        if line in open_calls:
            result.append(note := _note_after(line, open_calls[line]))
            parents[line.field("uuid")] = note.field("uuid")
    return result


def _note_after(line: _Line, calls: list[str]) -> _Line:
    block = {"type": "tool_result", "content": UNKNOWN_OUTCOME, "is_error": True}
    context = "sessionId", "isSidechain", "agentId", "cwd", "version", "timestamp"
    entry = {key: line.entry[key] for key in context if key in line.entry} | {
        "type": "user",
        "uuid": _note_id(line.field("uuid")),
        "parentUuid": line.field("uuid"),
        "message": {"role": "user", "content": [block | {"tool_use_id": call} for call in calls]},
    }
    return _Line(entry, line.batch)


def _reparent(line: _Line, parents: Mapping[Any, str | None]) -> None:
    for key in "parentUuid", "logicalParentUuid":
        if (parent := line.field(key)) and parent in parents:
            line.entry[key] = parents[parent]


def _splice_out(lines: list[_Line], is_unwanted: Callable[[_Line], bool]) -> list[_Line]:
    """Remove lines, and attach their children to their parents."""
    unwanted = set(filter(is_unwanted, lines))
    if not unwanted:
        return lines
    parents: dict[object, str | None] = {}
    for line in lines:
        _reparent(line, parents)
        if line in unwanted:
            parents[line.field("uuid")] = line.parent()
    return [line for line in lines if line not in unwanted]


def _with_descendants(lines: list[_Line], roots: list[_Line]) -> list[_Line]:
    found: dict[str, _Line] = {}
    sidechain = bool(roots[0].entry.get("isSidechain"))
    for line in lines:
        follows = line.parent() in found and bool(line.entry.get("isSidechain")) == sidechain
        if (uuid := line.field("uuid")) and (follows or line in roots):
            found[uuid] = line
    return list(found.values())
