"""Each view's main task in a browser, against three nodes of which one was cut off."""

import re
from collections.abc import Callable
from pathlib import Path

import pytest
from ballast import ballast
from console_stage import SPACE, Cluster, config, demo, op, settle, turn, value, write
from http_client import Client
from playwright.sync_api import Page, expect
from real_nodes import Node, wait_until

Visit = Callable[..., None]
SEAT = "/sessions/trip/preferences/seat"


@pytest.fixture
def trip(cluster: Cluster) -> Cluster:
    frankfurt, virginia, tokyo = cluster.nodes
    write(frankfurt, turn("other", "user", "Good morning."))
    write(frankfurt, turn("trip", "user", "A seat, please."), author="ada")
    with cluster.tokyo_cut_off():
        write(virginia, turn("trip", "assistant", "Aisle it is."), op("set", SEAT, value="aisle"))
        write(
            tokyo, turn("trip", "assistant", "", tool_calls=[{"name": "book", "arguments": "12A"}])
        )
        write(tokyo, turn("trip", "assistant", "By the window."), op("set", SEAT, value="window"))
    return cluster


def press(page: Page, label: str) -> None:
    page.get_by_role("button", name=label, exact=True).first.click()


def confirm(page: Page) -> None:
    page.keyboard.press("Control+Enter")
    expect(page.locator("dialog")).to_have_count(0)


def test_an_answer_of_the_demo_leads_to_the_superseded_write(page: Page, tmp_path: Path) -> None:
    with demo(tmp_path, "--seconds", "0", "--sessions", "2") as link:
        page.goto(link)
        page.get_by_label("Search sessions").fill("ready on Friday at 17:00")
        page.locator("mark").click()
        expect(page.locator("aside .node").first).to_have_text("tokyo")
        expect(page.locator(".rival.lost")).to_contain_text(
            re.compile("superseded.*Thu 09:30.*frankfurt")
        )
        expect(page.locator(".turn .badge.lost")).to_have_text("superseded: pickup")
        expect(page.locator(".card", has_text="Preceding turns")).to_contain_text("after work?")
        assert "ticket" not in page.url


def test_sessions_are_found_read_and_followed_by_keyboard(
    trip: Cluster, page: Page, visit: Visit
) -> None:
    visit("sessions")
    expect(page.locator(".list .line")).to_have_count(2)
    page.keyboard.type("/the WINDOW")
    expect(page.locator("mark")).to_have_text("the window")
    page.keyboard.press("ArrowDown")
    page.keyboard.press("Enter")
    expect(page.locator(".turn[aria-current]")).to_contain_text("By the window.")
    expect(page.locator(".card", has_text="that tokyo had not received")).to_contain_text(
        "Aisle it is."
    )
    expect(page.locator(".card", has_text="Preceding turns")).not_to_contain_text("Aisle")
    page.keyboard.press("k")
    write(trip.virginia, turn("trip", "user", "Thanks."))
    expect(page.locator(".turn").last).to_contain_text("virginiaThanks.")
    page.keyboard.press("Enter")
    expect(page.locator(".turn[aria-current] .call")).to_have_text("book 12A")
    page.reload()
    expect(page.locator(".turn[aria-current] .call")).to_have_text("book 12A")
    page.keyboard.press("3")
    expect(page.locator(".crumbs")).to_contain_text("trip")


def test_each_turn_of_one_event_can_be_chosen(node: Node, page: Page, visit: Visit) -> None:
    write(node, turn("a", "user", "Why?"), turn("a", "assistant", "Because."))
    visit("sessions?id=a")
    page.get_by_role("link", name="Turn 2").click()
    expect(page.locator(".turn[aria-current]")).to_contain_text("Because.")
    expect(page.locator(".card", has_text="Preceding turns")).to_contain_text("Why?")


