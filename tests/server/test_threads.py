"""The commands `threads` and `thread`: paging, access rules, and damaged or hostile values.

python/tests/adapters/test_thread_views.py tests them on what the adapters write.
"""

import base64
import json
import random
import subprocess

import pytest
from http_client import HTTP, SPACE, Client, rule
from real_nodes import PATIENCE, PROGRAM, Node

PARTS = "/checkpoints/mine /ends/mine /writes/mine /values/mine /checkpoints/half"
ANN = rule("ann", "read", "s", f"/openai/b /adk/app/users/ann {PARTS}")


def op(name, path, value):
    return {"op": name, "path": path, "value": value}


def item(session, content, role="user"):
    return op("push", f"/openai/list:{session}", json.dumps({"role": role, "content": content}))


def adk_session(user, session):
    return op("set", f"/adk/app/users/{user}/sessions/{session}/updated", 1.0)


def cell(kind, data):
    return {"$bytes": base64.b64encode(kind + b"\0" + data).decode()}


def checkpoint(thread, messages, **values):
    """A thread in the layout of the Python saver. `messages` is a ref, and `values` are cells."""
    record = ["", "c1", [], "w", [], {"id": "c1"}, {}, {"messages": messages}]
    return [
        op("set", f"/checkpoints/{thread}/0  c1", cell(b"json", json.dumps(record).encode())),
        op("set", f"/ends/{thread}/0  c1", "c1"),
        *(op("set", f"/values/{thread}/{name}", value) for name, value in values.items()),
    ]


def pages(client, command, **fields):
    cursor = {}
    while True:
        reply = client.post(command, space="s", **fields, **cursor)
        assert reply.status == 200, reply.body
        yield reply
        if reply["next"] is None:
            return
        cursor = {"cursor": reply["next"]}


def listed(client, **fields):
    return [t["thread"] for page in pages(client, "threads", **fields) for t in page["threads"]]


def test_the_listing_visits_every_thread_once(node, client):
    sessions = [(user, f"{user}-{n}") for user in "uvw" for n in range(3)]
    names = [f"s{n:03}" for n in range(150)]
    ops = [adk_session(*session) for session in sessions] + [item(name, "hi") for name in names]
    ops += [*checkpoint("s1", ["l"]), op("set", "/checkpoints/not-a-thread/step", 1)]
    node.ask("apply", space="s", ops=ops)
    for limit in 1, 7, 1000:
        assert listed(client, limit=limit) == [name for _, name in sessions] + ["s1", *names]
    assert listed(client, prefix="s14", limit=3) == names[140:]
    assert listed(client, thread="s1") == ["s1"]
    assert listed(client, pending=True) == []


def test_messages_come_in_pages_from_the_end(node, client):
    entries = [{"type": "user", "uuid": f"{n}", "message": {"content": f"{n}"}} for n in range(25)]
    batches = [json.dumps({"entries": entries[at : at + 10]}) for at in (0, 10, 20)]
    node.ask("apply", space="s", ops=[op("push", "/claude/p/s/main/batches", b) for b in batches])
    for limit in 1, 4, 5, 100:
        found = [p["messages"] for p in pages(client, "thread", path="/claude/p/s", limit=limit)]
        assert [m["text"] for page in found[::-1] for m in page] == [f"{n}" for n in range(25)]
        assert len(found[0]) == min(limit, 25) and all(found)


def test_large_messages_are_cut_and_shorten_the_page(node, client):
    for _ in range(8):
        node.ask("apply", space="s", ops=[item("big", "x" + "é" * 2**18 + "y" * 2**19)])
    (message,) = client.post("thread", space="s", path="/openai/big", limit=1, text_bytes=4)[
        "messages"
    ]
    assert message["text"] == f"xé… [{2**20 - 2} more bytes]"
    found = pages(client, "thread", path="/openai/big", text_bytes=2**20)
    assert [len(page["messages"]) for page in found] == [4, 4]


