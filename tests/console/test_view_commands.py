"""The commands behind the views, at the admin socket."""

import random
from typing import Any

from console_stage import SPACE, Cluster, Json, op, settle, turn, value, write
from real_nodes import Node, wait_until


def search(node: Node, **fields: Any) -> list[str]:
    part = node.ask("sessions", space=SPACE, **fields)
    rest = [] if part["next"] is None else search(node, **{**fields, "cursor": part["next"]})
    return [line["id"] for line in part["sessions"]] + rest


def test_pages_have_each_session_once_while_others_come(node: Node) -> None:
    names = [f"s{i}" for i in range(200)]
    write(node, *(turn(name, "user", "hello") for name in names), op("set", "/sessions/x", value=1))
    first = node.ask("sessions", space=SPACE, limit=7)
    write(node, turn("new", "user", "hello"))
    rest = search(node, cursor=first["next"], limit=70)
    assert sorted([line["id"] for line in first["sessions"]] + rest) == sorted(names)
    write(node, turn("s5", "user", "again"))
    write(node, op("remove", "/sessions/new"))
    assert search(node, recent=True, limit=1) == ["s5"]
    assert "new" not in search(node)


def test_a_search_continues_in_order_of_id_after_a_restart(node: Node) -> None:
    names = [f"s{i}" for i in range(200)]
    random.Random(1).shuffle(names)
    write(node, *(turn(name, "user", "hello") for name in names))
    first = node.ask("sessions", space=SPACE, limit=70)
    node.stop()
    node.start()
    rest = search(node, cursor=first["next"])
    assert [line["id"] for line in first["sessions"]] + rest == sorted(names)


def test_search_finds_what_was_said_and_not_how_it_is_recorded(node: Node) -> None:
    call = {"name": "book", "arguments": '{"seat": "12C"}'}
    write(
        node,
        turn("a", "user", "Hello", time=1000, author="Noor"),
        turn("a", "assistant", "é" * 99 + ' a "Window" seat' + "é" * 99, time=2000),
        turn("b", "assistant", "", tool_calls=[call], time=3000),
        {"op": "step", "session": "b", "step": "pay", "status": "failed"},
        op("push", "/sessions/foreign/turns", values=['{"content": "\\u0062ook"}', 7, {"a": 1}]),
        op("set", "/sessions/foreign/preferences/user", value="Ada ÜBER Мир ΟΔΟΣ"),
    )
    [line] = node.ask("sessions", space=SPACE, text='"window" SEAT')["sessions"]
    assert (line["title"], line["turns"], line["match"]["turn"]) == ("Hello", 2, 1)
    assert line["match"]["text"].strip("…é") == ' a "Window" seat'
    assert search(node, text="content") == []
    assert search(node, text="noor") == ["a"]
    assert sorted(search(node, text="book")) == ["b", "foreign"]
    assert search(node, text="ada über мИР οδος") == search(node, text="FOREIGN") == ["foreign"]
    for fields in ({"text": "12c"}, {"tool": "book"}, {"step": "failed"}, {"since_ms": 2001}):
        assert search(node, **fields) == ["b"]
    assert search(node, tool="book", text="window") == search(node, path="/elsewhere") == []


def test_bad_requests_are_refused_with_their_cause(node: Node) -> None:
    write(node, turn("a", "user", "Hello"))
    for command, fields, words in [
        ("sessions", {"cursor": "gone"}, "restart the search"),
        ("sessions", {"cursor": "a", "recent": True}, "one page"),
        ("sessions", {"limit": 0}, "limit"),
        ("sessions", {"step": "odd"}, "failed"),
        ("sessions", {"path": "/list:l"}, "not a map"),
        ("sessions", {"path": "/tree:t/a"}, "not a map"),
        ("sessions", {"space": "none"}, "no space"),
        ("writers", {"space": "none"}, "no space"),
        ("branches", {"space": "plain"}, "no history"),
        ("branches", {"path": "odd"}, "must begin with"),
        ("preview_revert", {"event": "odd"}, "hexadecimal"),
        ("preview_revert", {"event": "1" * 32 + ":1"}, "unknown to this node"),
    ]:
        assert words in node.answer(command, **{"space": SPACE, **fields})["error"]["message"]


def test_a_preview_writes_nothing_and_tells_what_the_revert_does(node: Node) -> None:
    write(node, op("set", "/plan", value="walk"), op("include", "/tags", value="a"))
    event = write(
        node,
        op("set", "/plan", value="fly"),
        op("include", "/tags", value="b"),
        op("set", "/new", value=None),
        op("push", "/log:audit", value="x"),
    )
    before = node.ask("read", space=SPACE, paths=["/"])
    preview = node.ask("preview_revert", space=SPACE, event=event)
    assert node.ask("read", space=SPACE, paths=["/"]) == before
    assert preview["changes"] == [
        {"path": "/register:new", "before": None},
        {"path": "/register:plan", "before": "fly", "after": "walk"},
        {"path": "/set:tags", "before": ["a", "b"], "after": ["a"]},
    ]
    assert node.ask("revert", space=SPACE, event=event)["kept"] == preview["kept"] != []
    assert value(node, "/") == {"audit": ["x"], "plan": "walk", "tags": ["a"]}
    again = node.ask("preview_revert", space=SPACE, event=event)
    assert again["changes"] == []
    assert again["kept"] == node.ask("revert", space=SPACE, event=event)["kept"] != []