def test_what_led_to_a_turn_is_what_its_writer_saw(node: Node, page: Page, visit: Visit) -> None:
    write(node, turn("a", "system", "Be brief."))
    asked = write(node, turn("a", "user", "Cancel it."))
    write(node, turn("a", "assistant", "It is cancelled."))
    node.ask("revert", space=SPACE, event=asked)
    visit("sessions?id=a&turn=2")
    led = page.locator(".card", has_text="Preceding turns")
    expect(led).to_contain_text(re.compile("changed or removed since.*Cancel it."))
    visit(f"sessions?id=a&turn=2&event={asked}")
    expect(page.locator(".reader .notice")).to_contain_text("undone, edited or removed")
    expect(page.locator(".turn[aria-current]")).to_have_count(0)
    page.locator(".reader .notice a").click()
    expect(page.locator("ins")).to_contain_text("Cancel it.")
    expect(page.locator(".line[aria-current]")).to_contain_text("undone")
    expect(page.locator(".snapshot")).to_contain_text(re.compile("Turn 2 user Cancel it."))


def test_an_event_is_marked_undone_by_what_was_done_not_by_notes(
    node: Node, page: Page, visit: Visit
) -> None:
    stays = write(node, turn("a", "user", "It stays."))
    goes = write(node, turn("a", "user", "It goes."), note=f"reverts {stays}")
    node.ask("revert", space=SPACE, event=goes, note="a slip")
    visit("time")
    expect(page.locator(".line", has=page.locator(".badge.warn"))).to_have_text(
        [re.compile("undone.*It goes.")]
    )


def test_enter_opens_the_first_find_and_arrows_slide(
    trip: Cluster, page: Page, visit: Visit
) -> None:
    visit("sessions")
    expect(page.locator(".list .line")).to_have_count(2)
    page.keyboard.type("/aisle it\n")
    expect(page.locator(".turn[aria-current]")).to_contain_text("Aisle it is.")
    page.keyboard.press("Escape")
    page.keyboard.press("2")
    expect(page.get_by_role("slider")).to_be_visible()
    page.keyboard.press("ArrowLeft")
    expect(page.locator(".line[aria-current]")).to_contain_text("By the window.")


def test_a_difference_across_a_cut_names_both_sides(
    trip: Cluster, page: Page, visit: Visit
) -> None:
    page.set_viewport_size({"width": 360, "height": 640})
    visit("time?path=/sessions/trip")
    page.locator(".line", has_text="Aisle it is.").click()
    expect(page.get_by_text("Compare from here")).to_be_in_viewport()
    page.get_by_text("Compare from here").click()
    page.locator(".line[href*=from]", has_text="By the window.").click()
    expect(page.locator(".card", has_text="Difference")).to_contain_text(
        re.compile("the state on virginia.*tokyo had not yet received")
    )


def test_long_lists_and_long_sessions_come_in_parts(node: Node, page: Page, visit: Visit) -> None:
    write(node, *(turn("long", "user", f"word {i + 1}.") for i in range(300)))
    write(node, *(turn(f"s{i}", "user", "hello") for i in range(40)))
    visit("sessions")
    press(page, "Show more")
    expect(page.locator(".progress")).to_have_text("41 sessions")
    page.get_by_text("word 1.").click()
    expect(page.locator(".turn").last).to_contain_text("frankfurtword 300.")
    page.get_by_text("Earlier turns").click()
    expect(page.locator(".turn").first).to_contain_text("word 1.")
    page.get_by_label("Step status").select_option("failed")
    expect(page.locator(".list")).to_contain_text("No session matches")


def test_time_slides_compares_and_undoes_after_a_preview(
    trip: Cluster, page: Page, visit: Visit
) -> None:
    write(trip.frankfurt, op("set", SEAT, value="roof"))
    visit("time?path=/sessions/trip")
    slider = page.get_by_role("slider")
    slider.press("Home")
    expect(page.locator("ins")).to_contain_text("A seat, please.")
    expect(page.locator(".snapshot")).not_to_contain_text("window")
    page.get_by_text("Compare from here").click()
    slider.press("End")
    expect(page.locator("ins")).to_have_count(4)
    page.get_by_text("Stop comparing").click()
    slider.press("ArrowLeft")
    press(page, "Undo…")
    expect(page.locator("dialog del")).to_have_text("roof")
    expect(page.locator("dialog ins")).to_have_text("window")
    assert value(trip.frankfurt, SEAT) == "roof"
    confirm(page)
    wait_until(lambda: value(trip.tokyo, SEAT) == "window")


