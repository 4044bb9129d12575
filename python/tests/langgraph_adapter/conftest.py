"""A graph with a channel of each kind, and a tool-calling agent."""

import operator
from collections.abc import Callable, Sequence
from itertools import takewhile
from typing import Annotated, Any
from uuid import uuid4

import pytest
from langchain.agents import create_agent
from langchain.agents.middleware import HumanInTheLoopMiddleware, SummarizationMiddleware
from langchain_core.language_models import BaseChatModel, FakeListChatModel
from langchain_core.messages import AIMessage
from langchain_core.outputs import ChatGeneration, ChatResult
from langchain_core.tools import InjectedToolCallId, tool
from langgraph.channels.delta import DeltaChannel
from langgraph.checkpoint.base import BaseCheckpointSaver
from langgraph.graph import START, MessagesState, StateGraph
from langgraph.types import Command, interrupt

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

    @property
    def newest(self) -> Any:
        """The config of a run that continues the newest branch without a merge."""
        ends = self.saver.ends(self.config)
        return ends[0] if len(ends) > 1 else self.config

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


class ScriptedModel(BaseChatModel):
    """Calls the tools that the user names, and rejects a history that a model API would reject.

    "t1 pay look" calls two tools at once, and "t1 pay then pay" calls two in a row.
    """

    @property
    def _llm_type(self) -> str:
        return "scripted"

    def bind_tools(self, *_: Any, **__: Any) -> "ScriptedModel":
        return self

    def _generate(self, messages: list[Any], *_: Any, **__: Any) -> ChatResult:
        assert unanswered(messages) == []
        if messages[-1].type == "human":
            plan = messages[-1].content.split()[1:]
        else:
            plan = next(m for m in messages[::-1] if m.type == "ai").response_metadata.get(
                "next", []
            )
        now = list(takewhile(lambda word: word != "then", plan))
        calls = [{"name": name, "args": {}, "id": uuid4().hex} for name in now]
        message = AIMessage(
            "" if calls else "ok",
            tool_calls=calls,
            response_metadata={"next": plan[len(now) + 1 :]},
        )
        return ChatResult(generations=[ChatGeneration(message=message)])


def unanswered(messages: Sequence[Any]) -> list[str]:
    """The open calls at the end. Every other call must be followed by exactly one result."""
    calls: list[str] = []
    for message in messages:
        if message.type == "tool":
            assert message.tool_call_id in calls, f"a result without a call in {outline(messages)}"
            calls.remove(message.tool_call_id)
        else:
            assert not calls, f"a call without a result in {outline(messages)}"
            calls = [call["id"] for call in getattr(message, "tool_calls", ())]
    return calls


def outline(messages: Sequence[Any]) -> list[str]:
    def line(message: Any) -> str:
        if message.type == "tool" and message.status == "error":
            return "error"
        if message.additional_kwargs.get("lc_source") == "summarization":
            return "summary"
        calls = getattr(message, "tool_calls", ())
        return f"call {' '.join(call['name'] for call in calls)}" if calls else message.content

    return [line(message) for message in messages]


class Agent:
    """A LangChain agent. `pay` needs approval, and `delegate` asks a subagent to pay."""

    def __init__(
        self,
        space: rejoin.Space,
        *,
        mode: str = "batched",
        summarize: bool = False,
        nested: bool = False,
        durability: str = "sync",
        thread: str = "t",
    ) -> None:
        self.runs: list[tuple[str, str]] = []  # tool and call id
        self.config = {"configurable": {"thread_id": thread}}
        self.durability = durability
        self.saver = RejoinSaver(space)

        @tool
        def pay(call: Annotated[str, InjectedToolCallId]) -> str:
            """Pays."""
            self.runs.append(("pay", call))
            return f"paid on {space.node.name}"

        @tool
        def look(call: Annotated[str, InjectedToolCallId]) -> str:
            """Looks."""
            self.runs.append(("look", call))
            return "seen"

        def approval() -> Any:
            return HumanInTheLoopMiddleware({"pay": True}, interrupt_mode=mode)

        subagent = create_agent(ScriptedModel(), [pay], middleware=[approval()])

        @tool
        def delegate() -> str:
            """Delegates."""
            subagent.invoke({"messages": [("user", "please pay")]})
            return "delegated"

        middleware = [approval()]
        if summarize:
            writer = FakeListChatModel(responses=["earlier turns"])
            limits = {"trigger": ("messages", 7), "keep": ("messages", 3)}
            middleware.append(SummarizationMiddleware(writer, **limits))
        saver = None if nested else self.saver
        graph = create_agent(
            ScriptedModel(), [pay, look, delegate], middleware=middleware, checkpointer=saver
        )
        if nested:
            outer = StateGraph(MessagesState).add_node("agent", graph).add_edge(START, "agent")
            graph = outer.compile(self.saver)
        self.graph = graph

    def say(self, text: str) -> Any:
        turn = {"messages": [("user", text)]}
        return self.graph.invoke(turn, self.config, durability=self.durability)

    def answer(self, *interrupts: Any, decision: str = "approve", at: Any = None) -> Any:
        """Answers the given interrupts, or else all that are pending."""
        command = self.answers(*interrupts, decision=decision)
        return self.graph.invoke(command, at or self.config, durability=self.durability)

    def answers(self, *interrupts: Any, decision: str = "approve") -> Command:
        def answer(request: dict[str, Any]) -> dict[str, Any]:
            if "action_requests" in request:
                return {"decisions": [{"type": decision}] * len(request["action_requests"])}
            return {"type": decision}

        pending = interrupts or self.state.interrupts
        return Command(resume={each.id: answer(each.value) for each in pending})

    @property
    def state(self) -> Any:
        return self.graph.get_state(self.config)

    def merge(self) -> Merged:
        return merge(self.graph, self.config)

    def transcript(self) -> list[str]:
        """Checks that a model API accepts the conversation once any pending calls have finished."""
        state = self.state
        messages = state.values.get("messages", [])
        assert not unanswered(messages) or state.next, outline(messages)
        return outline(messages)


@pytest.fixture
def scripted_model() -> ScriptedModel:
    return ScriptedModel()


@pytest.fixture
def agent_on() -> type[Agent]:
    return Agent


@pytest.fixture
def agents(regions: Regions) -> Callable[..., list[Agent]]:
    return lambda **options: [Agent(space, **options) for space in regions.spaces("threads")]
