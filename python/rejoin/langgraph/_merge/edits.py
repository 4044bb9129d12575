"""Which checkpoints an edit has replaced.

An edit is a run or an update that starts from an earlier checkpoint. Its first checkpoint names the
ends that its node had. The edit replaces their ancestors that descend from its starting point, and
the rest of their runs. Turns that its node did not have, or that lie on other branches, stay.
"""

from __future__ import annotations

from collections.abc import Iterable
from functools import lru_cache
from typing import NamedTuple

from rejoin.langgraph._merge.ancestry import Ancestry, Graph
from rejoin.langgraph._merge.pending import may_have_tasks
from rejoin.langgraph._threads.layout import Record, origin_of
from rejoin.langgraph._threads.travel import ends_left_by


class Replaced(NamedTuple):
    ids: set[str]
    unseen: set[str]  # those that continue a replaced run, and that the edit did not know


class Edits:
    def __init__(self, graph: Graph | None, ancestry: Ancestry) -> None:
        self._graph = graph
        self._ancestry = ancestry
        self._effect = lru_cache(maxsize=None)(self._effect_of)

    def replaced(self, ends: Iterable[str]) -> Replaced:
        """The ancestors of the ends that the edits among those ancestors have replaced."""
        records, history = self._ancestry.records, self._ancestry.up_to(ends)
        edits: set[str] = set()
        rest = list(history)
        while rest:  # an edit stays in effect when a later one replaces it
            if (at := rest.pop()) in records and ends_left_by(records[at]) and at not in edits:
                edits.add(at)
                rest += self._effect(at)[0]
        origins: set[str] = set()  # an alias is replaced with the checkpoint that it continues
        for at in sorted(edits, key=lambda at: records[at].rank):
            removed, restored = self._effect(at)
            origins.difference_update(map(origin_of, restored))
            origins.update(map(origin_of, removed))
        unseen = set()
        for step in (records[at] for at in history if at in records):
            is_rest = len(step.parents) == 1 and origin_of(step.parents[0]) in origins
            if is_rest and origin_of(step.id) not in origins and self._continues_run(step):
                origins.add(origin_of(step.id))
                unseen.add(step.id)
        return Replaced({at for at in history if origin_of(at) in origins}, unseen)

    def _effect_of(self, at: str) -> tuple[list[str], list[str]]:
        """The steps that an edit removes, and those of a branch that it returns to."""
        ancestry, edit = self._ancestry, self._ancestry.records[at]
        start = ancestry.records.get(edit.parents[0]) if edit.parents else None
        known = ancestry.up_to(ends_left_by(edit), start.rank if start else "")
        restored = []
        if start and start.id in known:
            was_continued = any(self._parents(each) == [start.id] for each in known)
            if not was_continued and not ancestry.starts_run(edit):
                return [], []  # it resumes a branch that a merge has left waiting
            later = ancestry.descendants([start.id], known)
        else:
            known, own = ancestry.up_to(ends_left_by(edit)), ancestry.up_to(edit.parents)
            forks = ancestry.tips(each for each in own if each in known)
            later = ancestry.descendants(forks, known) if forks else list(known)
            restored = [each for each in own if each not in known]
        return [each for each in later if len(self._parents(each)) < 2], restored

    def _parents(self, at: str) -> list[str]:
        return self._ancestry.records[at].parents if at in self._ancestry.records else []

    def _continues_run(self, step: Record) -> bool:
        parent = self._ancestry.records.get(step.parents[0])
        if not (self._graph and parent):
            return False
        if ends_left_by(step) and parent.metadata.get("source") == "input":
            return step.metadata.get("source") != "input"  # a replay consumes the old input
        return may_have_tasks(self._graph, parent) and not self._ancestry.starts_run(step)
