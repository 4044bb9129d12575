// A tree's nodes as their cells have them.
#pragma once

#include "cells/latest.h"
#include "cells/tree_place.h"
#include "store/store.h"
#include "types/tree/tree_shape.h"

namespace rejoin {

// The place that counts, of a node's cell; null where the node has none.
inline const Entry* place_entry(const Store& store, NodeIndex cell) {
  return cell == no_node ? nullptr
                         : latest(store.writers, std::get<Entries>(store.tree.node(cell).cell));
}

inline TreePlace place_of(const Entry* entry) {
  return entry == nullptr ? TreePlace{} : decode_tree_place(entry->value.as_bytes()).value();
}

// The place (element) or properties (map) of a node; no_node where there is none.
inline NodeIndex live_child(const Store& store, NodeIndex tree, Type type, const Value& name) {
  const NodeIndex child = store.tree.find_child(tree, type, name);
  return child != no_node && store.tree.node(child).live > 0 ? child : no_node;
}

// Of a node that is there, and has a place. A node exists by its properties, from create() on; one
// that was moved while others removed it has nothing but the place where it went.
inline NodeIndex placed_child(const Store& store, NodeIndex tree, const Value& name) {
  const NodeIndex cell = live_child(store, tree, Type::element, name);
  if (cell == no_node || !is_place_of_existing(place_entry(store, cell)->value.as_bytes())) {
    return cell;
  }
  const bool exists = live_child(store, tree, Type::map, name) != no_node;
  return exists ? cell : no_node;
}

// Calls `visit` once a node of the tree: with its place, or with its properties where it has no
// place, since it was removed while something was written in it.
template <class Visit>
void for_each_node(const Store& store, NodeIndex tree, Visit visit) {
  store.tree.for_each_child(tree, [&](NodeIndex c) {
    const Node& child = store.tree.node(c);
    if (child.live == 0) return;
    const NodeIndex placed = placed_child(store, tree, child.key);
    if (placed == no_node ? child.type == Type::map : placed == c) visit(c);
  });
}

// Valid until the document changes.
TreeShape shape_of(const Store* store, NodeIndex tree);

}  // namespace rejoin