def test_each_rule_names_its_loser_and_the_sides_are_those_of_the_cut(cluster: Cluster) -> None:
    def sets(path: str, *values: int) -> list[Json]:
        return [op("set", path, value=one) for one in values]

    def toggles(path: str) -> list[Json]:
        return [op("include", path, value="x"), op("exclude", path, value="x")]

    inside = op("within", "/i", index=0, ops=sets("/x", 2))
    # By name: what frankfurt writes and then tokyo, the rule, who loses, what reads.
    cases = {
        "a": (sets("/a", 1, 2), "later", ["frankfurt"], 2),
        "b": (sets("/b", 1, 1), "later", [], 1),
        "c": (sets("/max_register:c", 9, 2), "greatest", ["tokyo"], 9),
        "d": (sets("/min_register:d", 1, 2), "least", ["tokyo"], 1),
        "e": (sets("/multi_register:e", 1, 2), "all_values", [], [1, 2]),
        "f": (toggles("/f"), "add_wins", ["tokyo"], ["x"]),
        "g": (toggles("/remove_wins_set:g")[::-1], "remove_wins", ["tokyo"], None),
        "h": ([*sets("/h/x", 2), op("remove", "/h")], "write_survives", ["tokyo"], {"x": 2}),
        "i": ([op("erase", "/i", index=0), inside], "element_removed", ["tokyo"], []),
        "j": ([op("add", "/j")] * 2, "sum", [], 2),
        "k": ([op("push", "/k", value=1)] * 2, "sequence", [], [1, 1]),
    }
    frankfurt, virginia, tokyo = cluster.nodes
    write(frankfurt, toggles("/f")[0], *sets("/h/y", 1), op("put", "/i", value=[{"x": 1}]))
    with cluster.tokyo_cut_off():
        write(frankfurt, *(ops[0] for ops, *_ in cases.values()))
        write(tokyo, *(ops[1] for ops, *_ in cases.values()))
        settle(frankfurt, virginia)
        write(virginia, *sets("/alone", 1))
    for node in cluster.nodes:
        [fork] = node.ask("branches", space=SPACE)["forks"]
        sides = sorted(sorted(one["node"] for one in side) for side in fork["sides"])
        assert sides == [["frankfurt", "virginia"], ["tokyo"]]
        for (name, (_, *wanted)), found in zip(cases.items(), fork["conflicts"], strict=True):
            losers = [one["node"] for one in found["writes"] if one["outcome"] == "lost"]
            assert [found["rule"], losers, value(node, f"/{name}")] == wanted, name
    [narrow] = frankfurt.ask("branches", space=SPACE, path="/a")["forks"]
    assert [one["path"] for one in narrow["conflicts"]] == ["/register:a"]
    assert frankfurt.ask("branches", space=SPACE, limit=1)["more"]


def test_the_winner_of_random_writes_is_what_reads(cluster: Cluster) -> None:
    draw = random.Random(30)
    paths = [f"/register:r{i}" for i in range(8)]
    for _ in range(3):
        with cluster.tokyo_cut_off():
            nodes = [cluster.frankfurt, cluster.tokyo]
            writes = [
                (node, path) for path in paths for node in nodes + draw.choices(cluster.nodes, k=2)
            ]
            for node, path in draw.sample(writes, len(writes)):
                write(node, op("set", path, value=draw.random()))
        for path in paths:
            [found] = cluster.virginia.ask("branches", space=SPACE, path=path)["forks"][0][
                "conflicts"
            ]
            won, lost = (
                {one["value"] for one in found["writes"] if one["outcome"] == outcome}
                for outcome in ("won", "lost")
            )
            siblings = cluster.virginia.ask("why", space=SPACE, path=path)["reasons"]
            assert won == {value(cluster.virginia, path)}
            assert won | lost == {one["value"] for one in siblings}


def test_a_writer_is_named_while_it_is_away_and_after_a_restart(cluster: Cluster) -> None:
    event = write(cluster.tokyo, op("add", "/n"))
    settle(*cluster.nodes)
    wait_until(lambda: len(cluster.frankfurt.ask("members")["all_members"]) == 3)
    cluster.tokyo.kill()
    cluster.frankfurt.stop()
    assert cluster.frankfurt.start().ask("writers", space=SPACE)["nodes"] == {event[:32]: "tokyo"}


def test_a_node_knows_who_came_and_went_while_nobody_asked(cluster: Cluster) -> None:
    node = cluster.frankfurt

    def changes(name: str) -> list[str]:
        return [one["what"] for one in node.ask("members")["changes"] if one["name"] == name]

    wait_until(lambda: {"joined", "heard"} <= set(changes("tokyo")) & set(changes("virginia")))
    cluster.tokyo.kill()
    wait_until(lambda: changes("tokyo")[0] == "silent")
    cluster.virginia.kill()
    node.ask("remove_member", member="tokyo")
    assert changes("tokyo")[:2] == ["left", "silent"]
    assert changes("frankfurt") == []
    node.stop()
    assert node.start().ask("members")["changes"] == []


def test_history_names_what_an_event_undid_whatever_its_note_says(node: Node) -> None:
    first = write(node, op("set", "/k", value=1))
    write(node, op("add", "/n"), note=f"reverts {first}")
    node.ask("revert", space=SPACE, event=first, note="a slip")
    undoing = node.ask("history", space=SPACE)["events"][0]["event"]
    node.ask("revert", space=SPACE, event=undoing)
    events = node.ask("history", space=SPACE)["events"]
    told = [(one.get("undoes"), one.get("redoes")) for one in events]
    assert told == [(None, first), (first, None), (None, None), (None, None)]
