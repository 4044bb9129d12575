"""Trees whose nodes can be moved concurrently."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from rejoin._data.history import MISSING
from rejoin._data.paths import escape
from rejoin._data.ref import Inside, Sized, writes
from rejoin._data.sequences import place_inside
from rejoin._data.values import pack
from rejoin._link.modes import M, Sync
from rejoin._link.wire import Json, Steps, given

if TYPE_CHECKING:
    from rejoin._data.containers import Place


@dataclass(frozen=True)
class TreeNode:
    """A node of a tree. `parent` is empty for a top-level node."""

    name: str
    parent: str
    properties: dict[str, Any]


class Tree(Sized[list[TreeNode], M]):
    """A tree in which concurrent moves never form a cycle. Its value lists parents first."""

    _nothing = None

    def __getitem__(self, name: str) -> Place[M]:
        """Return a reference to the properties of a node."""
        escape(name)  # checks its type

        def read() -> Steps[Any]:
            nodes = self._value_of((yield from self._read()))
            return next((node.properties for node in nodes if node.name == name), MISSING)

        return place_inside(self, Inside(self, name, self._op("within_node", name=name)[0], read))

    def __contains__(self: Tree[Sync], name: object) -> bool:
        return name in iter(self)

    @writes
    def add(self, name: str, parent: str = "", index: int | None = None) -> list[Json]:
        """Create a node below `parent`, by default as its last child."""
        return self._op("create_node", **given(name=name, parent=parent, index=index))

    @writes
    def move(self, name: str, parent: str = "", index: int | None = None) -> list[Json]:
        """Move a node and its subtree below `parent`."""
        return self._op("move_node", **given(name=name, parent=parent, index=index))

    @writes
    def remove(self, name: str) -> list[Json]:
        """Remove a node and its subtree."""
        return self._op("remove_node", name=name)

    def _elements(self) -> Steps[Iterable[Any]]:
        return [node.name for node in self._value_of((yield from self._read()))]

    def _to_json(self, value: Any) -> Any:
        if not isinstance(value, (list, tuple)) or not all(isinstance(n, TreeNode) for n in value):
            return super()._to_json(value)
        nodes = [
            given(name=node.name, parent=node.parent or None, properties=node.properties or None)
            for node in value
        ]
        return {"$tree": pack(nodes, self.path)}

    def _convert(self, value: Any) -> list[TreeNode]:
        return [
            TreeNode(node["name"], node.get("parent", ""), node.get("properties", {}))
            for node in (value["$tree"] if value else ())
        ]
