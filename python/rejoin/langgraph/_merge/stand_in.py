"""A graph that is inferred from a thread's checkpoints, so that the saver can merge on its own."""

from __future__ import annotations

from typing import Any

from langgraph.channels import EphemeralValue
from langgraph.checkpoint.serde.types import TASKS
from langgraph.constants import START
from langgraph.pregel import NodeBuilder, Pregel

from rejoin.langgraph._merge.ancestry import Ancestry
from rejoin.langgraph._merge.foreign import NO_REDUCER, TRIGGER
from rejoin.langgraph._merge.report import Merged, unmerged
from rejoin.langgraph._saver import RejoinSaver


class StandIn(Pregel[Any, Any, Any, Any]):
    """It has the nodes that are pending at the thread's ends, and no state channel."""

    @staticmethod
    def of(saver: RejoinSaver, thread: str) -> StandIn:
        triggers = {START: START}
        for end in saver.ends({"configurable": {"thread_id": thread}}):
            at = end["configurable"]["checkpoint_id"]
            saved = saver._run(saver._reader.load(thread, "", at))
            values = saved.checkpoint["channel_values"] if saved else {}
            triggers |= {k.removeprefix(TRIGGER): k for k in values if k.startswith(TRIGGER)}
            triggers |= {send.node: TRIGGER + send.node for send in values.get(TASKS, ())}
            for name in (each for each in values if each.startswith("join:")):
                sources, _, target = name.removeprefix("join:").partition(":")
                if set(values[name]) == set(sources.split("+")):
                    triggers[target] = name
        return StandIn(
            nodes={
                k: NodeBuilder().subscribe_to(v, read=False).do(_run) for k, v in triggers.items()
            },
            channels={name: EphemeralValue(object) for name in triggers.values()},
            input_channels=START,
            output_channels=[],
            stream_channels=[],
            checkpointer=saver,
        )

    @staticmethod
    def check(ancestry: Ancestry, report: Merged, waiting: int) -> None:
        """Raises `UnmergedBranches` if the real graph might merge differently."""
        for each in report.unjoined:
            if each.reason == NO_REDUCER:
                raise unmerged(ancestry.thread, f"merging {each.channel!r} needs its reducer")
        if waiting > 1:
            raise unmerged(ancestry.thread, "several of them are unfinished")


def _run(_: Any) -> None:
    raise AssertionError("a stand-in only merges")
