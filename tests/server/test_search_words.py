"""Prefixes, and words next to signs."""

import sqlite3
from contextlib import closing

import pytest
from real_nodes import put

INDEX = {"space": "s", "index": "i"}


class Texts:
    def __init__(self, node, stemming):
        self.node = node
        definition = {"path": "/n/*", "text": ["/"], "stemming": stemming}
        node.ask("create_index", **INDEX, definition=definition)

    def store(self, *texts):
        items = {str(number): text for number, text in enumerate(texts)}
        self.node.ask("apply", space="s", ops=[put("/n", items)])

    def find(self, text, match="fts5", **fields):
        """Return the snippets of the hits, with brackets around the matches."""
        page = self.node.ask(
            "search", **INDEX, text=text, match=match, limit=100, timeout_ms=60_000, **fields
        )
        return {
            "".join(f"[{part['text']}]" if part["match"] else part["text"] for part in snippet)
            for snippet in (hit["snippet"] for hit in page["hits"])
        }


@pytest.fixture(params=["english", "none"])
def texts(node, request):
    return Texts(node, request.param)


def test_every_prefix_finds_and_marks_its_word(texts):
    words = ["payment", "running", "happy", "Reservations", "skies", "hoping", "Cafés", "Boxes™"]
    texts.store(*(f"1 {word} 2" for word in words))
    for word in words:
        for size in range(1, len(word) + 1):
            assert f"1 [{word}] 2" in texts.find(word[:size] + "*"), word[:size]


def test_a_prefix_works_in_every_kind_of_query(texts):
    texts.store("running payments", "payments running", "runway")
    assert texts.find("runni*") == {"[running] payments", "payments [running]"}
    assert texts.find("running*", path="/n") == {"[running] payments", "payments [running]"}
    assert texts.find('"running pay"*') == {"[running payments]"}
    assert texts.find("runni* + pay*") == {"[running payments]"}
    assert texts.find('"runni pay"*') == set()
    assert texts.find("^pay*") == {"[payments] running"}
    assert texts.find("run* NOT pay*") == {"[runway]"}
    assert len(texts.find("NEAR(runni* pay*, 0)")) == 2
    texts.store("walking", "runway")
    assert texts.find("runni* OR pay*") == set()


def test_prefixes_do_not_change_what_stems_match(node):
    texts = Texts(node, "english")
    texts.store("experiment", "experimental", "flight", "pay")
    assert texts.find("experimental", "any") == {"[experimental]"}  # its stem is "experiment"
    assert texts.find("flights*") == {"[flight]"}
    assert texts.find("paying", "any") == {"[pay]"}


def test_a_word_counts_once_although_a_prefix_matches_two_of_its_forms(node):
    Texts(node, "english").store("runs", "runt")
    for path in ["/", "/n"]:
        first, second = node.ask("search", **INDEX, text="ru*", match="fts5", path=path)["hits"]
        assert first["score"] == second["score"]


def test_a_sign_does_not_hide_the_word_next_to_it(texts):
    signs = [*"™℠®¹₂ⁿªᵃ①❶Ⓡ№℡㎏₨Ⅳℹ", "¹²", "ᵀᴹ", "™\ufe0f", "\U0001f16a", "\U0001faff"]
    phrases = {
        "Foldbox{}": "a foldbox crate",
        "{}Foldbox": "a foldbox crate",
        "Foldbox{}Pro": "a foldbox",
    }
    for pattern, phrase in phrases.items():
        words = [pattern.format(sign) for sign in signs]
        texts.store(*(f"a {word} crate" for word in words))
        for match in ["any", "all", "phrase", "fts5"]:
            assert len(texts.find("foldbox", match)) == len(words), (pattern, match)
        assert len(texts.find(phrase, "phrase")) == len(words), pattern
        for word in words:
            hits = {hit.replace("[", "").replace("]", "") for hit in texts.find(word, "all")}
            assert f"a {word} crate" in hits


def test_signs_keep_their_meaning(texts):
    for text, found, not_found in [
        ("Foldbox", ["Foldbox™", "Foldbox®", "Foldbox¹"], ["™"]),
        ("Foldbox™", ["foldboxtm", "Foldbox®"], ["fold"]),
        ("Foldbox Pro Max", ["Foldbox®Pro™Max"], []),
        ("40 m²", ["m2", "m²", "m"], ["m³"]),
        ("40 km", [], ["km²"]),
        ("m2", ["m²"], ["m"]),
        ("H₂O", ["h2o"], ["H₂O₂"]),
        ("10²", ["10", "10²"], ["102"]),
        ("1½cups", ["1 1/2", "½", "cups"], ["11"]),
        ("5㎏", ["5kg", "kg"], []),
        ("20℃", ["20", "20°C"], []),
        ("ⓗⓔⓛⓛⓞ", ["hello"], ["h"]),
        ("1\ufe0f\u20e3First", ["first", "1"], []),
        ("㈱東京™タワー", ["東京", "株", "タワー"], []),
        ("девʼять", ["девʼять"], ["пʼять"]),
    ]:
        texts.store(text)
        assert [query for query in found + not_found if texts.find(query, "all")] == found, text
    texts.store("Foldbox®Pro™Max")
    assert texts.find("foldbox pro max", "phrase") == {"[Foldbox®Pro™Max]"}


def test_a_file_of_an_earlier_format_is_rebuilt_without_a_warning(node):
    texts = Texts(node, "english")
    texts.store("payment")
    assert texts.find("payment")
    node.stop()
    (file,) = (node.directory / "rejoin.search").glob("*.db")
    with closing(sqlite3.connect(file)) as database:
        database.executescript("PRAGMA user_version = 1; UPDATE items SET text = 'outdated'")
    node.start()
    assert texts.find("pay*") == {"[payment]"}
    assert "cannot update the index" not in node.log()
