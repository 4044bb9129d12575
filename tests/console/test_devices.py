"""The devices in the cluster view of a hub."""

import re
import signal

import pytest
from console_stage import config, op
from http_client import HTTP, rule
from hubs import SHOPS, Chain
from playwright.sync_api import expect
from real_nodes import Node


@pytest.fixture
def chain(tmp_path_factory, request):
    """The optional parameter replaces the timers."""
    with Chain(tmp_path_factory.mktemp("n")) as nodes:
        nodes.timers = getattr(request, "param", nodes.timers)
        yield nodes


@pytest.fixture
def node(chain):
    return chain.hub(SHOPS + rule("operator", "operate") + HTTP)


def invite(hub, names):
    for name in names:
        hub.ask("invite_device", name=name)


def listed_names(page):
    return page.locator(".devices tbody .name")


# The hub waits longer than the test for the stopped device, which therefore stays behind.
@pytest.mark.parametrize("chain", ['peer_timeout_ms = "1h"\n'], indirect=True)
def test_the_view_shows_which_devices_are_behind_since_when_and_why(chain, node, page, visit):
    with chain.enrol(node, "shop-a"), chain.enrol(node, "shop-b") as stalled:
        invite(node, ["shop-c", "shop-d"])
        node.ask("revoke_device", name="shop-d")
        for name in ["shop-a", "shop-b"]:
            node.wait_for_state(name, "synced")
        visit("cluster")
        summary = page.get_by_label("Devices by state").get_by_role("link")
        expect(summary.last).to_have_text("2 synced")

        stalled.suspend()
        node.ask("apply", space="catalogue", ops=[op("add", "/n")])
        counts = ["1 behind", "0 offline", "1 invited", "1 revoked", "0 elsewhere", "1 synced"]
        expect(summary).to_have_text(["4 in total", *counts])
        expect(listed_names(page)).to_have_text(["shop-b", "shop-c", "shop-d", "shop-a"])
        expect(page.locator(".devices tbody tr").first.locator("td")).to_have_text(
            ["shop-b", "behind", re.compile(r"\d\d:\d\d:\d\d"), "1 write", "hub", re.compile("^it")]
        )

        page.get_by_title("Sort by since").click()
        expect(listed_names(page)).to_have_text(
            [re.compile("shop-[ab]")] * 2 + ["shop-c", "shop-d"]
        )

        page.get_by_role("link", name="1 behind").click()
        expect(listed_names(page)).to_have_text(["shop-b"])
        stalled.process.send_signal(signal.SIGCONT)
        expect(page.locator(".devices")).to_contain_text("No device matches")


def test_a_stopped_device_is_offline(chain, node, page, visit):
    with chain.enrol(node, "shop-a") as device:
        node.wait_for_state("shop-a", "synced")
        device.stop()
    visit("cluster?state=offline")
    expect(page.locator(".devices tbody tr")).to_contain_text(
        re.compile(r"shop-aoffline.*\d\d:\d\d:\d\d.*hubit is not connected to any hub")
    )


def test_an_offline_device_shows_the_writes_that_it_lacks(chain, node, page, visit):
    with chain.enrol(node, "shop-a") as device:
        node.put("catalogue", "/received", 1)
        device.wait_for("catalogue", "/received", 1)
        node.wait_for_state("shop-a", "synced")
        device.stop()
    node.wait_for_state("shop-a", "offline")
    visit("cluster")
    for lag in "1 write", "2 writes":
        node.write("catalogue", op("add", "/n"))
        expect(page.locator(".devices tbody td").nth(3)).to_have_text(lag)


def test_a_large_fleet_is_sorted_filtered_and_shown_in_parts(node, page, visit):
    names = [f"shop-{number:03}" for number in range(300)]
    invite(node, names)
    for name in names:
        node.ask("open", space=name)
    node.ask("revoke_device", name="shop-000")
    visit("cluster")
    expect(listed_names(page)).to_have_text(names[1:26])
    spaces = page.locator(".spaces")
    expect(spaces).to_contain_text(re.compile("30[23] awake, 0 dormant"))
    expect(spaces.locator("tbody tr")).to_have_count(20)

    page.get_by_title("Sort by name").click()
    expect(listed_names(page)).to_have_text(names[:25])
    page.get_by_role("link", name="Show more").click()
    expect(listed_names(page)).to_have_text(names[:100])
    expect(page.locator(".devices")).to_contain_text("100 of 300 matching devices")

    page.keyboard.type("/-29")
    expect(listed_names(page)).to_have_text(names[290:])
    search = page.get_by_label("Filter devices by name")
    node.ask("revoke_device", name="shop-290")
    expect(page.get_by_role("link", name="2 revoked")).to_be_visible()
    expect(search).to_be_focused()
    search.fill("*99")
    page.wait_for_url(re.compile(r"names=\*99"))
    page.reload()
    expect(listed_names(page)).to_have_text(["shop-099", "shop-199", "shop-299"])
    expect(search).to_have_value("*99")


def test_invalid_parameters_get_their_defaults(node, page, visit):
    invite(node, ["shop-a"])
    visit("cluster?state=lost&sort=colour&rows=-1")
    expect(listed_names(page)).to_have_text(["shop-a"])


def test_a_name_stays_text_and_fits_a_phone(node, page, visit):
    markup = 'shop-<img src=x onerror="alert(1)">'
    invite(node, [f"{markup}\u202e&#{'W' * 90}", "shop-plain"])
    page.set_viewport_size({"width": 360, "height": 740})
    visit("cluster")
    page.get_by_label("Filter devices by name").fill("\u202e&#")
    expect(listed_names(page)).to_have_text([f"{markup}U+202E&#{'W' * 90}"])
    assert page.locator("main img").count() == 0
    boxes = page.locator("html, main, .devices .table")
    assert boxes.evaluate_all("all => all.every(one => one.scrollWidth <= one.clientWidth)")


def test_a_node_without_devices_shows_no_list(tmp_path_factory, page):
    with Node(tmp_path_factory.mktemp("n"), "a", config()) as plain:
        page.goto(plain.ask("ticket")["url"])
        page.get_by_role("link", name="Cluster").click()
        expect(page.locator(".tiles")).to_be_visible()
        expect(page.locator(".devices .stack")).to_have_attribute("aria-busy", "false")
        expect(page.locator(".devices")).to_be_hidden()
