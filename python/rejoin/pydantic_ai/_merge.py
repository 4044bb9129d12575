"""The history that a conversation's saves represent.

The list keeps the saves of each region together, and after all saves that their writer had seen.
A conversation that was never written concurrently reads as it was saved.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence
from functools import cached_property
from itertools import takewhile
from typing import NamedTuple

from rejoin._adapters import CANCELLED, UNKNOWN_OUTCOME
from rejoin.pydantic_ai._order import Order
from rejoin.pydantic_ai._saves import Outline, Pause, Result, Save

STILL_WAITING = "This call has not run yet, because it is waiting for an answer. Do not repeat it."
_DISPLACED = "!"


class Item(NamedTuple):
    """An entry as it is shown, or the notes that stand in for a response's missing results."""

    entry: Outline
    omitted: Collection[int] = ()  # indexes of parts
    notes: Sequence[tuple[int, str]] = ()  # indexes of calls, with their texts

    @property
    def id(self) -> str:
        return f"{self.entry.id}~" if self.notes else self.entry.id


class History:
    """With `displace`, a paused turn moves to the end, where a run can resume it."""

    def __init__(self, saves: Sequence[Save], *, displace: bool = True) -> None:
        self.saves = saves
        self.entries = {entry.id: entry for save in saves for entry in save.new}
        self.pauses = {key: pause for save in saves for key, pause in save.pauses.items()}
        self.approvals = {
            (key, call)
            for save in saves
            for key, pause in save.pauses.items()
            for call in (pause.approvals if pause else ())
        }
        claims = {(save.id, call) for save in saves for call in save.claims}
        releases = {(save.parents[0], call) for save in saves for call in save.releases}
        self.claimed = {call for _, call in claims - releases}
        self._displace = displace

    @property
    def heads(self) -> tuple[str, ...]:
        parents = {parent for save in self.saves for parent in save.parents}
        return tuple(save.id for save in self.saves if save.id not in parents)

    @property
    def revision(self) -> str:
        return "+".join(self.heads) + _DISPLACED * bool(self.displaced)

    @property
    def scope(self) -> str | None:
        """A move outranks the concurrent turns of the former scope."""
        return ([save for save in self.saves if save.is_move] or self.saves)[-1].scope

    def at(self, revision: str | None) -> History | None:
        """The history as it was at a revision, or None if some of its saves are missing."""
        heads = revision.removesuffix(_DISPLACED).split("+") if revision else []
        if not self._seen.keys() >= set(heads):
            return None
        return self._up_to(heads, displace=(revision or "").endswith(_DISPLACED))

    def before(self, save: Save) -> History:
        """The history as the writer of a save saw it."""
        return self._up_to(save.parents, displace=bool(save.to_end))

    def has_seen(self, save: Save, other: Save) -> bool:
        return self._seen[save.id] & self._seen[other.id] == self._seen[other.id]

    def path_to(self, item_id: str) -> list[Item]:
        """The items up to this one, in the history or in a branch. Raises `KeyError`."""
        if item_id in self.branches:
            return self.before(self.branches[item_id]).items
        for save in None, *(save for save in reversed(self.saves) if save.left):
            items = (self.before(save) if save else self).items
            if item_id in (ids := [item.id for item in items]):
                return items[: ids.index(item_id) + 1]
        raise KeyError(item_id)

    def open_pause(self, key: str | None) -> Pause | None:
        """The deferred calls of a visible response, unless a run has taken or answered them."""
        if not key or not (pause := self.pauses.get(key)) or key not in self._responses:
            return None
        is_claimed = any((key, call) in self.claimed for call in pause.approvals)
        return pause if self.unanswered(key) and not is_claimed else None

    def unanswered(self, key: str) -> dict[int, str]:
        calls = enumerate(self._responses[key].calls)
        return {number: call for number, call in calls if number not in self._winners[key]}

    @cached_property
    def branches(self) -> dict[str, Save]:
        """The saves that have left branches, by tip. A tip gets a suffix if its ID is in use."""
        resumed = {save.resumes for save in self.saves}
        taken, branches = {item.id for item in self.items}, []
        for save in reversed(self.saves):
            if save.left and save.id not in resumed:
                branches.append(
                    (f"{save.left}@{save.id}" if save.left in taken else save.left, save)
                )
                taken.add(save.left)
        return dict(reversed(branches))

    @cached_property
    def waiting(self) -> str | None:
        """The key of the response at which the conversation is paused."""
        paused = [key for key in self._responses if self.open_pause(key)]
        if (last := _last_response(self.visible)) in paused:
            return last
        return paused[0] if paused and self._displace else None

    @cached_property
    def displaced(self) -> list[Outline]:
        """The entries that move to the end."""
        if not self.waiting or self.waiting == _last_response(self.visible):
            return []
        response = self._responses[self.waiting]
        step = [response, *self._holders(self.waiting)]
        return [e for e in self.visible if e.turn == response.turn and e not in step] + step

    @cached_property
    def items(self) -> list[Item]:
        """Each call is directly followed by one result, unless the history ends with it."""
        moved = {entry.id for entry in self.displaced}
        entries = [entry for entry in self.visible if entry.id not in moved] + self.displaced
        last = _last_response(entries)
        items: dict[str, Item] = {}
        for entry in entries:
            if entry.key and self._responses[entry.key] is not entry:
                continue  # two regions have rewritten the same response
            if not any(self._wins(entry, result) for result in entry.results):
                items[entry.id] = self._item(entry)
            if entry.key and entry.calls:
                notes = Item(entry, notes=list(self._notes(entry.key, entry.key == last)))
                results = [notes] * bool(notes.notes) + [*map(self._item, self._holders(entry.key))]
                items.update((item.id, item) for item in results)
        return [i for i in items.values() if not i.omitted or len(i.omitted) < i.entry.parts]

    @property
    def visible(self) -> list[Outline]:
        """The entries of the current branch, before calls and results are paired."""
        return self._summarized[0]

    @cached_property
    def _summarized(self) -> tuple[list[Outline], set[str]]:
        """The visible entries, and the IDs of those whose summaries are outdated.

        The model reads nothing before a summary, so a summary counts only if its writer had seen
        all that precedes it, and all edits. Of concurrent ones, the best informed counts.
        """
        authors = {e.id: save.id for save in reversed(self.saves) for e in save.new}
        summaries = [save for save in self.saves if any(e.summaries for e in save.new)]
        edits = [save for save in self.saves if save.hides]
        rivals = [e for e in edits if not any(self.has_seen(s, e) for s in summaries)]
        undone: set[str] = set()
        for save in sorted(summaries, key=lambda save: -self._seen[save.id].bit_count()):
            if all(self.has_seen(save, r) or self.has_seen(r, save) for r in rivals):
                rivals.append(save)
            else:
                undone.add(save.id)
        while True:
            visible = self._replay(undone)
            outdated = {e.id for e in visible if e.summaries and authors[e.id] in undone}
            preceding = 0
            for entry in visible if summaries else ():
                seen = self._seen[authors[entry.id]]
                if entry.summaries and entry.id not in outdated and preceding & ~seen:
                    undone.add(authors[entry.id])
                    break
                if entry.id not in outdated or entry.parts > len(entry.summaries):
                    preceding |= seen
            else:
                return visible, outdated

    def _replay(self, undone: set[str]) -> list[Outline]:
        order = Order(self.entries)
        shown_by: dict[str, int] = defaultdict(int)  # a save hides only what it has seen
        for index, save in enumerate(self.saves):
            order.move_to_end(save.to_end)
            line = [each for each in save.line if each in self.entries]  # others were deleted
            if save.left and save.id not in undone:
                for each in save.hides:
                    shown_by[each] &= ~self._seen[save.id]
                order.rewrite(save.after, line, kept={each for each in line if shown_by[each]})
            else:
                order.extend(save.after, line)
            for each in save.shows:
                shown_by[each] |= 1 << index
        return [self.entries[each] for each in order.ids if shown_by[each]]

    @cached_property
    def _seen(self) -> dict[str, int]:
        """For each save, a bit set of itself and its ancestors."""
        seen: dict[str, int] = {}
        for index, save in enumerate(self.saves):
            seen[save.id] = 1 << index
            for parent in save.parents:
                seen[save.id] |= seen.get(parent, 0)
        return seen

    def _up_to(self, heads: Collection[str], *, displace: bool) -> History:
        seen = 0
        for head in heads:
            seen |= self._seen.get(head, 0)
        return History([s for i, s in enumerate(self.saves) if seen >> i & 1], displace=displace)

    @cached_property
    def _responses(self) -> dict[str, Outline]:
        return {entry.key: entry for entry in self.visible if entry.key}

    @cached_property
    def _winners(self) -> dict[str, dict[int, tuple[Outline, Result]]]:
        """By response and call. A success outranks an error, and both outrank a denial."""
        winners: dict[str, dict[int, tuple[Outline, Result]]] = defaultdict(dict)
        for entry in self.visible:
            for result in entry.results:
                if not (response := self._responses.get(result.response)):
                    continue
                best = winners[result.response].get(result.call)
                # The note for a claimed call outranks a result that only abandons it.
                is_claimed = (result.response, response.calls[result.call]) in self.claimed
                if result.rank >= (best[1].rank if best else int(is_claimed)):
                    winners[result.response].pop(result.call, None)  # keeps the order of entries
                    winners[result.response][result.call] = entry, result
        return winners

    def _wins(self, entry: Outline, result: Result) -> bool:
        best = self._winners[result.response].get(result.call)
        return best is not None and best[0] is entry

    def _holders(self, key: str) -> list[Outline]:
        return list({entry.id: entry for entry, _ in self._winners[key].values()}.values())

    def _item(self, entry: Outline) -> Item:
        losers = [result.part for result in entry.results if not self._wins(entry, result)]
        return Item(entry, [*losers, *(entry.summaries if entry.id in self._summarized[1] else ())])

    def _notes(self, key: str, is_last: bool) -> Iterator[tuple[int, str]]:
        unanswered = self.unanswered(key)
        is_open = self.open_pause(key)
        if is_last and (is_open or not any((key, c) in self.claimed for c in unanswered.values())):
            return
        for number, call in unanswered.items():
            never_ran = (key, call) in self.approvals and (key, call) not in self.claimed
            yield number, STILL_WAITING if is_open else CANCELLED if never_ran else UNKNOWN_OUTCOME


def _last_response(entries: Sequence[Outline]) -> str | None:
    """The key of the last response, unless another turn has begun after it."""
    last_turn = takewhile(lambda entry: entry.turn == entries[-1].turn, reversed(entries))
    return next((entry.key for entry in last_turn if entry.key), None)