def test_branches_show_the_cut_and_take_another_outcome(
    trip: Cluster, page: Page, visit: Visit
) -> None:
    visit("branches")
    expect(page.locator(".line[aria-current]")).to_contain_text("tokyo | virginia")
    expect(page.locator(".line[aria-current] .badge")).to_contain_text("superseded")
    expect(page.locator(".conflict").first).to_contain_text("last writer wins")
    press(page, "Choose this")
    confirm(page)
    expect(page.locator(".rival.lost")).to_contain_text("current value")
    settle(*trip.nodes)
    [reason] = trip.tokyo.ask("why", space=SPACE, path=SEAT)["reasons"]
    assert (reason["value"], reason["by"]["author"]) == ("aisle", "operator")


def test_the_loser_can_be_chosen_under_other_rules(
    cluster: Cluster, page: Page, visit: Visit
) -> None:
    write(cluster.tokyo, op("include", "/s", value=2**60 + 1))
    with cluster.tokyo_cut_off():
        for node, number in ((cluster.frankfurt, 1), (cluster.tokyo, 2)):
            write(
                node,
                op("put", "/counter:c", value=number),
                op("flag", "/disable_flag:f", on=number == 1),
                op("set", "/max_register:m", value=number),
                op("exclude" if number == 1 else "include", "/s", value=2**60 + 1),
            )
    visit("branches")
    for i in range(4):
        page.locator(".rival.lost").nth(i).get_by_role("button").click()
        confirm(page)
    assert value(cluster.frankfurt, "/") == {"c": 1, "f": True, "m": 1}


def test_state_tells_why_and_does_not_overwrite_what_came_meanwhile(
    trip: Cluster, page: Page, visit: Visit
) -> None:
    visit("state")
    for name in ("sessions", "trip", "preferences", "seat"):
        page.locator("td").get_by_role("link", name=name).click()
    why = page.locator(".card", has_text="Provenance")
    expect(why).to_contain_text("aislevirginia")
    press(page, "Edit")
    page.get_by_label("Value").fill("middle")
    write(trip.tokyo, op("set", SEAT, value="front"))
    expect(why).to_contain_text("overwrote window")
    press(page, "Save")
    expect(page.locator("dialog")).to_contain_text("has changed since it was displayed")
    assert value(trip.frankfurt, SEAT) == "front"


def test_editing_keeps_every_digit_and_byte(node: Node, page: Page, visit: Visit) -> None:
    values = [2**53 + 1, 10**30, 1.0, {"$bytes": "AP8NCg=="}, "a\r\n\0\u202e\U000e0041", "7", None]
    for i, one in enumerate(values):
        write(node, op("set", f"/v{i}", value=one))
        visit(f"state?path=/v{i}")
        expect(page.locator(".crumbs")).to_contain_text(f"v{i}")
        press(page, "Edit")
        confirm(page)
        [reason] = node.ask("why", space=SPACE, path=f"/v{i}")["reasons"]
        assert (repr(reason["value"]), reason["by"]["author"]) == (repr(one), "operator")


