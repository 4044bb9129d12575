"""Attachments in the state view."""

from base64 import b64encode
from pathlib import Path

from playwright.sync_api import expect
from real_nodes import ROOT, put

SVG = b'<svg xmlns="http://www.w3.org/2000/svg" onload="document.title = 1"/>'


def show(node, visit, content):
    space = node.ask("spaces")["spaces"][-1]["name"]
    reference = node.ask("upload", space=space, data=b64encode(content).decode())["reference"]
    node.ask("apply", space=space, ops=[put("/files/one", reference)])
    visit(f"state?space={space}&path=/files")


def test_an_image_has_a_preview(node, page, visit):
    show(node, visit, (ROOT / "docs/images/console.png").read_bytes())
    page.get_by_role("button", name="Preview").click()
    expect(page.get_by_alt_text("Attachment")).to_have_js_property("complete", True)
    assert page.get_by_alt_text("Attachment").evaluate("image => image.naturalWidth") > 100


def test_active_content_is_only_a_download(node, page, visit):
    show(node, visit, SVG)
    page.get_by_role("button", name="Preview").click()
    expect(page.get_by_text("Only PNG, JPEG")).to_be_visible()
    with page.expect_download() as download:
        page.get_by_role("button", name="Download").click()
    assert Path(download.value.path()).read_bytes() == SVG
    assert "." not in download.value.suggested_filename
