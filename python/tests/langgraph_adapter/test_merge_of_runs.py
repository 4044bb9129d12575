"""A run in one region that begins where a run in the other was under way."""

import operator
from typing import Annotated, TypedDict

import pytest
from langgraph.graph import START, StateGraph
from langgraph.types import Durability, interrupt

from rejoin.langgraph import RejoinSaver, merge
from rejoin.testing import Regions


class Count(TypedDict):
    bookings: Annotated[int, operator.add]


@pytest.mark.parametrize("durability", ["sync", "async", "exit"])
@pytest.mark.parametrize(("given", "bookings"), [({"bookings": 0}, 2), (None, 1)])
def test_a_new_run_counts_beside_the_old_and_a_resumed_one_does_not(
    regions: Regions, durability: Durability, given: Count | None, bookings: int
) -> None:
    builder = StateGraph(Count).add_sequence(
        [("book", lambda _: {"bookings": 1}), ("answer", lambda _: {})]
    )
    pauses = ["once"]  # so both regions have what `book` wrote, and no checkpoint after it
    builder.add_node("pause", lambda _: interrupt(pauses.pop()) if pauses else {})
    builder.add_edge(START, "book").add_edge(START, "pause")
    here, there = (builder.compile(checkpointer=RejoinSaver(s)) for s in regions.spaces("threads"))
    thread = {"configurable": {"thread_id": "trip"}}
    here.invoke({"bookings": 0}, thread)
    regions.settle()
    regions.cut()
    here.invoke(None, thread)
    there.invoke(given, thread, durability=durability)
    regions.heal()
    assert merge(here, thread).unjoined == []
    assert here.get_state(thread).values == {"bookings": bookings}
