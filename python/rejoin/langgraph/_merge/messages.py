"""A three-way merge of message lists, by message id.

Replaying updates is not enough for messages: a summarizer replaces the whole list, and a subgraph
returns the whole list, so either would insert the shared history again.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Sequence
from itertools import takewhile
from typing import Any

from langchain_core.messages import BaseMessage

from rejoin.langgraph._merge.ancestry import Ancestry
from rejoin.langgraph._threads.layout import Record

ById = dict[str, BaseMessage]


def has_unique_ids(value: Any) -> bool:
    return isinstance(value, list) and len(by_id(value)) == len(value)


def by_id(value: Any) -> ById:
    messages = value if isinstance(value, list) else ()
    return {each.id: each for each in messages if isinstance(each, BaseMessage) and each.id}


class Branch:
    """A branch's message list, and the edits that it has made since the fork."""

    def __init__(self, ancestry: Ancestry, name: str, value: Any, steps: Iterable[Record]) -> None:
        self.messages = by_id(value)
        self.added: ById = {}  # without the substitutes; includes messages that were removed again
        self.deleted: set[str] = set()  # removed without a substitute
        self.substitutes: ById = {}  # summaries and copies of removed messages
        self.inserted: set[str] = set()  # their place is inside the history, not at its end
        self.steps_order: list[str] = []
        for before, after, substitutes in _changes(ancestry, name, steps):
            self.substitutes |= substitutes
            self.steps_order += (key for key in after if key not in before)
            self.inserted.update(_inserted(before, after)[0])
            if any(_is_summary_or_copy(each, before.values()) for each in substitutes.values()):
                self.inserted.update(substitutes)
            self.added |= {
                k: m for k, m in after.items() if k not in before and k not in substitutes
            }
            if not substitutes:
                self.deleted |= before.keys() - after.keys()

    @property
    def summary(self) -> list[BaseMessage]:
        return [each for key, each in self.messages.items() if key in self.substitutes]

    def expand_summary(self, base: ById) -> None:
        """Replaces the substitutes with the messages that they stand for."""
        self.messages = {
            key: self.messages.get(key, each)
            for key, each in (base | self.added).items()
            if key not in self.deleted
        }


def join_messages(
    bases: Sequence[Any], winner: Branch, other: Branch, *, winner_first: bool, is_waiting: bool
) -> tuple[list[BaseMessage], list[BaseMessage]]:
    """Returns the merged list, and the messages of `other` that lost a conflict.

    A message stays unless a branch that has seen it removed it. If both branches have summarized
    shared messages, only the winner's summary stays, and the other's own messages are restored.
    If the winner `is_waiting`, its last turn stays where it is.
    """
    versions = [by_id(each) for each in bases]
    base = {key: each for version in versions for key, each in version.items()}
    lost: list[BaseMessage] = []
    if (
        winner.summary
        and other.summary
        and base.keys() - winner.messages.keys() - other.messages.keys()
    ):
        lost = [each for each in other.summary if each.id not in winner.messages]
        other.expand_summary(base)

    def survivors(branch: Branch, rival: Branch) -> list[str]:
        seen = base.keys() | rival.added.keys()
        return [key for key in branch.messages if key in rival.messages or key not in seen]

    def is_edited(message: BaseMessage) -> bool:
        return not any(version.get(str(message.id)) == message for version in versions)

    chosen = other.messages | winner.messages
    for key, each in other.messages.items():
        if each is not chosen[key] and each != chosen[key] and is_edited(each):
            if is_edited(chosen[key]):
                lost.append(each)
            else:
                chosen[key] = each
    ours, theirs = survivors(winner, other), survivors(other, winner)
    sides = [(winner, ours), (other, theirs)]
    order = _ordered(*(sides if winner_first else reversed(sides)))
    inserted = (
        winner.inserted | other.inserted | winner.substitutes.keys() | other.substitutes.keys()
    )
    prompts = {key for key, each in chosen.items() if each.type in ("human", "system")} - inserted
    running = takewhile(lambda key: key not in prompts, reversed(ours)) if is_waiting else ()
    order = _in_turns(order, [winner.messages, other.messages], prompts, set(running))
    return [chosen[key] for key in order], lost


