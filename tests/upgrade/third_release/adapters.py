"""Uses what release 0.2.0 added to the adapters. Frozen: it must pass with every later release.

`adapters.py ROUND` checks what the earlier rounds stored in the working directory, and stores more.
The rounds can run under different releases.
"""

import asyncio
import sys

from google.adk.events import Event, EventActions
from google.genai.types import Content, Part
from langgraph.graph import START, MessagesState, StateGraph
from langgraph.types import Command, interrupt

import rejoin
from rejoin.google_adk import RejoinSessionService
from rejoin.langgraph import RejoinSaver, RejoinStore, ResumeRefused, auto_merge, merge
from rejoin.openai_agents import RejoinSession
from rejoin.testing import Regions, check_messages

ROUND = int(sys.argv[1])
SAID = sorted(f"{region}{number}" for region in "ab" for number in range(ROUND))
PADDING = " " * 20_000  # is stored as an attachment
TRIP = {"app_name": "travel", "user_id": "ada", "session_id": "trip"}


def graph_of(space):
    def step(state):
        said = state["messages"][-1].content
        return {"messages": [("ai", interrupt("approve?") if said == "pay" else "ok")]}

    builder = StateGraph(MessagesState).add_node("step", step).add_edge(START, "step")
    graph = builder.compile(checkpointer=RejoinSaver(space, ttl=36000))
    return auto_merge(graph, on_merge=lambda report: None, resume_once=True, resume_timeout=60)


def store_of(space):
    def embed(texts):
        return [[text.count("a"), text.count("b")] for text in texts]

    return RejoinStore(space, index={"dims": 2, "embed": embed, "fields": ["text"]})


def thread(name):
    return {"configurable": {"thread_id": name}}


async def check(space):
    graph = graph_of(space)
    assert not merge(graph, thread("chat")).repeated
    messages = graph.get_state(thread("chat")).values["messages"]
    check_messages(messages)
    assert sorted(message.content for message in messages[::2]) == [s + PADDING for s in SAID]

    payment = thread(f"payment-{ROUND - 1}")
    paused = graph.get_state(payment).config
    assert graph.invoke(Command(resume="paid"), payment)["messages"][-1].content == "paid"
    try:
        graph.invoke(Command(resume="twice"), paused)
    except ResumeRefused as error:
        assert error.resumed
    else:
        raise AssertionError("an interrupt was resumed twice")

    found = store_of(space).search(("users",), query="b", filter={"round": 0})
    assert [item.key for item in found] == ["b0", "a0"]
    assert len(store_of(space).search(("users",), query="a", limit=100)) == len(SAID)

    items = await RejoinSession("chat", space).get_items()
    assert sorted(item["content"] for item in items) == [said + PADDING for said in SAID]
    await RejoinSession("chat", space).replace_items(items)

    service = RejoinSessionService(space)
    session = await service.get_session(**TRIP)
    assert sorted(event.content.parts[0].text.strip() for event in session.events) == SAID
    assert session.state == {"app:currency": "EUR"} | {f"user:{said}": 1 for said in SAID}
    assert len((await service.list_sessions(app_name="travel")).sessions) == 1


async def write(space, said):
    text = said + PADDING
    graph_of(space).invoke({"messages": [("user", text)]}, thread("chat"))
    store_of(space).put(("users", "ada"), said, {"text": said, "round": ROUND})
    await RejoinSession("chat", space).add_items([{"role": "user", "content": text}])
    service = RejoinSessionService(space, ttl=36000)
    event = Event(
        author="user",
        content=Content(role="user", parts=[Part(text=text)]),
        actions=EventActions(state_delta={f"user:{said}": 1}),
    )
    await service.append_event(await service.get_session(**TRIP), event)


async def main(regions):
    a, b = (rejoin.offload_large_values(space, above=16384) for space in regions.spaces("agents"))
    if ROUND:
        await check(b)
    else:
        await RejoinSessionService(a).create_session(**TRIP, state={"app:currency": "EUR"})
    graph_of(a).invoke({"messages": [("user", "pay")]}, thread(f"payment-{ROUND}"))
    regions.settle()
    for space in a, b:  # fetches the attachments that the writes below read
        graph_of(space).get_state(thread("chat"))
        await RejoinSessionService(space).get_session(**TRIP)
        await RejoinSession("chat", space).get_items()
    regions.cut()
    await write(a, f"a{ROUND}")
    await write(b, f"b{ROUND}")
    regions.heal()


with Regions("regions") as both:
    asyncio.run(main(both))
