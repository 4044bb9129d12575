"""The commands `threads` and `thread`, on what the adapters have stored."""

import datetime
import operator
import os
import subprocess
import time
from typing import Annotated, TypedDict

import pytest
from agents import Agent, Runner, function_tool
from agents.testing import ScriptedModel, assistant_message, function_call
from google.adk.agents import LlmAgent
from google.adk.models import BaseLlm, LlmResponse
from google.adk.runners import Runner as AdkRunner
from google.adk.tools import FunctionTool
from google.genai.types import Content, FunctionResponse, Part
from langchain_core.messages import AIMessage, HumanMessage, ToolMessage
from langgraph.channels import DeltaChannel
from langgraph.checkpoint.serde.jsonplus import JsonPlusSerializer
from langgraph.graph import START, MessagesState, StateGraph
from langgraph.types import Command, interrupt
from pydantic import SecretStr

import rejoin
from rejoin.claude_agent import RejoinSessionStore
from rejoin.google_adk import RejoinSessionService
from rejoin.langgraph import RejoinSaver, auto_merge
from rejoin.openai_agents import RejoinSession

pytestmark = pytest.mark.socket_only
TRIP = {"configurable": {"thread_id": "trip/1"}}


def only_thread(space, **fields):
    (line,) = space.call("threads")["threads"]
    return {"line": line, **space.call("thread", path=line["path"], **fields)}


def lines(thread):
    return [f"{message['role']}: {message['text']}" for message in thread["messages"]]


def pending(thread):
    return [(call["name"], call["arguments"], call["approval"]) for call in thread["pending"]]


def travel_graph(space, state=MessagesState, **options):
    def model(state):
        call = {"id": f"c{len(state['messages'])}", "name": "book"}
        call["args"] = {"city": state["messages"][-1].content}
        return {"messages": [AIMessage("", tool_calls=[call])]}

    def tools(state):
        (call,) = state["messages"][-1].tool_calls
        answer = interrupt({"book": call["args"]["city"]})
        if answer == "crash":
            raise RuntimeError("no seats")
        return {"messages": [ToolMessage(answer, tool_call_id=call["id"])]}

    graph = StateGraph(state).add_sequence([("model", model), ("tools", tools)])
    return graph.add_edge(START, "model").compile(RejoinSaver(space, **options))


def ask(graph, city):
    return graph.invoke({"messages": [HumanMessage(city)]}, TRIP)


def test_a_langgraph_thread_shows_its_messages_calls_and_approval(space):
    graph = travel_graph(space)
    graph.update_state(TRIP, {"messages": [HumanMessage(f"{n}") for n in range(300)]}, "tools")
    ask(graph, "Oslo")
    graph.invoke(Command(resume="booked"), TRIP)
    (open_interrupt,) = ask(graph, "Rome")["__interrupt__"]

    thread = only_thread(space, limit=1000)
    assert lines(thread)[:300] == [f"user: {n}" for n in range(300)]
    assert lines(thread)[300:304] == ["user: Oslo", "assistant: ", "tool: booked", "user: Rome"]
    assert thread["messages"][302]["answers"] == thread["messages"][301]["calls"][0]["id"]
    assert pending(thread) == [
        ("interrupt", '{"book":"Rome"}', True),
        ("book", '{"city":"Rome"}', False),
    ]
    assert thread["pending"][0]["id"] == open_interrupt.id
    assert thread["state"] == [{"name": "next nodes", "text": "tools"}]
    assert abs(thread["time_ms"] / 1000 - time.time()) < 3600
    assert (thread["thread"], thread["line"]["preview"]) == ("trip/1", "Rome")
    assert space.call("threads", pending=True)["threads"] == [thread["line"]]

    socket = f"{space.node.status()['directory']}/admin.sock"
    command = ["threads", "--socket", socket, "--space", space.name, "trip/1", "-n", "2"]
    printed = subprocess.check_output([os.environ["REJOIN_PROGRAM"], *command], text=True)
    assert '[user]\n    Rome\n\n[assistant]\n  call book  id c304\n    {"city":"Rome"}' in printed
    assert "Pending:\n  approval interrupt" in printed

    graph.invoke(Command(resume="booked"), TRIP)
    assert only_thread(space)["pending"] == space.call("threads", pending=True)["threads"] == []