def replayed_messages(
    ancestry: Ancestry, name: str, steps: Iterable[Record], base: Any, current: Any
) -> list[BaseMessage]:
    """Applies the steps to `base`, except for summaries, which may contain replaced messages.

    The messages that are in `current` keep their order.
    """
    messages = by_id(base)
    for before, after, substitutes in _changes(ancestry, name, steps):
        for key, each in after.items():
            is_edited = key in messages and each is not before.get(key) and each != before.get(key)
            if is_edited or not (key in before or key in substitutes):
                messages[key] = each
        for key in () if substitutes else before.keys() - after.keys():
            messages.pop(key, None)
    shown = by_id(current)
    order = [key for key in shown if key in messages]
    _insert(order, list(messages), messages.keys() - shown.keys())
    return [messages[key] for key in order]


def rebased(own: ById, inherited: Collection[str], current: ById) -> list[BaseMessage]:
    """Applies a subgraph's additions and removals to its caller's `current` messages."""
    leading = list(takewhile(lambda key: key not in inherited, own))
    shared = [key for key in current if key in own or key not in inherited]
    added = [key for key in own if key not in inherited]
    return [own.get(key) or current[key] for key in dict.fromkeys(leading + shared + added)]


def _changes(
    ancestry: Ancestry, name: str, steps: Iterable[Record]
) -> Iterator[tuple[ById, ById, ById]]:
    """The messages before and after each step, and the substitutes that it has added."""
    for step in (each for each in steps if ancestry.changes(each, name)):
        before = by_id(ancestry.values(step.parents[0] if step.parents else None)[name])
        after = by_id(ancestry.values(step.id)[name])
        yield before, after, _substitutes(before, after, ancestry.is_single_step(step))


def _in_turns(
    order: list[str], branches: list[ById], prompts: Collection[str], fixed: Collection[str]
) -> list[str]:
    """Moves each message to the earliest turn that it belongs to on any branch."""
    positions = {key: index for index, key in enumerate(order)}
    turns: dict[str, int] = {}
    for keys in order, *branches:
        turn = -1 if keys is order else len(order)
        for key in keys:
            if key in prompts:
                turn = positions.get(key, len(order))
            if keys is order or key not in fixed:
                turns[key] = min(turns.get(key, turn), turn)
    return sorted(order, key=turns.__getitem__)


def _ordered(first: tuple[Branch, list[str]], second: tuple[Branch, list[str]]) -> list[str]:
    """Appends the second branch's messages in the order of its steps, as for other channels."""
    steps = {key: index for index, key in enumerate(second[0].steps_order)}
    appended = sorted(second[1], key=lambda key: steps.get(key, -1))
    order = list(dict.fromkeys(first[1] + appended))
    for branch, keys in first, second:
        _insert(order, keys, branch.inserted)
    return order


def _insert(order: list[str], keys: list[str], selected: Collection[str]) -> None:
    """Places each selected key after the one that precedes it in `keys`."""
    for index, key in enumerate(keys):
        if key in selected:
            if key in order:
                order.remove(key)
            order.insert(order.index(keys[index - 1]) + 1 if index else 0, key)


def _inserted(before: ById, after: ById) -> tuple[list[str], list[str]]:
    """The new messages before and after the last message that a step has kept."""
    keys = list(after)
    end = max((index + 1 for index, key in enumerate(keys) if key in before), default=0)
    return [key for key in keys[:end] if key not in before], keys[end:]


def _substitutes(before: ById, after: ById, is_single_step: bool) -> ById:
    """The new messages that a step has put in the place of those that it removed."""
    removed = [each for key, each in before.items() if key not in after]
    if not removed:
        return {}
    found, appended = _inserted(before, after)
    if next(reversed(before)) not in after:  # substitutes and new turns are adjacent
        if is_single_step and not found:
            found, appended = appended[:1], appended[1:]
        originals = removed if is_single_step else []
        found += takewhile(lambda key: _is_summary_or_copy(after[key], originals), appended)
    return {key: after[key] for key in found}


def _is_summary_or_copy(message: BaseMessage, originals: Iterable[BaseMessage]) -> bool:
    return (
        message.type == "system"
        or message.additional_kwargs.get("lc_source") == "summarization"
        or any((each.type, each.content) == (message.type, message.content) for each in originals)
    )
