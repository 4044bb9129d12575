"""A store or a config of a later release is refused, and nothing is changed."""

import pytest
from fleet import Fleet
from real_nodes import put

FULL = 'history = "full"'


@pytest.mark.parametrize("file", ["rejoin.db", "history.db"])
def test_a_store_of_a_newer_release_is_refused_and_kept(fleet: Fleet, file: str) -> None:
    node = fleet.add("a", "set_aside_damaged_store = true", space=FULL)
    node.write(put("/kept", 1))
    node.stop()
    [(version,)] = node.sql("PRAGMA user_version", file)
    newer = version + 1
    node.sql(f"PRAGMA user_version = {newer}", file)
    before = (node.directory / file).read_bytes()
    refusal = node.refusal()
    assert f"has format {newer}" in refusal and "a newer release wrote it" in refusal
    assert (node.directory / file).read_bytes() == before


def test_a_config_of_a_newer_release_changes_nothing(fleet: Fleet) -> None:
    node = fleet.add("a")
    node.configure("telepathy = true\n")
    node.reload()
    node.write(put("/kept", 1))
    node.stop()
    for said in node.log(), node.refusal():
        assert "telepathy: unknown key" in said and "for a newer release" in said
