"""Finding a path or a space."""

import pytest
from console_stage import config, op, write
from http_client import rule
from playwright.sync_api import expect


@pytest.mark.parametrize(
    ("typed", "stored"),
    [
        ("/redis/user:1", "/redis/user%3A1"),
        ("redis/app:user:1/", "/redis/app%3Auser%3A1"),
        ("/user:1/name", "/user%3A1/name"),
        ("/redis/register:user:1", "/redis/user%3A1"),
        ("/redis/user%3A1", "/redis/user%3A1"),
        ("/redis/counter:visits", "/redis/counter%3Avisits"),
        ("/redis/:1", "/redis/%3A1"),
        ("/sale/50%", "/sale/50%25"),
    ],
)
def test_go_to_a_path_takes_names_as_people_type_them(node, page, visit, typed, stored):
    write(node, op("set", stored, value="found"))
    visit("state")
    page.get_by_label("Go to a path").fill(typed)
    page.keyboard.press("Enter")
    expect(page.locator(".entry").first).to_contain_text("found")


def test_a_link_may_have_a_colon_in_a_name(node, page, visit):
    write(node, op("set", "/redis/user%3A1", value="found"))
    visit("time?path=/redis/user:1")
    expect(page.locator(".snapshot")).to_have_text("found")
    expect(page.locator(".crumbs")).to_contain_text("user:1")


def test_the_space_menu_follows_the_node(node, page, visit):
    visit("state")
    menu = page.get_by_label("Space", exact=True)
    expect(menu.locator("option")).to_have_text(["plain", "sessions"])
    node.ask("open", space="orders")
    expect(menu.locator("option")).to_have_text(["orders", "plain", "sessions"])
    node.ask("delete_space", space="orders")
    expect(menu.locator("option")).to_have_text(["plain", "sessions"])
    expect(menu).to_have_value("sessions")

    expect(page.get_by_title("Find a space")).to_be_hidden()
    for number in range(30):
        node.ask("open", space=f"a-{number}")
    expect(page.get_by_title("Find a space")).to_be_visible()
    expect(menu).to_have_value("sessions")


def test_the_first_space_is_opened_when_it_appears(node, page, visit):
    node.configure(config() + rule("ann", "read", "shop-*"))
    node.reload()
    visit("state", "ann")
    expect(page.locator("main")).to_contain_text("No spaces")
    node.ask("open", space="shop-1")
    expect(page.locator(".crumbs")).to_have_text("space shop-1")


@pytest.mark.parametrize("view", ["sessions", "threads", "time", "branches", "state"])
def test_a_denied_link_names_the_spaces_of_the_token(node, page, visit, view):
    node.configure(config() + rule("ann", "read", "plain shop-*"))
    node.reload()
    visit(f"{view}?space=sessions", "ann")
    denial = page.locator(".empty", has_text="Access denied").first
    expect(denial).to_contain_text("Your token can access these spaces: plain, shop-*")
    denial.get_by_role("link", name="plain").click()
    expect(page.get_by_label("Space", exact=True)).to_have_value("plain")
    expect(page.get_by_text("Access denied")).to_have_count(0)
