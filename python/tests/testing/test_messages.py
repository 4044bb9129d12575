"""`check_messages` on each message format."""

import pytest
from langchain_core.messages import AIMessage, HumanMessage, ToolMessage, messages_to_dict
from pydantic_ai.messages import ModelRequest, ModelResponse, ToolCallPart, ToolReturnPart

import rejoin
from rejoin.openai_agents import RejoinSession
from rejoin.testing import check_messages

pytest_plugins = ["rejoin.testing.plugin"]

USER = {"role": "user", "content": "Hi."}


def langchain(kind, ids):
    if kind == "call":
        return [AIMessage("", tool_calls=[{"id": i, "name": "f", "args": {}} for i in ids])]
    return [ToolMessage("ok", tool_call_id=i) for i in ids] or [HumanMessage("Hi.")]


def serialized(kind, ids):
    return messages_to_dict(langchain(kind, ids))


def chat(kind, ids):
    if kind == "call":
        return [{"role": "assistant", "tool_calls": [{"id": i, "type": "function"} for i in ids]}]
    return [{"role": "tool", "tool_call_id": i, "content": "ok"} for i in ids] or [USER]


def responses(kind, ids):
    if kind == "call":
        return [{"type": "function_call", "call_id": i, "name": "f"} for i in ids]
    return [{"type": "function_call_output", "call_id": i, "output": "ok"} for i in ids] or [USER]


def anthropic(kind, ids):
    if kind == "call":
        return [{"role": "assistant", "content": [{"type": "tool_use", "id": i} for i in ids]}]
    return [{"role": "user", "content": [{"type": "tool_result", "tool_use_id": i} for i in ids]}]


def pydantic_ai(kind, ids):
    if kind == "call":
        return [ModelResponse([ToolCallPart("f", {}, i) for i in ids])]
    results = [ToolReturnPart("f", "ok", i) for i in ids]
    return [ModelRequest(results) if ids else ModelRequest.user_text_prompt("Hi.")]


def history(form, script):
    steps = (step.partition(":") for step in script.split())
    return [message for kind, _, ids in steps for message in form(kind, ids)]


@pytest.fixture(params=[langchain, serialized, chat, responses, anthropic, pydantic_ai])
def form(request):
    return request.param


def test_parallel_calls_and_reused_ids_are_valid(form):
    check_messages(history(form, "user call:ab result:ba user call:a result:a"))


@pytest.mark.parametrize(
    ("script", "problem"),
    [
        ("user result:a", "a result without a call: 'a'"),
        ("user call:a result:aa", "a second result"),
        ("user call:ab result:a user", "call 'b' of message . has no result before"),
        ("user call:a user result:a", "separated from its call"),
        ("user call:aa result:a", "repeats the unanswered call 'a'"),
    ],
)
def test_violations_are_named(form, script, problem):
    with pytest.raises(AssertionError, match=problem):
        check_messages(history(form, script), allow_pending=True)


def test_pending_calls_must_be_allowed(form):
    check_messages(history(form, "user call:a"), allow_pending=True)
    with pytest.raises(AssertionError, match="allow_pending"):
        check_messages(history(form, "user call:a"))


def test_a_repeated_message_id_is_a_violation():
    with pytest.raises(AssertionError, match="same id as message 0"):
        check_messages([HumanMessage("Hi.", id="1"), HumanMessage("Hi.", id="1")])


def test_a_response_may_have_text_and_reasoning_before_its_outputs():
    call, output = history(responses, "call:a result:a")
    text = {"type": "message", "role": "assistant", "content": []}
    check_messages([USER, {"type": "reasoning", "summary": []}, call, text, output])


@pytest.mark.parametrize(
    "wrong", [{"messages": []}, ["text"], [{"x": 1}], [{"type": "user", "message": USER}]]
)
def test_unknown_formats_do_not_pass(wrong):
    with pytest.raises(rejoin.WrongType):
        check_messages(wrong)


async def test_a_call_answered_on_both_sides_breaks_a_plain_list_but_not_a_session(rejoin_cluster):
    cluster = rejoin_cluster(2)
    spaces = cluster.spaces("s")
    sessions = [RejoinSession("trip", space) for space in spaces]

    async def add(side, script):
        spaces[side].list("plain").extend(history(responses, script))
        await sessions[side].add_items(history(responses, script))

    await add(0, "user call:a")
    cluster.check_converged()
    cluster.partition("n0")
    await add(0, "result:a")
    await add(1, "result:a")
    cluster.heal()
    items = await sessions[0].get_items()
    assert len(items) == 3
    check_messages(items)
    with pytest.raises(AssertionError, match="a second result"):
        check_messages(spaces[0]["plain"].value())
