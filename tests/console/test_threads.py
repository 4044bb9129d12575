"""The console's view of the framework adapters' threads."""

import pytest
from console_stage import config, turn, write
from http_client import rule
from langchain_core.messages import AIMessage, HumanMessage, ToolMessage
from langgraph.graph import START, MessagesState, StateGraph
from langgraph.types import Command, interrupt
from playwright.sync_api import expect

import rejoin
from rejoin.langgraph import RejoinSaver

MARKUP = "<img src=x onerror=alert(1)>\x1b[2J\u202e"


def thread(name):
    return {"configurable": {"thread_id": name}}


@pytest.fixture
def graph(node):
    def model(state):
        call = {"id": "c1", "name": "book", "args": {"city": state["messages"][-1].content}}
        return {"messages": [AIMessage("Booking.", tool_calls=[call])]}

    def tools(_):
        return {"messages": [ToolMessage(interrupt("Pay 120 euros?"), tool_call_id="c1")]}

    builder = StateGraph(MessagesState).add_sequence([("model", model), ("tools", tools)])
    with rejoin.connect(str(node.directory)) as client:
        yield builder.add_edge(START, "model").compile(RejoinSaver(client.space("plain")))


def test_a_space_of_threads_opens_on_them_and_follows_an_approval(graph, page, visit):
    visit("sessions?space=plain")
    expect(page.get_by_text("No sessions yet")).to_be_visible()
    graph.update_state(thread("done"), {"messages": [HumanMessage("Thanks")]}, "tools")
    graph.invoke({"messages": [HumanMessage(MARKUP)]}, thread("trip"))
    expect(page.locator(".lines .name")).to_have_text(["done", "trip"])
    page.get_by_label("Approvals").select_option("Awaiting approval")
    expect(page.locator(".lines .name")).to_have_text(["trip"])

    page.locator(".lines a").click()
    expect(page.locator(".message .prose").first).to_have_text(MARKUP[:28] + "U+001B[2JU+202E")
    expect(page.locator("main img")).to_have_count(0)
    expect(page.locator("aside .card").first).to_contain_text("Pay 120 euros?")
    graph.invoke(Command(resume="Paid."), thread("trip"))
    expect(page.locator(".message.tool")).to_contain_text("Paid.")
    expect(page.get_by_text("Pending approvals")).to_have_count(0)
    expect(page.get_by_text("No thread matches")).to_be_visible()


def test_pages_and_branches(node, graph, page, visit):
    write(node, turn("s1", "user", "Hello"), space="plain")
    for number in range(35):
        graph.update_state(thread(f"t{number:02}"), {"messages": [HumanMessage("Hi")]}, "tools")
    many = [HumanMessage(f"m{number}") for number in range(60)]
    fork = graph.update_state(thread("t34"), {"messages": many}, "tools")
    for city in "Oslo", "Rome":
        graph.update_state(fork, {"messages": [HumanMessage(city)]}, "tools")

    visit("sessions?space=plain")
    page.get_by_role("link", name="Framework threads").click()
    expect(page.locator(".lines a")).to_have_count(30)
    page.get_by_role("button", name="Show more").click()
    page.locator(".lines").get_by_text("t34").click()
    texts = page.locator(".message .prose")
    expect(texts.last).to_have_text("Rome")
    page.get_by_text("abandoned").click()
    expect(texts.last).to_have_text("Oslo")
    page.get_by_role("link", name="Earlier messages").click()
    expect(texts).to_have_text(["Hi"] + [f"m{number}" for number in range(11)])
    page.get_by_label("Thread ID").fill("t3")
    expect(page.locator(".lines a")).to_have_count(5)


def test_a_limited_token_gets_its_own_threads(node, graph, page, visit):
    paths = " ".join(f"/{part}/mine" for part in ("checkpoints", "ends", "values", "writes"))
    node.configure(config() + rule("ann", "read", "plain", paths))
    node.reload()
    for name in "mine", "theirs":
        graph.invoke({"messages": [HumanMessage(name)]}, thread(name))
    visit("sessions?space=plain", "ann")
    expect(page.locator(".lines .name")).to_have_text(["mine"])
    page.locator(".lines a").click()
    graph.invoke(Command(resume="Paid."), thread("mine"))
    expect(page.locator(".message.tool")).to_contain_text("Paid.")
    visit("threads?space=plain&thread=/checkpoints/theirs")
    expect(page.get_by_text("Access denied")).to_be_visible()