def test_each_type_is_edited_by_its_own_operations(node: Node, page: Page, visit: Visit) -> None:
    tree = {"$tree": [{"name": "a", "properties": {"x": 1}}]}
    scores = {"$sorted_set": [{"member": "a", "score": 2.5}]}
    for made, label, typed, wanted in [
        (op("add", "/counter:count", amount=2), "Add", str(2**53 + 1), 2**53 + 3),
        (op("add", "/bounded_counter:stock", amount=5), "Add", "-2", 3),
        (op("flag", "/disable_flag:open", on=True), "Turn off", None, False),
        (op("put", "/text:notes", value="a c"), "Edit", "a b\nc", "a b\nc"),
        (op("include", "/set:tags", value="a"), "Add", "b", ["a", "b"]),
        (op("set_score", "/sorted_set:board", member="a", score=2), "Increment", "0.5", scores),
        (op("push", "/list:order", values=[1, 2]), "Move", "1", [2, 1]),
        (op("push", "/list:rows", value={"a": 1}), "Edit", '{"b": 2}', [{"b": 2}]),
        (op("push", "/log:audit", value="a"), "Append", "b", ["a", "b"]),
        (op("create_node", "/tree:tasks", name="a"), "Edit", '{"x": 1}', tree),
        (op("create", "/map:users"), "New value", "a/b:c", {"a/b:c": ""}),
        (op("create", "/map:gone"), "Delete", None, None),
    ]:
        write(node, made)
        visit(f"state?path={made['path']}")
        expect(page.locator(".crumbs")).to_contain_text(made["path"].split(":")[1])
        press(page, label)
        if typed:
            page.locator("dialog :focus").fill(typed)
        confirm(page)
        assert value(node, made["path"]) == wanted


def test_a_name_is_taken_by_a_value_of_any_type(node: Node, page: Page, visit: Visit) -> None:
    write(node, op("push", "/list:a%3Ab", value=1))
    visit("state")
    press(page, "New value")
    page.get_by_label("Name", exact=True).fill("a:b")
    press(page, "Create")
    expect(page.locator("dialog")).to_contain_text("That name is already in use")


def test_a_node_without_memory_is_told_what_to_do(node: Node, page: Page, visit: Visit) -> None:
    node.stop()
    node.configure('memory_max = "40MB"\n' + config())
    with ballast():
        node.start()
    visit("cluster")
    expect(page.locator(".alarm", has_text="memory_max")).to_contain_text("Reads continue")


def test_the_cluster_shows_a_cut_and_says_what_to_do(
    trip: Cluster, page: Page, visit: Visit
) -> None:
    visit("cluster")
    tokyo = page.locator("tr", has_text="tokyo")
    expect(tokyo).to_contain_text("connected")
    trip.frankfurt.ask("link", peer="tokyo", up=False)
    trip.virginia.kill()
    write(trip.frankfurt, op("add", "/n"))
    expect(tokyo).to_contain_text(re.compile(r"link disabled.*[1-9]\d* write"))
    press(page, "Restore…")
    confirm(page)
    expect(tokyo).to_contain_text(re.compile("connected.*0 writes"))
    expect(page.locator(".alarm", has_text="virginia is unreachable")).to_contain_text("Check that")
    page.reload()  # the node remembers, not the page
    expect(page.locator(".card", has_text="Membership changes")).to_contain_text(
        re.compile("virginia: unreachable.*virginia: joined")
    )


def test_hostile_text_stays_text_and_fits_a_phone(
    cluster: Cluster, page: Page, visit: Visit
) -> None:
    text = '<img src=x onerror="alert(1)">\u202e\x1b/%:#&' + "W" * 90
    with cluster.tokyo_cut_off():
        for node in (cluster.frankfurt, cluster.tokyo):
            said = turn(text, "assistant", text, tool_calls=[{"name": text, "arguments": text}])
            chosen = {"op": "preference", "session": text, "name": text, "value": text + node.name}
            write(node, said, chosen, author=text, note=text)

    def check(part: str, words: str = '<img src=x onerror="alert(1)">U+202EU+001B/%:#&') -> None:
        expect(page.locator(part).first).to_contain_text(words)
        assert page.locator("main img").count() == 0
        assert not re.search("[\u202e\x1b]", page.inner_text("body") + page.title())
        boxes = page.locator("html, main, .conversation, aside, .lines")
        assert boxes.evaluate_all("all => all.every(one => one.scrollWidth <= one.clientWidth)")

    page.set_viewport_size({"width": 360, "height": 740})
    visit("sessions")
    check(".line")
    page.locator(".line").click()
    page.locator(".turn a").first.click()
    check(".of-turn .rival.lost")
    for view, part in (("Time", ".snapshot"), ("Branches", ".split .rival")):
        page.locator("nav").get_by_text(view).click()
        check(part)
    page.locator(".conflict a").first.click()
    check(".entry")
    page.locator("nav").get_by_text("Cluster").click()
    check("table", "tokyo")


