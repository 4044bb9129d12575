"""Writes and reads the data of the Python adapters, with the package of any release since 0.1.1.

As a program, `agents RELEASE FOLDER SOURCES` writes the sample, and prints what it reads.
"""

import asyncio
import json
import sys

import claude_agent_sdk
from google.adk.events import Event, EventActions
from google.genai.types import Content, Part
from langgraph.graph import START, MessagesState, StateGraph
from langgraph.types import Command, interrupt
from upgrade.releases import since

import rejoin
import rejoin.langgraph
from rejoin.claude_agent import RejoinSessionStore
from rejoin.langgraph import RejoinSaver, RejoinStore
from rejoin.openai_agents import RejoinSession
from rejoin.testing import Regions

TTL = 315_360_000  # seconds
THREADS = ["chat", "paused", "paid", "half-paid", "one", "two", "pruned", "deleted"]
SESSION = "11111111-2222-4333-8444-555555555555"
KEY = {"project_key": claude_agent_sdk.project_key_for_directory("/p"), "session_id": SESSION}
TRIP = {"app_name": "travel", "user_id": "ada", "session_id": "trip"}


def thread(name, **metadata):
    return {"configurable": {"thread_id": name}, "metadata": metadata}


def texts(messages):
    return [message.content.strip() for message in messages]


def embed(strings):
    return [[text.count("a"), text.count("b")] for text in strings]


class Agents:
    """The adapters of one node, with the features that `release` has."""

    def __init__(self, space, release):
        self.has_0_2_0 = release in since("0.2.0")
        self.payments = []
        self.padding = ""
        saver_options, store_options = {}, {}
        if self.has_0_2_0:
            from rejoin.google_adk import RejoinSessionService

            space = rejoin.offload_large_values(space, above=16384)
            self.padding = " " * 20_000  # is stored as an attachment
            self.adk = RejoinSessionService(space, ttl=TTL)
            saver_options = {"ttl": TTL}
            store_options = {"index": {"dims": 2, "embed": embed, "fields": ["text"]}}
        self.saver = RejoinSaver(space, **saver_options)
        self.store = RejoinStore(space, ttl={"default_ttl": TTL // 60}, **store_options)
        self.openai = RejoinSession("chat", space, ttl=TTL)
        self.claude = RejoinSessionStore(space, ttl=TTL)
        self.builder = StateGraph(MessagesState).add_node("desk", self.desk).add_edge(START, "desk")
        self.graph = self.builder.compile(self.saver)
        if self.has_0_2_0:
            self.graph = rejoin.langgraph.auto_merge(
                self.graph, resume_once=True, resume_timeout=60
            )

    def desk(self, state):
        said = state["messages"][-1].content
        if said == "pay":
            self.payments.append(interrupt("pay?"))
        elif said == "pay twice":
            self.payments.append([interrupt("first?"), interrupt("second?")])
        return {"messages": [("ai", "ok")]}

    def say(self, name, text, **metadata):
        return self.graph.invoke({"messages": [("user", text)]}, thread(name, **metadata))

    def transcript(self):
        return claude_agent_sdk.get_session_messages_from_store(self.claude, SESSION, "/p")

    async def add_turn(self, said):
        """Continues the conversation of every adapter."""
        text = said + self.padding
        self.say("chat", text)
        self.store.put(("users", "ada"), said, {"text": said, "length": len(said)})
        await self.openai.add_items(
            [
                {"role": "user", "content": text},
                {"type": "function_call", "call_id": said, "name": "f", "arguments": "{}"},
                {"type": "function_call_output", "call_id": said, "output": "ok"},
            ]
        )
        parent = [None, *(message.uuid for message in await self.transcript())][-1]
        entry = {"type": "user", "uuid": said, "parentUuid": parent, "message": {"content": said}}
        await self.claude.append(KEY, [entry])
        if self.has_0_2_0:
            event = Event(
                id=said,
                author="user",
                content=Content(role="user", parts=[Part(text=text)]),
                actions=EventActions(state_delta={f"user:{said}": 1}),
            )
            await self.adk.append_event(await self.adk.get_session(**TRIP), event)

    def read_thread(self, name):
        plain = self.builder.compile(self.saver)  # does not merge
        ends = [plain.get_state(end) for end in self.saver.ends(thread(name))]
        checkpoints = self.saver.list(thread(name))
        return {
            "branches": sorted(texts(end.values["messages"]) for end in ends),
            "interrupts": [[each.id, each.value] for end in ends for each in end.interrupts],
            "checkpoints": sorted([c.checkpoint["id"], c.metadata["step"]] for c in checkpoints),
        }

    async def read(self):
        items = self.store.search(("users",), filter={"length": {"$gte": 0}}, limit=100)
        summaries = await self.claude.list_session_summaries(KEY["project_key"])
        found = {
            "threads": {name: self.read_thread(name) for name in THREADS},
            "store": {item.key: [item.value, item.created_at.isoformat()] for item in items},
            "openai": await self.openai.get_items(),
            "claude": [[message.uuid, message.message] for message in await self.transcript()],
            "claude sessions": [summary["session_id"] for summary in summaries],
        }
        if self.has_0_2_0:
            session = await self.adk.get_session(**TRIP)
            listed = await self.adk.list_sessions(app_name="travel")
            found |= {
                "nearest": [item.key for item in self.store.search(("users",), query="b")],
                "adk": [[event.id, event.content.parts[0].text] for event in session.events],
                "adk state": session.state,
                "adk sessions": [each.id for each in listed.sessions],
            }
        return found


async def record(regions, release):
    a, b = (Agents(space, release) for space in regions.spaces("agents"))
    if a.has_0_2_0:
        await a.adk.create_session(**TRIP, state={"app:currency": "EUR"})
    await a.add_turn("a before b")
    for name, text in ("paused", "pay"), ("paid", "pay"), ("half-paid", "pay twice"):
        [asked] = a.say(name, text)["__interrupt__"]
        if name == "paid":
            approval = {"id": asked.id, "config": a.graph.get_state(thread(name)).config}
        if name != "paused":
            a.graph.invoke(Command(resume={asked.id: "old"}), thread(name))
    for name in "one", "two", "pruned", "deleted":
        a.say(name, "hi", user="ada")
    a.say("one", "hi", user="ada", topic="tea")
    a.saver.prune(["pruned"])
    a.saver.delete_thread("deleted")
    regions.settle()
    await b.read()  # fetches the attachments
    regions.cut()
    await a.add_turn("a")
    await b.add_turn("b")
    regions.heal()
    await b.read()
    return {"contents": await a.read(), "approval": approval}


if __name__ == "__main__":
    assert rejoin.__file__.startswith(sys.argv[3])
    with Regions(sys.argv[2]) as both:
        print(json.dumps(asyncio.run(record(both, sys.argv[1]))))
