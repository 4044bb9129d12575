"""The adapters use local conditions, so they never ask for the ownership of a space."""

import pytest
from google.adk.events import Event
from langgraph.graph import START, MessagesState, StateGraph
from langgraph.types import Command, interrupt
from pydantic_ai import Agent, Conversation

from rejoin.claude_agent import RejoinSessionStore
from rejoin.google_adk import RejoinSessionService
from rejoin.langgraph import RejoinSaver, auto_merge
from rejoin.openai_agents import RejoinSession
from rejoin.pydantic_ai import ApproveOnce, RejoinConversationStore

THREAD = {"configurable": {"thread_id": "t"}}


async def langgraph(space):
    builder = StateGraph(MessagesState).add_node("n", lambda _: {"messages": [interrupt("ok?")]})
    graph = builder.add_edge(START, "n").compile(checkpointer=RejoinSaver(space))
    auto_merge(graph, resume_once=True, resume_timeout=60)
    if (await graph.aget_state(THREAD)).interrupts:
        await graph.ainvoke(Command(resume="yes"), THREAD)
    return len((await graph.ainvoke({"messages": ["pay"]}, THREAD))["messages"]) // 2 + 1


async def openai_agents(space):
    session = RejoinSession("s", space)
    await session.add_items([{"role": "user", "content": text} for text in ("hi", "oops")])
    await session.pop_item()
    return len(await session.get_items())


async def claude_agent(space):
    store, key = RejoinSessionStore(space), {"project_key": "p", "session_id": "s"}
    await store.append(key, [{"type": "user"}])
    return len(await store.load(key))


async def google_adk(space):
    service, key = RejoinSessionService(space), {"app_name": "a", "user_id": "u", "session_id": "s"}
    session = await service.get_session(**key) or await service.create_session(**key)
    await service.append_event(session, Event(author="user"))
    return len(session.events)


async def pydantic_ai(space):
    """Only an approval needs the owner."""
    store = RejoinConversationStore(space)
    conversation = await store.load("c") or Conversation(conversation_id="c")
    agent = Agent("test", capabilities=[ApproveOnce(store)])
    await store.save(await agent.run("hi", conversation=conversation))
    await store.update("c", title="Greetings")
    return len((await store.load("c")).messages) // 2


@pytest.mark.socket_only
@pytest.mark.parametrize("turn", [langgraph, openai_agents, claude_agent, google_adk, pydantic_ai])
async def test_a_conversation_over_two_nodes_moves_no_ownership(regions, turn):
    def authors():
        regions.settle()
        return {step.get("author") for step in a.feed(limit=1000)}

    a, b = (node.space("s", history=True, exclusive="required") for node in (regions.a, regions.b))
    for number, space in enumerate([a, b, a], start=1):
        assert await turn(space) == number
        assert "rejoin.owner" not in authors()
    for space in a, b:
        space["x"] = 1
    assert "rejoin.owner" in authors()
