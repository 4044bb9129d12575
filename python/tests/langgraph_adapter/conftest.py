"""A graph with a channel of each kind, and a thread of it."""

import operator
from collections.abc import Sequence
from typing import Annotated, Any

import pytest
from langchain_core.messages import AIMessage
from langgraph.channels.delta import DeltaChannel
from langgraph.checkpoint.base import BaseCheckpointSaver
from langgraph.graph import START, MessagesState, StateGraph
from langgraph.types import interrupt

import rejoin
from rejoin.langgraph import Merged, RejoinSaver, merge
from rejoin.testing import Regions


def extend(log: list[str], updates: Sequence[list[str]]) -> list[str]:
    return log + [entry for update in updates for entry in update]


class State(MessagesState):
    turns: Annotated[int, operator.add]
    cost: Annotated[float, operator.add]
    longest: Annotated[int, lambda a, b: max(a, b)]
    notes: Annotated[list[Any], operator.add]
    facts: Annotated[dict[str, int], operator.or_]
    tags: Annotated[set[str], operator.or_]
    log: Annotated[list[str], DeltaChannel(extend, snapshot_frequency=4)]
    plan: Any


def reply(state: State) -> dict[str, Any]:
    word = state["messages"][-1].content[:20]
    if word == "?":
        word = interrupt("which?")
    return {
        "messages": [AIMessage(word)],
        "turns": 1,
        "cost": 0.1,
        "longest": len(word),
        "notes": [word],
        "facts": {word: 1},
        "tags": {word},
        "log": [word],
    }


class Chat:
    def __init__(self, saver: BaseCheckpointSaver, thread: str = "t") -> None:
        self.saver = saver
        self.config = {"configurable": {"thread_id": thread}}
        self.graph = StateGraph(State).add_node(reply).add_edge(START, "reply").compile(saver)

    def say(self, *words: str, durability: str = "sync", at: Any = None, **state: Any) -> None:
        for word in words:
            turn = {"messages": [("user", word)], **state}
            self.graph.invoke(turn, at or self.config, durability=durability)

    @property
    def state(self) -> Any:
        return self.graph.get_state(self.config)

    def merge(self) -> Merged:
        return merge(self.graph, self.config)

    def words(self) -> list[str]:
        """Those that were answered, after checking that all channels agree on them."""
        values = self.state.values
        words = [message.content for message in values["messages"] if message.type == "ai"]
        assert values["notes"] == values["log"] == words
        assert values["tags"] == set(values["facts"]) == set(words)
        assert values["turns"] == len(words) == pytest.approx(values["cost"] * 10)
        assert values["longest"] == max(map(len, words))
        return words


@pytest.fixture
def chat_on() -> type[Chat]:
    return Chat


@pytest.fixture
def chat(space: rejoin.Space) -> Chat:
    return Chat(RejoinSaver(space))


@pytest.fixture
def a(regions: Regions) -> Chat:
    return Chat(RejoinSaver(regions.a.space("threads")))


@pytest.fixture
def b(regions: Regions) -> Chat:
    return Chat(RejoinSaver(regions.b.space("threads")))
