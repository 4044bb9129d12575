"""A name has one value: editing it, deleting it, and the values that it superseded."""

import re

import pytest
import redis
from console_stage import SPACE, config, op, value, write
from playwright.sync_api import expect
from real_nodes import put, wait_until
from redis_servers import RedisNode

CHANGED = "has changed since it was displayed"


def press(page, label):
    page.get_by_role("button", name=label, exact=True).first.click()


def confirm(page):
    page.keyboard.press("Control+Enter")
    expect(page.locator("dialog")).to_have_count(0)


def test_set_and_delete_are_rejected_after_a_change(node, page, visit):
    for number, (label, first, second, shown) in enumerate(
        [
            ("Set", ("add", "", {"amount": 5}), ("add", "", {"amount": 2}), "7"),
            ("Set", ("add", "", {"amount": 0.5}), ("add", "", {"amount": 0.25}), "0.75"),
            ("Set", ("add", "", {"amount": 0}), ("put", "", {"value": "text"}), "text"),
            ("Edit", ("put", "", {"value": "old"}), ("put", "", {"value": "new"}), "new"),
            ("Delete", ("put", "", {"value": "old"}), ("put", "", {"value": "new"}), "new"),
            ("Delete", ("put", "", {"value": "old"}), ("put", "", {"value": ["new"]}), "0 new"),
            ("Delete", ("put", "", {"value": "old"}), ("delete", "", {}), "nothing"),
            ("Delete", ("put", "/a/b", {"value": 1}), ("put", "/a/b", {"value": 2}), "a …"),
            ("Delete", ("put", "/a", {"value": 1}), ("delete", "", {}), "nothing"),
            ("Delete", ("put", "", {"value": {"a": 1, "b": 2}}), ("delete", "/a", {}), "b 2"),
            ("Delete", ("push", "", {"value": "a"}), ("push", "", {"value": "b"}), "0 a1 b"),
            ("Delete", ("push", "", {"values": [1, 2]}), ("erase", "", {"index": 0}), "0 2"),
        ]
    ):
        path = f"/v{number}"
        write(node, op(first[0], path + first[1], **first[2]))
        visit(f"state?path={path}")
        expect(page.locator(".crumbs")).to_contain_text(path[1:])
        press(page, label)
        write(node, op(second[0], path + second[1], **second[2]))
        before = value(node, path)
        page.keyboard.press("Control+Enter")
        expect(page.locator("dialog")).to_contain_text(CHANGED)
        expect(page.locator("dialog .current")).to_have_text(f"Current value: {shown}")
        assert value(node, path) == before
        press(page, "Cancel")


def test_a_large_value_is_deleted_once_its_change_was_shown(node, page, visit):
    write(node, *(put(f"/big/k{number:04}", "x" * 1000) for number in range(3000)))
    visit("state?path=/big")
    press(page, "Delete")
    write(node, put("/big/k2999", "beyond the page"), put("/big/a", "on the page"))
    page.keyboard.press("Control+Enter")
    expect(page.locator("dialog .current")).to_contain_text("a on the page")
    press(page, "Cancel")
    expect(page.locator("tbody")).to_contain_text("on the page")
    press(page, "Delete")
    write(node, put("/elsewhere", 1))
    confirm(page)
    assert value(node, "/") == {"elsewhere": 1}


@pytest.mark.parametrize("path", ["/users/ada", "/map:users/register:ada"])
def test_the_history_link_works_after_a_delete(node, page, visit, path):
    write(node, put("/users/ada", "Lovelace"))
    visit(f"state?path={path}")
    press(page, "Delete")
    confirm(page)
    page.get_by_role("link", name="The history").click()
    events = page.locator(".lines .line:has(.node)")
    expect(events).to_have_text([re.compile("operator"), re.compile("agent")])
    events.first.click()
    expect(page.locator("del")).to_have_text("Lovelace")
    events.last.click()
    expect(page.locator(".snapshot")).to_have_text("Lovelace")


def test_the_view_follows_a_name_whose_type_changes(node, page, visit):
    write(node, put("/a", "text"))
    visit("state?path=/register:a")
    expect(page.locator(".entry").first).to_contain_text("text")
    write(node, put("/a", {"b": "inside"}))
    expect(page.locator("tbody")).to_contain_text("inside")


def test_a_counter_takes_fractions(node, page, visit):
    write(node, op("add", "/cost", amount=2))
    visit("state?path=/cost")
    for label, typed, total in ("Add", "0.25", 2.25), ("Set", "7.5", 7.5), ("Add", "1", 8.5):
        press(page, label)
        page.locator("dialog :focus").fill(typed)
        confirm(page)
        expect(page.locator(".entry .literal").first).to_have_text(str(total))
        [read] = node.ask("read", space=SPACE, paths=["/cost"])["results"]
        assert read == {"type": "counter", "value": total}


def test_an_element_is_edited_in_place_so_that_the_later_edit_wins(cluster, page, visit):
    write(cluster.frankfurt, put("/l", ["a", "b"]))
    with cluster.tokyo_cut_off():
        visit("state?path=/l")
        press(page, "Edit")
        page.get_by_label("Value").fill("console")
        confirm(page)
        assert value(cluster.frankfurt, "/l") == ["console", "b"]
        write(cluster.tokyo, op("replace", "/l", index=0, value="tokyo"))
    assert value(cluster.frankfurt, "/l") == ["tokyo", "b"]


