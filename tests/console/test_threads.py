"""The console's view of the framework adapters' threads."""

import pytest
from console_stage import config, turn, write
from http_client import rule
from langchain.agents import create_agent
from langchain.agents.middleware import HumanInTheLoopMiddleware
from langchain_core.language_models import GenericFakeChatModel
from langchain_core.messages import AIMessage, HumanMessage, ToolMessage
from langgraph.graph import START, MessagesState, StateGraph
from langgraph.types import Command, interrupt
from playwright.sync_api import expect

import rejoin
from rejoin.langgraph import RejoinSaver, auto_merge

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


class Model(GenericFakeChatModel):
    def bind_tools(self, *_, **__):
        return self


def pay(to: str, euros: int) -> str:
    """Pays."""
    return f"Paid {euros} to {to}."


@pytest.mark.parametrize("mode", ["batched", "per_call"])
def test_a_langchain_approval_reads_as_a_tool_call(node, page, visit, mode):
    calls = [{"id": to, "name": "pay", "args": {"to": to, "euros": 120}} for to in ("Ada", "<b>")]
    review = {"allowed_decisions": ["approve", "reject"], "description": "Check the payee."}
    with rejoin.connect(str(node.directory)) as client:
        create_agent(
            Model(messages=iter([AIMessage("", tool_calls=calls)])),
            [pay],
            middleware=[HumanInTheLoopMiddleware({"pay": review}, interrupt_mode=mode)],
            checkpointer=RejoinSaver(client.space("plain")),
        ).invoke({"messages": [HumanMessage("Pay both.")]}, thread("bills"))
    visit("threads?space=plain&thread=/checkpoints/bills")
    card = page.locator(".card", has_text="Pending approvals")
    expect(card.locator(".call .name")).to_have_text(["pay", "pay"])
    for to in "Ada", "<b>":
        call = card.locator(".call", has_text=to)
        expect(call.locator("dl")).to_contain_text("euros120")
        expect(call).to_contain_text("Check the payee.")
        if mode == "batched":
            expect(call).to_contain_text("Decisions: approve, reject")
    expect(card).not_to_contain_text("{")


def test_recorded_decisions_are_spelled_out(node, page, visit):
    asked = {"action_requests": [{"name": "pay", "args": {"euros": 120}}] * 2}
    decisions = [
        {"type": "edit", "edited_action": {"name": "pay", "args": {"euros": 12}}},
        {"type": "reject", "message": "Paid already."},
    ]

    def ask(_):
        interrupt(asked)
        visit("threads?space=plain&thread=/checkpoints/t")
        expect(page.locator("aside")).to_contain_text(
            "The recorded answer is: edit to pay(euros: 12); reject (Paid already.)."
        )
        return {"messages": [AIMessage("Seen.")]}

    builder = StateGraph(MessagesState).add_node(ask).add_edge(START, "ask")
    with rejoin.connect(str(node.directory)) as client:
        graph = auto_merge(builder.compile(RejoinSaver(client.space("plain"))), resume_once=True)
        graph.invoke({"messages": []}, thread("t"))
        result = graph.invoke(Command(resume={"decisions": decisions}), thread("t"))
    assert result["messages"][-1].content == "Seen."


@pytest.mark.parametrize(
    ("asked", "shown"),
    [
        (
            {
                "actionRequests": [{"name": "pay", "args": {"euros": 2**60 + 1}}],
                "reviewConfigs": [{"actionName": "pay", "allowedDecisions": ["edit"]}],
            },
            f"approval payeuros{2**60 + 1}Decisions: edit",
        ),
        ({"action_requests": [None]}, 'approval interrupt {"action_requests":[null]}'),
        ({"action_requests": []}, 'approval interrupt {"action_requests":[]}'),
    ],
)
def test_javascripts_approvals_are_read_and_other_interrupts_stay_whole(
    node, page, visit, asked, shown
):
    builder = StateGraph(MessagesState).add_node("ask", lambda _: interrupt(asked))
    with rejoin.connect(str(node.directory)) as client:
        graph = builder.add_edge(START, "ask").compile(RejoinSaver(client.space("plain")))
        graph.invoke({"messages": []}, thread("t"))
    visit("threads?space=plain&thread=/checkpoints/t")
    expect(page.locator("aside .call")).to_have_text(shown)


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
