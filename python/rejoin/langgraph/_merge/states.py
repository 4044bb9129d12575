"""Joining the states of several checkpoints, without the steps that edits have replaced."""

from __future__ import annotations

from collections.abc import Callable
from functools import lru_cache
from typing import Any

from rejoin.langgraph._merge.ancestry import Ancestry, Graph
from rejoin.langgraph._merge.channels import Side, is_plain, join_channel, replayed
from rejoin.langgraph._merge.checkpoints import state_channels
from rejoin.langgraph._merge.edits import Edits
from rejoin.langgraph._merge.updates import Channel, NotRepeatable, same, value_of

State = dict[str, Channel]
Lose = Callable[[str, Any, str, str], None]  # channel, value, reason and checkpoint


def state_at(graph: Graph | None, ancestry: Ancestry, at: str | None) -> State:
    names = [*state_channels(graph), *ancestry.foreign] if graph else []
    return {name: ancestry.channels(at)[name] for name in names}


class States:
    """The states in the history of `ends`. It passes what it cannot join to `lose`."""

    def __init__(
        self, graph: Graph | None, ancestry: Ancestry, ends: list[str], lose: Lose
    ) -> None:
        self._graph = graph
        self._ancestry = ancestry
        self._lose = lose
        self._edits = Edits(graph, ancestry)
        self.replaced, self._unseen = self._edits.replaced(ends)
        self._current = lru_cache(maxsize=None)(self._without_replaced)

    def joined(self, ids: list[str], *, is_waiting: bool) -> State:
        """The first checkpoint wins conflicts. If it `is_waiting`, its updates come last."""
        ancestry = self._ancestry
        for end in ids if self._unseen else ():
            unseen = [ancestry.records[at] for at in ancestry.up_to([end]) if at in self._unseen]
            for name, channel in state_at(self._graph, ancestry, end).items():
                changed = any(ancestry.changes(step, name) for step in unseen)
                if changed and not same(value_of(channel), value_of(self._current(end)[name])):
                    reason = "an edit replaced a turn that this branch has continued"
                    self._lose(name, value_of(channel), reason, end)
        state = dict(self._current(ids[0]))
        if is_waiting:  # an approval applies to the values that it was requested for
            paused = state_at(self._graph, ancestry, ids[0])
            state |= {name: each for name, each in paused.items() if is_plain(each)}
        return self._join(state, ids, is_waiting, self._lose)

    def _join(self, state: State, ids: list[str], is_waiting: bool, lose: Lose) -> State:
        ancestry = self._ancestry
        for count, end in enumerate(ids[1:], 1):
            ours, theirs = self._history(ids[:count]), self._history([end])
            our_steps = ancestry.steps(at for at in ours if at not in theirs)
            their_steps = ancestry.steps(at for at in theirs if at not in ours)
            for name, other in self._current(end).items():
                channel = state[name]
                lost: list[Any] = []
                try:
                    if is_plain(channel) and same(value_of(channel), value_of(other)):
                        continue
                    if our_steps is None or their_steps is None:
                        if not same(value_of(channel), value_of(other)):
                            raise NotRepeatable("checkpoints since the fork have been deleted")
                    elif (
                        is_waiting
                        and ids[0] in theirs
                        and is_plain(channel)
                        and channel.is_available()
                    ):
                        raise NotRepeatable("a resumed branch keeps the value that it paused with")
                    else:
                        sides = Side(channel, ours, our_steps), Side(other, theirs, their_steps)
                        state[name], lost = join_channel(
                            ancestry, name, *sides, self._current, winner_last=is_waiting
                        )
                except NotRepeatable as error:
                    lose(name, value_of(other), str(error), end)
                if lost:
                    lose(name, lost, "both branches summarized or edited these messages", end)
        return state

    def _history(self, ends: list[str]) -> dict[str, None]:
        return {at: None for at in self._ancestry.up_to(ends) if at not in self.replaced}

    def _without_replaced(self, at: str) -> State:
        """Replays the remaining steps onto the last states that the edits do not affect."""
        ancestry, stored = self._ancestry, state_at(self._graph, self._ancestry, at)
        if not self.replaced:
            return stored
        history = ancestry.up_to([at])
        changed = self._edits.replaced([at]).ids ^ (self.replaced & history.keys())
        affected = changed.union(ancestry.descendants(changed, history))
        steps = ancestry.steps(each for each in self._history([at]) if each in affected)
        if not affected or steps is None:
            return stored
        tips = ancestry.tips(each for each in history if each not in affected)
        tips.sort(key=lambda each: ancestry.records[each].rank, reverse=True)
        state = dict(self._current(tips[0]) if tips else state_at(self._graph, ancestry, None))
        state = self._join(state, tips, False, lambda *_: None)  # their merge has reported
        before = self._history(tips)
        for name, channel in stored.items():
            try:
                onto = Side(state[name], before, [])
                state[name] = replayed(ancestry, name, Side(channel, history, steps), onto)
            except NotRepeatable as error:
                self._lose(name, value_of(channel), str(error), at)
        return state