def test_each_branch_of_a_partition_can_be_read(regions):
    a, b = regions.spaces("s")
    regions.cut()
    ask(travel_graph(a), "Oslo")
    ask(travel_graph(b), "Rome")
    regions.heal()
    thread = only_thread(a)
    assert thread["line"]["branches"] == 2 and thread["branch"] == thread["branches"][0]["id"]
    firsts = [lines(only_thread(a, branch=branch["id"]))[0] for branch in thread["branches"]]
    assert firsts == ["user: Rome", "user: Oslo"]


def test_an_edit_leaves_an_abandoned_branch(space):
    graph = travel_graph(space)
    fork = graph.update_state(TRIP, {"messages": [HumanMessage("Hello")]}, "tools")
    for city in "Oslo", "Rome":
        graph.invoke({"messages": [HumanMessage(city)]}, fork)
    thread = only_thread(space)
    assert [branch["abandoned"] for branch in thread["branches"]] == [False, True]
    assert lines(thread)[:2] == ["user: Hello", "user: Rome"]
    assert lines(only_thread(space, branch=thread["branches"][1]["id"]))[1] == "user: Oslo"


def test_a_failed_step_and_its_spent_approval_are_explained(space):
    graph = auto_merge(travel_graph(space), resume_once=True)
    ask(graph, "Oslo")
    assert only_thread(space)["notes"] == []
    with pytest.raises(RuntimeError):
        graph.invoke(Command(resume="crash"), TRIP)
    notes = " ".join(only_thread(space)["notes"])
    assert "A task failed" in notes and "no seats" in notes
    assert "may have started the approved step" in notes


def test_messages_in_a_delta_channel_are_shown(space):
    def concatenate(messages, writes):
        return messages + [message for write in writes for message in write]

    class State(TypedDict):
        messages: Annotated[list, DeltaChannel(concatenate, snapshot_frequency=4)]

    graph = travel_graph(space, State)
    expected = []
    for city in "abcd":
        ask(graph, city)
        graph.invoke(Command(resume=f"booked {city}"), TRIP)
        expected += [f"user: {city}", "assistant: ", f"tool: booked {city}"]
        assert lines(only_thread(space)) == expected


class Opaque:
    """Only pickle can store it."""


def test_other_channels_are_shown_and_a_pickle_is_not_loaded(space):
    class State(TypedDict):
        chat: Annotated[list, operator.add]
        facts: dict
        key: SecretStr
        opaque: Opaque

    saver = RejoinSaver(
        rejoin.offload_large_values(space, above=16384),
        serde=JsonPlusSerializer(pickle_fallback=True),
    )
    graph = StateGraph(State).add_node("noop", lambda _: {}).add_edge(START, "noop").compile(saver)
    facts = {"day": datetime.date(2027, 1, 4), 7: (-200, 2**40, 0.5, b"ab", None, "é" * 20)}
    chat = [{"role": "user", "content": [{"type": "image_url"}, {"text": "x" * 20_000}]}]
    graph.invoke({"chat": chat, "facts": facts, "key": SecretStr("k"), "opaque": Opaque()}, TRIP)
    thread = only_thread(space, text_bytes=15)
    assert lines(thread) == ["user: [image_url]\nxxx… [19997 more bytes]"]
    assert {value["name"]: value["text"] for value in thread["state"]} == {
        "facts": f'{{"7":[-200,{2**40},0.5,"[2 bytes]",null,"{"é" * 20}"],"day":[2027,1,4]}}',
        "key": '"[secret]"',
        "opaque": '"[a value in the format \\"pickle\\" is not decoded]"',
    }


async def test_a_session_of_the_openai_agents_sdk(space):
    async def is_expensive(_context, arguments, _call):
        return arguments["city"] == "Rome"

    @function_tool(needs_approval=is_expensive)
    def book(city: str) -> str:
        return f"booked {city}"

    session = RejoinSession("trip", space)
    for city in "Oslo", "Rome":
        call = function_call("book", {"city": city}, call_id=city)
        model = ScriptedModel([[call], [assistant_message("done")]])
        await Runner.run(Agent(name="travel", model=model, tools=[book]), city, session=session)
    request = {"type": "mcp_approval_request", "id": "m1", "name": "pay", "arguments": "{}"}
    await session.add_items([request])

    thread = only_thread(space)
    assert lines(thread)[:4] == [
        "user: Oslo",
        "assistant: ",
        "tool: booked Oslo",
        "assistant: done",
    ]
    assert [(name, is_approval) for name, _, is_approval in pending(thread)] == [
        ("pay", True),
        ("book", False),
    ]
    response = {"type": "mcp_approval_response", "approval_request_id": "m1", "approve": False}
    await session.add_items([response])
    thread = only_thread(space)
    assert lines(thread)[-1] == "user: rejected" and thread["line"]["approvals"] == 0


