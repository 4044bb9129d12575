"""Merging the branches of one namespace of a thread: the root graph or a subgraph."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable
from typing import Any

from langchain_core.runnables import RunnableConfig

from rejoin._adapters import UNKNOWN_OUTCOME
from rejoin.langgraph._merge.ancestry import Ancestry, Graph
from rejoin.langgraph._merge.checkpoints import write_state
from rejoin.langgraph._merge.edits import Edits
from rejoin.langgraph._merge.messages import by_id, has_unique_ids, rebased
from rejoin.langgraph._merge.pending import Pending, open_interrupts, pending_at
from rejoin.langgraph._merge.report import Merged, Repeated, Unjoined
from rejoin.langgraph._merge.stand_in import StandIn
from rejoin.langgraph._merge.states import States, state_at
from rejoin.langgraph._merge.tool_calls import Results, field, is_conversation
from rejoin.langgraph._merge.updates import Channel, same, value_of
from rejoin.langgraph._saver import RejoinSaver
from rejoin.langgraph._threads.layout import config_of, origin_of


class Namespace:
    """Adds its findings to `report`. `graph` is None if LangGraph cannot discover the subgraph."""

    def __init__(
        self,
        root: Graph,
        graph: Graph | None,
        saver: RejoinSaver,
        ancestry: Ancestry,
        report: Merged,
    ) -> None:
        self._root = root
        self._graph = graph
        self.has_graph = graph is not None
        self._saver = saver
        self.ancestry = ancestry
        self._report = report
        self._kept: list[Any] = []
        self.waiting: list[Pending] = []
        """After `join`: the branches that can be resumed. The thread continues with the first."""

    def join(
        self,
        ids: list[str],
        is_preferred: Callable[[Pending], bool],
        may_wait: Callable[[Pending], bool],
    ) -> str:
        """Merges the checkpoints, which are given newest first, and returns the new id."""
        ancestry = self.ancestry
        results = self.results_of_branches(ids)
        continued = ancestry.continued(ancestry.up_to(ids))
        ends = [pending_at(self._root, ancestry, at) for at in ids]
        states = States(self._graph, ancestry, ids, self._lose)
        current: dict[str, Pending] = {}
        for end in ends:
            if origin_of(end.id) not in continued and end.id not in states.replaced:
                current.setdefault(origin_of(end.id), end)
        self.waiting = sorted(
            (end for end in current.values() if end.can_continue(results) and may_wait(end)),
            key=lambda end: (not is_preferred(end), not end.interrupts, not end.nodes),
        )
        head = (self.waiting or [*current.values()] or ends)[0]
        others = (at for at in ids if at != head.id)
        state = states.joined([head.id, *others], is_waiting=bool(self.waiting))
        if isinstance(self._graph, StandIn):
            self._graph.check(ancestry, self._report, len(self.waiting))
        self._pair(state, results, ancestry.values(head.id) if self.waiting else {})
        keep_tasks = bool(self.waiting and head.nodes)
        merged = write_state(self._saver, ancestry, ids, state, head, keep_tasks=keep_tasks)
        self._report.ends += map(self.config, ids)
        for end in (each for each in self.waiting if each.nodes and not ancestry.namespace):
            if end is head:
                reason, at = "the branch had not finished; the thread continues with it", merged
            else:
                reason, at = (
                    "the branch had not finished; the thread continues with another",
                    end.id,
                )
            self._report.unjoined.append(Unjoined(None, end.nodes, reason, self.config(at)))
        self.report_repeats(results)
        return merged

    def close_calls(self, at: str, answered: Collection[str], text: Callable[[], str]) -> None:
        """Gives each open tool call of a paused checkpoint a result, unless one is `answered`."""
        end = pending_at(self._root, self.ancestry, at)
        if end.nodes and not any(call.id in answered for call in end.calls):
            state = state_at(self._graph, self.ancestry, at)
            results = Results(self.ancestry, [at], [])
            if self._pair(state, results, {}, text() if end.calls else UNKNOWN_OUTCOME):
                write_state(self._saver, self.ancestry, [at], state, end, keep_tasks=False)

    def follow(self, at: str, caller: Namespace, head: str) -> None:
        """Updates a paused subgraph's copy of the messages that `caller` has merged into `head`.

        The subgraph returns that copy when it finishes, which would restore removed messages.
        """
        family = [
            k for k in caller.ancestry.records if origin_of(k) == origin_of(head) and k != head
        ]
        state, has_changed = state_at(self._graph, self.ancestry, at), False
        for name, channel in state.items():
            value, current = value_of(channel), caller.ancestry.values(head).get(name)
            inherited = {
                k for each in family for k in by_id(caller.ancestry.values(each).get(name))
            }
            if has_unique_ids(value) and not inherited.isdisjoint(by_id(value)):
                messages = rebased(by_id(value), inherited, by_id(current))
                results = Results(caller.ancestry, [head], [])
                messages = results.paired(name, messages, value)[0]
                if messages != value:
                    state[name], has_changed = channel.from_checkpoint(messages), True
        if has_changed:  # with two parents it is a merge, which does not supersede the checkpoint
            end = pending_at(self._root, self.ancestry, at)
            write_state(self._saver, self.ancestry, [at, at], state, end, keep_tasks=True)

    def displaced(self, ends: list[str], interrupts: Collection[str]) -> str | None:
        """Finds a merged branch that still waits at one of the interrupts."""
        history = self.ancestry.up_to(ends)
        continued = self.ancestry.continued(history)
        records = (self.ancestry.records.get(at) for at in reversed(history))
        for at in (at for each in records if each and len(each.parents) > 1 for at in each.parents):
            if at in self.ancestry.records and origin_of(at) not in continued:
                waits = open_interrupts(self.ancestry.load(at).pending_writes or [])
                if not waits.isdisjoint(interrupts):
                    return (
                        None if at in Edits(self._graph, self.ancestry).replaced(ends).ids else at
                    )
        return None

    def results_of_branches(self, ids: list[str]) -> Results:
        histories = [self.ancestry.up_to([at]) for at in ids]
        shared = set(histories[0]).intersection(*histories)
        own = (at for at in self.ancestry.up_to(ids) if at not in shared)
        return Results(self.ancestry, self._stored(own), self.ancestry.tips(sorted(shared)))

    def results_of_attempts(self, ids: Iterable[str]) -> Results:
        """The results of the tasks at these checkpoints and at their aliases."""
        origins, records = set(map(origin_of, ids)), self.ancestry.records
        children = [k for k, each in records.items() if origins & self.ancestry.continued([k])]
        return Results(self.ancestry, children, [at for at in records if origin_of(at) in origins])

    def report_repeats(self, results: Results) -> None:
        for call in results.repeated():
            found = results.of(call)
            messages = tuple(each.message for each in found)
            reported = (each for each in self._report.repeated if each.tool_call_id == call.id)
            if any(messages[0] in each.results for each in reported):
                continue
            self._report.repeated.append(Repeated(call.id, field(messages[0], "name"), messages))
            found.sort(key=lambda each: each.message not in self._kept)
            reason = f"tool call {call.id} was answered {len(found)} times; one result is kept"
            for message, at in found[1:]:
                self._report.unjoined.append(
                    Unjoined(call.channel, message, reason, self.config(at))
                )

    def config(self, at: str) -> RunnableConfig:
        return config_of(self.ancestry.thread, self.ancestry.namespace, at)

    def _stored(self, ids: Iterable[str]) -> dict[str, None]:
        return {at: None for at in ids if at in self.ancestry.records}

    def _pair(
        self,
        state: dict[str, Channel],
        results: Results,
        paused: dict[str, Any],
        text: str = UNKNOWN_OUTCOME,
    ) -> bool:
        """Repairs the conversations in `state`, and returns whether any has changed."""
        has_changed = False
        for name, channel in state.items():
            if not is_conversation(name, messages := value_of(channel)):
                continue
            paired, orphans = results.paired(name, messages, paused.get(name) or (), text)
            self._kept += (each for each in paired if field(each, "tool_call_id"))
            if not same(paired, messages):
                state[name], has_changed = channel.from_checkpoint(paired), True
            for message, at in orphans:
                self._lose(name, message, "another branch removed the call of this result", at)
        return has_changed

    def _lose(self, channel: str, value: Any, reason: str, at: str) -> None:
        self._report.unjoined.append(Unjoined(channel, value, reason, self.config(at)))
