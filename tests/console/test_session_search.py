"""The session list's search, with the full-text index."""

from console_stage import turn, write
from playwright.sync_api import expect


def test_the_index_finds_words_in_any_order_and_spelling(node, page, visit):
    write(node, turn("trip/1", "user", "Hello."), turn("trip/1", "user", "<i>Café</i> in Zürich"))
    write(node, turn("other", "user", "Good morning."))
    visit("sessions")
    page.get_by_label("Search sessions").fill("zurich cafe")
    expect(page.get_by_text("No session matches")).to_be_visible()
    page.get_by_role("button", name="Index sessions").click()
    expect(page.locator(".line mark")).to_have_text(["Café", "Zürich"])
    expect(page.locator(".line")).to_contain_text("2 turns")
    expect(page.locator(".line .gist")).to_have_text("<i>Café</i> in Zürich")
    assert "turn=2" in page.locator(".line").get_attribute("href")
    page.get_by_label("Search sessions").fill("othe")
    expect(page.locator(".line .name")).to_have_text(["other"])