def test_a_limited_token_sees_only_its_threads(folder):
    with Node(folder, "a", SPACE + ANN + HTTP) as node:
        ops = [item(name, "hi") for name in ("a", "b", "bb")]
        ops += [adk_session("ann", "own"), adk_session("bob", "secret")]
        ops += [
            each for name in ("mine", "half", "other") for each in checkpoint(name, ["l", "hi"])
        ]
        node.ask("apply", space="s", ops=ops)
        ann = Client(node, "ann")
        assert listed(ann) == listed(ann, limit=1) == ["own", "mine", "b"]
        assert listed(ann, cursor="/adk/app/users/bob/sessions/a") == ["mine", "b"]
        for page in pages(ann, "threads", limit=1):
            assert not any(name in page.body for name in (b"bob", b"other", b":bb"))
        assert (
            ann.post("thread", space="s", path="/checkpoints/mine")["messages"][0]["text"] == "hi"
        )
        for path in "/openai/a", "/openai/absent", "/checkpoints/other", "/checkpoints/half":
            assert ann.post("thread", space="s", path=path).status == 403
        assert ann.post("threads", space="another").status == 403


@pytest.mark.parametrize(
    ("answer", "used_by", "expected"),
    [
        (None, None, []),
        ({"another": True}, None, []),
        ({"i1": True}, None, ["The recorded answer is true.", "has not started"]),
        ({"i1": "no"}, "tokyo", ['The recorded answer is "no".', "A run on tokyo may have"]),
        (None, "tokyo", ["A run on tokyo may have"]),  # as release 0.2.0 writes it
    ],
)
def test_the_state_of_an_approval_is_explained(node, client, answer, used_by, expected):
    def stored(value):
        return cell(b"json", json.dumps(value).encode())

    ops = checkpoint("t", ["l"], i=stored([{"id": "i1", "value": "Pay?"}]))
    entry = ["w", "task", "", [[-3, "__interrupt__", ["v", "i"]]]]
    ops += [op("push", "/writes/t/log:0  c1", stored(entry))]
    ops += [op("set", "/resumes/t/c1/answer", stored(answer))] if answer else []
    ops += [op("set", "/resumes/t/c1/used_by", used_by)] if used_by else []
    node.ask("apply", space="s", ops=ops)
    thread = client.post("thread", space="s", path="/checkpoints/t")
    assert [call["arguments"] for call in thread["pending"]] == ["Pay?"]
    assert all(part in note for part, note in zip(expected, thread["notes"], strict=True))


UNREADABLE = {
    "is not decoded": cell(b"pickle", b"cos\nabort\n(tR."),
    "is encrypted": cell(b"msgpack+aes", b"\x01\x02"),
    "not valid MessagePack": cell(b"msgpack", b"\xdd\xff\xff\xff\xff\x01"),
    "nested too deeply": cell(b"msgpack", b"\x91" * 100_000),
    "too many parts": cell(b"msgpack", b"\xdd\x00\x10\x00\x00" + b"\x90" * 2**20),
    "parts to decode": cell(b"json", b"[" + b"[]," * 2**19 + b"0]"),
    "a value is not": cell(b"json", b'{"role":'),
    "is damaged": 5,
    "reference to an attachment": "rejoin-offloaded::nonsense",
}


def test_a_value_that_cannot_be_decoded_hides_no_other(node, client):
    values = {f"v{n}": value for n, value in enumerate(UNREADABLE.values())}
    refs = ["l", "first", *(["v", name] for name in values), ["v", "absent"], "last"]
    node.ask("apply", space="s", ops=checkpoint("t", refs, **values))
    first, *middle, last = client.post("thread", space="s", path="/checkpoints/t")["messages"]
    assert (first["text"], last["text"]) == ("first", "last")
    for message, reason in zip(middle, [*UNREADABLE, "is missing"], strict=True):
        assert message["role"] == "unreadable" and reason in message["text"]


@pytest.mark.parametrize("leaf", [[["p", "0"]], [], ["message"] * 16])
def test_pages_that_repeat_one_another_take_bounded_work(node, client, leaf):
    levels = {f"{n}": [["p", f"{n + 1}"]] * 16 for n in range(8)} | {"8": leaf}
    values = {name: cell(b"json", json.dumps(refs).encode()) for name, refs in levels.items()}
    node.ask("apply", space="s", ops=checkpoint("t", ["l", ["p", "0"]], **values))
    (note,) = client.post("thread", space="s", path="/checkpoints/t")["notes"]
    assert note.startswith("The checkpoint cannot be shown")