def test_a_reader_is_offered_no_writes(trip: Cluster, page: Page, visit: Visit) -> None:
    for view, words in [
        ("branches", "aisle"),
        (f"state?path={SEAT}", "Provenance"),
        ("cluster", "for operators"),
    ]:
        visit(view, "reader")
        expect(page.locator("main")).to_contain_text(words)
        expect(page.locator("main button")).to_have_count(0)


def test_a_token_for_one_session_is_led_to_it(trip: Cluster, page: Page, visit: Visit) -> None:
    visit("sessions", "guest")
    page.get_by_role("link", name="trip").click()
    expect(page.locator(".rival.lost")).to_contain_text("virginia")
    visit("time")
    page.get_by_role("slider").press("ArrowLeft")
    press(page, "Undo…")
    expect(page.locator("dialog ins")).to_have_text("aisle")
    confirm(page)
    visit("sessions?id=other")
    expect(page.locator(".reader")).to_contain_text("Access denied")


def test_what_cannot_be_shown_says_why(node: Node, page: Page, visit: Visit) -> None:
    write(node, turn("a", "user", "Hello."), space="plain")
    for view, words in [
        ("sessions", "No sessions yet"),
        ("sessions?id=none", "no such session"),
        ("time?space=plain", "keeps no history"),
        ("sessions?space=plain&id=a", "Turn 1"),
        ("branches?space=plain", "keeps no history"),
        ("branches", "No concurrent writes"),
        ("state", "This map is empty"),
        ("state?path=/none", "No value at this path"),
        ("state?space=none", 'no space "none"'),
        ("odd", "no such view"),
    ]:
        visit(view)
        expect(page.locator("main")).to_contain_text(words)


def test_a_wrong_token_is_asked_for_again(page: Page, visit: Visit) -> None:
    visit("state", "stranger")
    expect(page.get_by_role("alert")).to_contain_text("token is invalid")


def test_signing_out_invalidates_the_token_on_the_node(node, page):
    page.goto(node.ask("ticket", name="support")["url"])
    page.get_by_title("Your token").click()
    stolen = Client(node, token=page.evaluate("localStorage.getItem('rejoin.token')"))
    assert stolen.get("whoami").status == 200
    press(page, "Sign out")
    expect(page.get_by_role("button", name="Sign in")).to_be_visible()
    assert stolen.get("whoami").status == 401


def test_the_page_outlasts_a_restart_of_its_node(node: Node, page: Page, visit: Visit) -> None:
    write(node, turn("a", "user", "Before."))
    visit("sessions?id=a")
    expect(page.locator(".turn")).to_contain_text("Before.")
    node.configure(config(page.url.split("/")[2]))
    node.stop()
    expect(page.get_by_role("alert")).to_contain_text("frankfurt is not responding")
    expect(page.locator(".turn")).to_contain_text("Before.")
    write(node.start(), turn("a", "user", "After."))
    expect(page.locator(".turn").last).to_contain_text("After.")
    expect(page.get_by_role("alert")).to_have_count(0)


@pytest.mark.parametrize(
    "body",
    [
        {"error": {"code": "closed", "message": "the node stopped taking requests"}},
        {"error": {"code": "closed", "message": "the node has stopped"}},
        {"message": "A proxy found no healthy upstream."},
    ],
)
def test_the_page_keeps_its_data_while_the_node_is_unavailable(node, page, visit, body):
    write(node, turn("a", "user", "Before."))
    visit("sessions?id=a")
    expect(page.locator(".turn")).to_contain_text("Before.")
    commands = re.compile("/v1/(?!watch)")
    page.route(commands, lambda route: route.fulfill(status=503, json=body))
    write(node, turn("a", "user", "During."))
    expect(page.get_by_role("alert")).to_contain_text("frankfurt is not responding")
    expect(page.locator(".turn").first).to_contain_text("Before.")
    page.unroute(commands)
    write(node, turn("a", "user", "After."))
    expect(page.locator(".turn").last).to_contain_text("After.")
    expect(page.get_by_role("alert")).to_have_count(0)
