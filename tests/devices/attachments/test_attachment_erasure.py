"""What `erase` destroys in a space without a history."""

from attached import ON_DEMAND, arrives, content, download, files, refusal, upload
from real_nodes import put, wait_until


def erase(node, path):
    """Returns when all members have reported completion."""
    node.ask("erase", space="s", path=path)
    wait_until(lambda: not any(one["open"] for one in node.ask("erasures", space="s")["erasures"]))


def test_content_that_the_path_referred_to_earlier_is_erased_everywhere(fleet):
    a, b = fleet.add("a"), fleet.add("b")
    replaced = upload(a, content(1), "/users/u17/photo")
    current = upload(a, content(2), "/users/u17/photo")
    removed = upload(a, content(3))
    a.write(put("/users/u17/mail", [{"text": f"see {removed}"}]))
    a.write({"op": "delete", "path": "/users/u17/mail"})
    shared = upload(a, content(4), "/users/u17/logo")
    a.write(put("/users/u17/logo", "none"), put("/logo", shared))
    for reference in replaced, current, removed, shared:
        arrives(b, reference)
    fleet.agree()
    b.stop()
    b.start()

    erase(b, "/users/u17")
    for node in a, b:
        assert files(node) == files(node, shared) != []
        assert refusal(node, replaced)["code"] == "expired"


def test_unrelated_content_without_a_known_reference_survives(fleet):
    a, b = fleet.add("a"), fleet.add("b", space=ON_DEMAND)
    copied = upload(a, content(1), "/users/u1/photo")
    unused = upload(a, content(2))
    erased = upload(a, content(3), "/users/u17/photo")
    fleet.agree()
    a.ask("link", peer="b", up=False)
    b.write(put("/album", copied))
    a.write(put("/users/u1/photo", "none"), put("/users/u17/photo", "none"))
    a.ask("erase", space="s", path="/users/u17")
    wait_until(lambda: "a" not in a.ask("erasures", space="s")["erasures"][0]["open"])
    assert not files(a, erased)
    a.ask("link", peer="b", up=True)
    fleet.agree()
    assert [download(b, one) for one in (copied, unused)] == [content(1), content(2)]


def test_a_reference_that_is_the_erased_name_is_erased(fleet):
    a = fleet.add("a")
    reference = upload(a, content(1))
    a.write(put("/files", {reference: 1}))
    erase(a, "/files/" + reference.replace(":", "%3A"))
    assert not files(a)