class BookingModel(BaseLlm):
    model: str = "scripted"

    async def generate_content_async(self, llm_request, stream=False):
        city = llm_request.contents[-1].parts[-1].text
        call = Part.from_function_call(name="book", args={"city": city})
        yield LlmResponse(
            content=Content(role="model", parts=[call if city else Part(text="done")])
        )


async def run_adk(space, part):
    def book(city: str) -> str:
        """Book a trip."""
        return f"booked {city}"

    tool = FunctionTool(book, require_confirmation=lambda city: city == "Rome")
    runner = AdkRunner(
        app_name="travel",
        agent=LlmAgent(name="agent", model=BookingModel(), tools=[tool]),
        session_service=RejoinSessionService(space),
        auto_create_session=True,
    )
    message = Content(role="user", parts=[part])
    async for _ in runner.run_async(user_id="ada", session_id="trip", new_message=message):
        pass


async def test_an_adk_session_with_a_partition_and_a_confirmation(regions):
    a, b = regions.spaces("s")
    await run_adk(a, Part(text="Oslo"))
    regions.settle()
    regions.cut()
    await run_adk(a, Part(text="Bern"))
    await run_adk(b, Part(text="Riga"))
    regions.heal()
    await run_adk(a, Part(text="Rome"))

    thread = only_thread(a)
    assert (thread["adapter"], thread["scope"]) == ("adk", ["travel", "ada"])
    turn = ["user: Oslo", "assistant: ", 'tool: {"result":"booked Oslo"}', "assistant: done"]
    assert lines(thread)[:4] == turn
    assert lines(thread)[:16:4] == ["user: Oslo", "user: Bern", "user: Riga", "user: Rome"]
    forks = [(m["text"], m["follows"]) for m in thread["messages"] if "follows" in m]
    assert forks == [("Riga", thread["messages"][3]["id"])]
    (request,) = [call for call in thread["pending"] if call["approval"]]
    assert "Rome" in request["arguments"]

    answer = FunctionResponse(id=request["id"], name=request["name"], response={"confirmed": True})
    await run_adk(a, Part(function_response=answer))
    thread = only_thread(a)
    assert thread["pending"] == [] and 'tool: {"result":"booked Rome"}' in lines(thread)


async def test_a_claude_transcript_with_a_rewind_and_a_subagent(space):
    def entry(uuid, parent, kind, content):
        message = {"role": kind, "content": content}
        fields = {"type": kind, "uuid": uuid, "parentUuid": parent, "message": message}
        return fields | {"timestamp": "2027-01-04T12:00:00.250Z"}

    def call(name):
        return [{"type": "tool_use", "id": name, "name": "Bash", "input": {"command": name}}]

    store, key = RejoinSessionStore(space), {"project_key": "shop", "session_id": "s1"}
    result = [{"type": "tool_result", "tool_use_id": "ls", "content": [{"text": "a.txt"}]}]
    await store.append(key, [entry("1", None, "user", "List"), {"type": "custom-title"}])
    await store.append(
        key, [entry("2", "1", "assistant", call("ls")), entry("3", "2", "user", result)]
    )
    await store.append(key, [entry("4", "3", "user", "Edit"), entry("5", "3", "user", "Remove")])
    await store.append(key, [entry("6", "5", "assistant", call("rm"))])
    await store.append(key | {"subpath": "subagents/a"}, [entry("7", None, "user", "Explore")])

    thread = only_thread(space)
    assert lines(thread)[:5] == [
        "user: List",
        "assistant: ",
        "tool: a.txt",
        "user: Edit",
        "user: Remove",
    ]
    assert [m.get("follows") for m in thread["messages"]] == [None] * 4 + ["3", None]
    assert thread["messages"][0]["time_ms"] == 1799064000250
    assert pending(thread) == [("Bash", '{"command":"rm"}', False)]
    assert [branch["id"] for branch in thread["branches"]] == ["main", "sub/subagents/a"]
    assert lines(only_thread(space, branch="sub/subagents/a")) == ["user: Explore"]
