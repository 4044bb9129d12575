// A node of a document's tree: a cell, and where it stands.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include "cells/cell.h"
#include "rejoin/crdt/hash.h"
#include "rejoin/crdt/path.h"
#include "rejoin/crdt/types/cell.h"

namespace rejoin {

using NodeIndex = std::uint32_t;
inline constexpr NodeIndex no_node = NodeRef::none;

struct Node {
  StateHash path_hash;
  NodeIndex parent = no_node;
  NodeIndex first_child = no_node;
  NodeIndex next_sibling = no_node;
  NodeIndex previous_sibling = no_node;
  std::uint32_t generation = 0;
  std::uint32_t live = 0;  // live cells here and below
  Type type = Type::map;
  bool in_use = false;
  bool dirty = false;            // stored form out of date
  bool stored = false;           // a stored form exists, so that freeing it must delete a row
  bool changed = false;          // reported by take_changes
  bool doomed = false;           // in the list of nodes that may have become empty
  bool split = false;            // its children are loaded and evicted separately
  bool partial = false;          // some of them may be evicted
  std::uint32_t saved_at = 0;    // the transaction epoch that saved it for undo
  bool awaits_prune = false;     // in the list of nodes where stability may let something go
  bool awaits_settling = false;  // the same, of elements of a sequence
  bool has_memo = false;         // in Memos
  bool used = false;             // since the last attempt to evict it
  Value key;
  [[no_unique_address]] Cell cell;  // the following flags take its padding
  bool shares_name = false;         // its map has a resident child of that name and another type
  bool is_name_loaded = false;      // no such child is evicted
  bool has_float_parts = false;     // or has had them
  std::unique_ptr<CellExtra> extra;
};

// The counters in the map that holds the fractional amounts of a number (names/number.h).
inline constexpr std::array<std::string_view, 3> float_part_names = {"rejoin.units", "rejoin.nanos",
                                                                     "rejoin.attos"};
inline bool is_float_part(Type type, const Value& key) {
  return type == Type::counter && std::ranges::count(float_part_names, key.contents()) > 0;
}
// A part has at most two live cells, so a large map needs no lookups on disk.
inline bool may_have_float_parts(const Node& node) {
  return node.has_float_parts ||
         (node.partial && node.type == Type::map && node.live <= 2 * float_part_names.size() + 1);
}

// Whether nothing is left of it, so that it can go.
bool is_empty(const Node& node);
// Whether its cell holds anything, shown or not.
bool has_content(const Node& node);

// Whether its stored cell has records of subtree removals.
inline bool stores_removals(const Node& node) {
  return node.extra && node.extra->stores_removals && !node.extra->removals.empty();
}

// Made when it is not there.
inline CellExtra& extra_of(Node& node) {
  if (!node.extra) node.extra = std::make_unique<CellExtra>();
  return *node.extra;
}

template <class Buffer>
auto& sequence_of(Node& node) {
  CellExtra& e = extra_of(node);
  if constexpr (std::is_same_v<Buffer, std::string>) {
    if (!e.text) e.text = std::make_unique<TextSequence>();
    return *e.text;
  } else {
    if (!e.list) e.list = std::make_unique<ListSequence>();
    return *e.list;
  }
}

// Calls use(sequence) with the list or text of a node of such a type, made when it is not there.
template <class Use>
void with_sequence(Node& node, Use use) {
  if (node.type == Type::text) {
    use(sequence_of<std::string>(node));
  } else {
    use(sequence_of<std::vector<Value>>(node));
  }
}

// The same where there is one already.
template <class Use>
void with_existing_sequence(const Node& node, Use use) {
  if (!node.extra) return;
  if (node.extra->text) {
    use(*node.extra->text);
  } else if (node.extra->list) {
    use(*node.extra->list);
  }
}

// Whether it is a sequence with segments that are not loaded.
inline bool has_stubs(const Node& node) {
  bool has = false;
  with_existing_sequence(node, [&](const auto& sequence) { has = sequence.is_partial(); });
  return has;
}

// Keeps room for what comes now and then, not for what a large import needed once.
template <class T>
void clear_and_free(std::vector<T>& list) {
  constexpr std::size_t kept_max = 1u << 16;
  list.clear();
  if (list.capacity() > kept_max) list.shrink_to_fit();
}

}  // namespace rejoin