def test_values_of_any_shape_give_an_answer(node, client):
    draw = random.Random(1)
    vocabulary = """role type content text id name lc kwargs tool_calls args function call_id output
        item providerData entries message uuid parentUuid tool_use tool_result event parents parts
        function_call function_response timestamp values messages checkpoint channel_versions ts saw
        actions writes task __interrupt__ __error__ v l p d s c1 user hosted_tool_call"""
    words = vocabulary.split()

    def anything(depth=4):
        kind = draw.randrange(8 if depth else 3)
        if kind < 3:
            return draw.choice([None, True, -3, 0, 1e300, *draw.choices(words, k=8)])
        parts = [anything(depth - 1) for _ in range(draw.randrange(7))]
        return parts if kind < 5 else {draw.choice(words): part for part in parts}

    def packed():
        return cell(b"msgpack", draw.randbytes(draw.randrange(1, 12)))

    ops = []
    for n in range(100):
        root, session = f"/langgraph.js/t{n}", f"/adk/a/users/u/sessions/t{n}"
        ref = [draw.choice("vlpds"), draw.choice(["v", anything()]), anything(2)]
        entry = {"task": "t", "writes": [[draw.randrange(-1, 1), draw.choice(words[-12:]), ref]]}
        record = {"values": {"messages": ref, "other": anything()}, "checkpoint": anything()}
        ops += [
            op("set", f"{root}/ends/0  c1", anything(0)),
            op("set", f"{root}/checkpoints/0  c1", json.dumps(draw.choice([record, anything()]))),
            op("push", f"{root}/writes/log:0  c1", json.dumps(draw.choice([entry, anything()]))),
            op("set", f"{root}/values/v", "json:" + json.dumps(anything())),
            op("set", f"{session}/updated", "yesterday"),
            op("set", f"{session}/events/c1", json.dumps({"event": anything(), "parents": ["c1"]})),
            op("push", f"/claude/p/t{n}/main/batches", json.dumps({"entries": [anything()]})),
            op("push", f"/openai/list:t{n}", json.dumps(anything())),
            *checkpoint(f"t{n}", ["l", ["v", "a"], ["v", "b"]], a=packed(), b=packed()),
        ]
    node.ask("apply", space="s", ops=ops)
    paths = [t["path"] for page in pages(client, "threads") for t in page["threads"]]
    assert len(paths) == 500
    for path in paths:
        node.ask("thread", space="s", path=path)


def test_bad_requests_are_refused(node, client):
    node.ask("apply", space="s", ops=[item("a", "hi")])
    for status, fields in [
        (404, {"path": "/"}),
        (404, {"path": "/openai/b"}),
        (404, {"branch": "other"}),
        (400, {"cursor": "next"}),
        (400, {"text_bytes": 2**20 + 1}),
    ]:
        assert (
            client.post("thread", **{"space": "s", "path": "/openai/a"} | fields).status == status
        )


def test_the_cli_prints_stored_text_as_text(node):
    def threads(*words):
        command = [PROGRAM, "threads", "--socket", node.socket, *words]
        done = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE)
        return done.stdout + done.stderr

    assert threads() == "no threads\n"
    forged = item("a", "\x1b[2J\u202e\r\n[assistant]", role="user\n")
    node.ask("apply", space="s", ops=[forged, item("b", "hi"), adk_session("u", "b")])
    assert threads("a").splitlines() == [
        "openai thread a",
        "",
        "[user\\n]",
        "    \\u001b[2J\\u202e\\r",
        "    [assistant]",
    ]
    assert "several threads have this ID" in threads("b") and "no thread has" in threads("c")
    assert json.loads(threads("/openai/b", "--json"))["messages"][0]["text"] == "hi"
    cursor = threads("-n", "2").split()[-1]
    assert threads("--cursor", cursor) == "/map:openai/list:b  openai\n    hi\n"
