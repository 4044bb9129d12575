"""One transcript from the batches that several nodes appended.

Entries name their parent, and the SDK reads one chain of parents. Where two nodes went on from one
entry without seeing each other, one branch would never be read again, so it is hung behind the end
of the other. A fork that was made in sight of the other branch is a rewind, and stays as it is.
"""

from __future__ import annotations

import json
from collections import defaultdict
from dataclasses import dataclass
from typing import Any


@dataclass(eq=False)
class _Line:
    entry: dict[str, Any]
    node: str
    clock: dict[str, int]  # how many batches of each node its own had seen, this one included

    def field(self, name: str) -> str | None:
        value = self.entry.get(name)
        return value if isinstance(value, str) else None

    def saw(self, other: _Line) -> bool:
        return self.clock.get(other.node, 0) >= other.clock[other.node]

    def is_prompt(self) -> bool:
        message = self.entry.get("message")
        content = message.get("content") if isinstance(message, dict) else None
        answers_tool = isinstance(content, list) and any(
            isinstance(block, dict) and block.get("type") == "tool_result" for block in content
        )
        return self.field("type") == "user" and not answers_tool


def entries_of(batches: list[str]) -> list[Any]:
    lines = _without_repeats(batches)
    siblings: dict[object, list[_Line]] = defaultdict(list)
    for line in lines:
        # What follows a compaction has no parent on purpose.
        if (
            line.field("uuid")
            and "parentUuid" in line.entry
            and not line.field("logicalParentUuid")
        ):
            siblings[line.field("parentUuid"), bool(line.entry.get("isSidechain"))].append(line)
    for fork in reversed(siblings.values()):  # inner forks first
        if len(sides := _concurrent_sides(fork)) > 1:
            for side in sides[1:]:
                lines = _hang_behind(lines, sides[0], side)
    return [line.entry for line in lines]


def _without_repeats(batches: list[str]) -> list[_Line]:
    lines: dict[object, _Line] = {}
    for batch in map(json.loads, batches):
        for entry in batch["entries"]:
            line = _Line(entry, batch["node"], batch["clock"])
            lines.setdefault(line.field("uuid") or line, line)
    return list(lines.values())


def _concurrent_sides(fork: list[_Line]) -> list[list[_Line]]:
    """The siblings by node. One that finishes a turn comes first: an answer follows its call."""
    by_node: dict[str, list[_Line]] = defaultdict(list)
    for line in fork:
        by_node[line.node].append(line)
    sides = [
        side
        for node, side in by_node.items()
        if not any(other.node != node and other.saw(side[-1]) for other in fork)
    ]
    return sorted(sides, key=lambda side: side[0].is_prompt())


def _hang_behind(lines: list[_Line], first: list[_Line], second: list[_Line]) -> list[_Line]:
    end = _with_descendants(lines, first)[-1]
    moved = set(_with_descendants(lines, second))
    for line in second:
        line.entry["parentUuid"] = end.entry["uuid"]
    cut = lines.index(end) + 1
    return sorted(lines[:cut], key=moved.__contains__) + lines[cut:]


def _with_descendants(lines: list[_Line], roots: list[_Line]) -> list[_Line]:
    found: dict[str, _Line] = {}
    sidechain = bool(roots[0].entry.get("isSidechain"))
    for line in lines:
        parent = line.field("parentUuid") or line.field("logicalParentUuid")
        follows = parent in found and bool(line.entry.get("isSidechain")) == sidechain
        if (uuid := line.field("uuid")) and (follows or line in roots):
            found[uuid] = line
    return list(found.values())
