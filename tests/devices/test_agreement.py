"""`Fleet.agree`, the convergence check that other tests rely on."""

import pytest
from real_nodes import put


def test_a_write_after_the_clocks_were_compared_is_no_divergence(fleet, monkeypatch):
    first, last = fleet.add("first"), fleet.add("last")
    last.ask("link", peer="first", up=False)
    read = last.space

    def read_and_write():
        status = read()
        last.write(put("/later", 1))
        return status

    monkeypatch.setattr(last, "space", read_and_write)
    fleet.agree()
    assert first.space()["hash"] != read()["hash"]


def test_different_hashes_at_equal_clocks_fail(fleet, monkeypatch):
    fleet.add("first")
    last = fleet.add("last")
    read = last.space
    monkeypatch.setattr(last, "space", lambda: read() | {"hash": "corrupt"})
    with pytest.raises(AssertionError, match="corrupt"):
        fleet.agree()
