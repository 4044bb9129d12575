"""The console on a node with many dormant spaces."""

from collections.abc import Callable, Iterator

import pytest
from console_stage import config
from many_spaces import DORMANCY, create_spaces, times_woken, wait_for_dormancy
from playwright.sync_api import Page, Request, expect
from real_nodes import Node

NAMES = [f"a-{number:03}" for number in range(250)]


@pytest.fixture
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    with Node(tmp_path_factory.mktemp("n"), "frankfurt", DORMANCY + config()) as frankfurt:
        create_spaces(frankfurt, NAMES)
        wait_for_dormancy(frankfurt)
        yield frankfurt


def test_the_cluster_view_pages_through_spaces_without_waking_them(
    node: Node, page: Page, visit: Callable[..., None]
) -> None:
    limits = []

    def note(request: Request) -> None:
        if request.url.endswith(("/v1/spaces", "/v1/status")):
            limits.append(request.post_data_json.get("limit"))

    page.on("request", note)
    woken = times_woken(node)
    visit("cluster")
    card = page.locator(".spaces")
    names = card.locator("tbody a")
    expect(names).to_have_text(NAMES[:20])
    expect(card.locator(".badge")).to_have_text(["dormant"] * 20)
    expect(card).to_contain_text("0 awake, 252 dormant")
    expect(page.get_by_label("Space", exact=True)).to_have_value("sessions")
    card.get_by_role("button", name="Next").click()
    expect(names).to_have_text(NAMES[20:40])
    card.get_by_role("button", name="Previous").click()
    expect(names).to_have_text(NAMES[:20])
    card.get_by_label("Filter spaces by name").fill("a-24")
    expect(names).to_have_text(NAMES[240:])

    node.ask("open", space="a-24-memory", durable=False)
    expect(names).to_have_count(11)  # after a poll
    card.get_by_label("Awake only").check()
    expect(names).to_have_text(["a-24-memory"])
    assert times_woken(node) == woken
    assert all(limit and limit <= 200 for limit in limits)


def test_any_space_can_be_found_and_opened(page: Page, visit: Callable[..., None]) -> None:
    visit("state")
    page.get_by_title("Find a space").click()
    dialog = page.get_by_role("dialog")
    dialog.get_by_label("Filter spaces by name").fill("a-2")
    expect(dialog.locator("tbody a")).to_have_text(NAMES[200:220])
    dialog.get_by_role("button", name="Next").click()
    dialog.get_by_role("link", name="a-234").click()
    expect(dialog).to_have_count(0)
    expect(page.get_by_label("Space", exact=True)).to_have_value("a-234")
    expect(page.locator("main")).to_contain_text("a-234")