class TestRedis:
    @pytest.fixture
    def node(self, tmp_path_factory):
        with RedisNode(tmp_path_factory.mktemp("n"), "frankfurt", config()) as frankfurt:
            yield frankfurt

    @pytest.mark.parametrize("seed", [None, "1", "1.5"])
    def test_a_float_is_one_number_and_is_deleted(self, node, page, visit, seed):
        with redis.Redis(port=node.port) as client:
            if seed:
                client.set("user:1", seed)
            total = str(client.incrbyfloat("user:1", 0.25))
            visit("state?space=redis&path=/redis")
            expect(page.locator("tbody td")).to_have_text(["user:1", "counter", total])
            page.get_by_role("link", name="user:1").click()
            expect(page.locator(".entry .literal").first).to_have_text(total)
            expect(page.locator("main")).not_to_contain_text("rejoin.")
            press(page, "Delete")
            confirm(page)
            expect(page.locator("main")).to_contain_text("No value at this path")
            assert (client.get("user:1"), client.keys()) == (None, [])


RIVALS = {
    "floats": (op("add", "/v", amount=0.5), put("/v", 7.5), put("/v", 2.25)),
    "numbers": (op("add", "/v", amount=1), put("/v", 7), put("/v", 2.25)),
    "arrays": (put("/v", [0, 0]), put("/v", [48.1, 11.6]), put("/v", [52.5, 13.4])),
    "types": (put("/other", 0), put("/v", "plain"), put("/v", {"city": "Oslo"})),
}


def diverge(cluster, case, space=SPACE):
    """Returns the loser and the winner."""
    seed, loser, winner = RIVALS[case]
    write(cluster.frankfurt, seed, space=space)
    agreed = cluster.frankfurt.ask("token", space=space)["token"]
    cluster.tokyo.ask("wait_token", token=agreed, timeout_ms=60_000)
    with cluster.tokyo_cut_off():
        write(cluster.tokyo, loser, space=space)
        write(cluster.frankfurt, winner, space=space)
    return loser["value"], winner["value"]


def text_of(shown):
    return " ".join(map(str, [0, shown[0], 1, shown[1]])) if isinstance(shown, list) else str(shown)


@pytest.mark.parametrize("space", [SPACE, "plain"])
@pytest.mark.parametrize("case", RIVALS)
def test_a_superseded_value_is_shown_until_the_next_write(cluster, page, visit, case, space):
    loser, _ = diverge(cluster, case, space)
    visit(f"state?space={space}&path=/v")
    entries = page.locator(".card", has_text="Superseded values").locator(".entry")
    expect(entries).to_contain_text([text_of(loser)], use_inner_text=True)
    expect(entries.locator(".node")).to_have_text(["tokyo"])
    write(cluster.frankfurt, put("/v", "settled"), space=space)
    expect(entries).to_have_count(0)


def test_superseded_values_in_a_nested_map_are_found_on_request(cluster, page, visit):
    with cluster.tokyo_cut_off():
        write(cluster.tokyo, put("/users/ada/seat", "aisle"))
        write(cluster.frankfurt, put("/users/ada/seat", "window"))
    visit("state?path=/users")
    page.get_by_role("link", name="Find superseded values").click()
    expect(page.locator(".card", has_text="Superseded values").last).to_contain_text(
        "ada / seat aisle"
    )


@pytest.mark.parametrize("case", RIVALS)
def test_choosing_stores_exactly_the_chosen_value(cluster, page, visit, case):
    loser, winner = diverge(cluster, case)
    assert value(cluster.frankfurt, "/v") == winner
    visit("branches?path=/v")
    expect(page.locator(".conflict .name")).to_have_text(["v"])
    expect(page.locator(".rival.lost")).to_contain_text([text_of(loser)], use_inner_text=True)
    page.locator(".rival.lost").get_by_role("button").click()
    confirm(page)
    wait_until(lambda: value(cluster.tokyo, "/v") == loser)
    expect(page.locator(".rival.lost")).to_contain_text("current value")
    if case != "types":
        page.locator(".rival.won").get_by_role("button").click()
        confirm(page)
        assert value(cluster.frankfurt, "/v") == winner


def test_a_write_into_a_removed_element_is_shown_as_held(cluster, page, visit):
    write(cluster.frankfurt, put("/steps", [{"status": "open"}]))
    with cluster.tokyo_cut_off():
        write(cluster.tokyo, op("within", "/steps", index=0, ops=[put("/status", "done")]))
        write(cluster.frankfurt, op("erase", "/steps", index=0))
    wait_until(lambda: cluster.frankfurt.ask("held")["held"])
    visit("branches")
    expect(page.locator(".conflict .name")).to_have_text(["steps / … / status"])
    expect(page.locator(".conflict")).to_contain_text("become held writes")
    expect(page.locator(".rival.lost")).to_contain_text("done")
    visit("state")
    expect(page.locator("tbody .name")).to_have_text(["steps"])


@pytest.mark.parametrize("case", RIVALS)
def test_choosing_is_rejected_after_a_change(cluster, page, visit, case):
    diverge(cluster, case)
    visit("branches?path=/v")
    press(page, "Choose this")
    write(cluster.frankfurt, put("/v", "newer"))
    page.keyboard.press("Control+Enter")
    expect(page.locator("dialog")).to_contain_text(CHANGED)
    expect(page.locator("dialog .current")).to_have_text("Current value: newer")
    assert value(cluster.frankfurt, "/v") == "newer"
