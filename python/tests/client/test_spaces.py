"""Closing, dropping and deleting spaces."""

import asyncio

import pytest

import rejoin
from rejoin.errors import NotFound


def test_a_closed_space_is_loaded_again(node, space):
    space["kept"] = "yes"
    node.close_space(space.name)
    assert space.get("kept") == "yes"


def test_a_deleted_space_is_not_created_again_by_its_handles(node, space):
    space["gone"] = "soon"
    asyncio.run(node.aio.delete_space(space.name))
    with pytest.raises(NotFound, match="was deleted"):
        space["gone"] = "back"
    with pytest.raises(NotFound, match="was deleted"):
        node.space(space.name)


def test_a_dropped_space_stays_on_the_peer(tmp_path):
    with (
        rejoin.open(tmp_path / "hub", name="hub", listen="tcp://127.0.0.1:*") as hub,
        rejoin.open(tmp_path / "edge", name="edge", peers={"hub": hub.endpoint}) as edge,
    ):
        kept = hub.space("orders")
        edge.space("orders", wait=1)["first"] = "tea"
        with pytest.raises(NotFound, match="not a connected peer"):
            edge.drop_space("orders", peer="elsewhere")
        edge.drop_space("orders", peer="hub")
        assert edge.call("spaces")["spaces"] == []
        assert kept.get("first") == "tea"
