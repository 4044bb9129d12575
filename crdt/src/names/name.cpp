#include "names/name.h"

#include <algorithm>
#include <utility>

#include "cells/latest.h"
#include "rejoin/crdt/reserved.h"

namespace rejoin {

Name::Name(const Store& store, NodeIndex map, const Value& key) : store_(store) {
  if (map == no_node) return;
  for (const NodeIndex cell : store.tree.find_name(map, key)) {
    if (store.tree.node(cell).live > 0) held_.push_back(cell);
  }
  if (!held_.empty()) choose();
}

Name::Name(const Store& store, NodeIndex cell)
    : Name(store, store.tree.node(cell).parent, store.tree.node(cell).key) {}

Name::Name(const Store& store, const Path& path)
    : Name(store, store.tree.find(path.parent()), path.steps().back().key) {}

void Name::choose() {
  NodeIndex assigned = no_node;
  for (const NodeIndex cell : held_) {
    if (!store_.expiries.shows(cell)) continue;
    const Node& node = store_.tree.node(cell);
    if (node.type == Type::counter) {
      number_.integers = cell;
      continue;
    }
    if (node.type == Type::reg) assigned = cell;
    if (const std::uint32_t parts = live_float_cells(store_, cell); parts > 0) {
      number_.fractions = cell;
      if (node.live == parts + (store_.tree.is_live(node) ? 1 : 0)) continue;
    }
    values_.push_back(cell);
  }
  if (number_.has_increments()) {
    if (assigned != no_node && number_.accepts(register_value(store_, assigned))) {
      number_.assigned = assigned;
      values_.erase(std::ranges::find(values_, assigned));
    }
    type_ = Type::counter;
    cell_ = number_.integers != no_node ? number_.integers : number_.fractions;
  }
  // Empty values lose to all others, and otherwise the order of the types decides.
  const bool has_rivals = values_.size() + (type_ ? 1 : 0) > 1;
  std::pair best(!type_, type_.value_or(Type{UINT8_MAX}));
  for (const NodeIndex cell : values_) {
    const std::pair rank(has_rivals && is_empty(cell), store_.tree.node(cell).type);
    if (rank >= best) continue;
    best = rank;
    type_ = rank.second;
    cell_ = cell;
  }
}

bool Name::is_empty(NodeIndex cell) const {
  const Node& node = store_.tree.node(cell);
  if (node.type == Type::reg) {
    const Value& value = register_value(store_, cell);
    return value.is_null() || value == Value(false) || value == Value(0) || value == Value("");
  }
  if (!is_container(node.type)) return false;
  bool has_elements = false;
  with_existing_sequence(node,
                         [&](const auto& sequence) { has_elements = sequence.live_count() > 0; });
  return !has_elements && node.live == (store_.tree.is_live(node) ? 1U : 0U);
}

NodeIndex Name::cell_as(Type type) const {
  if (type_ == type) return cell_;
  if (type == Type::reg || type == Type::counter) return is_counter() || number() ? cell_ : no_node;
  const bool is_flag = type == Type::enable_flag || type == Type::disable_flag;
  return is_flag && type_ == Type::reg && register_value(store_, cell_).is_bool() ? cell_ : no_node;
}

bool Name::is_counter_cell(NodeIndex cell) const {
  return number_.has_increments() && number_.contains(cell) &&
         std::ranges::count(values_, cell) == 0;
}

std::optional<Number> Name::number() const {
  if (is_counter()) return number_.total(store_);
  if (type_ != Type::reg) return std::nullopt;
  const Value& value = register_value(store_, cell_);
  const std::optional<Number> number = Number::of(value);
  // A string such as "007" is not meant as a number.
  const bool is_other_text =
      number && value.is_string() && number->exact.to_string() != value.as_string();
  return is_other_text ? std::nullopt : number;
}

bool Name::is_placeholder_for(Type type) const {
  if (!type_) return true;
  if (!is_empty(cell_)) return false;
  const bool is_unordered = type == Type::tree || type == Type::sorted_set;
  if (type_ == Type::map) return is_unordered;
  if (type_ == Type::list) {
    return is_unordered || type == Type::set || type == Type::remove_wins_set || type == Type::log;
  }
  if (type_ != Type::reg) return false;
  const Value& value = register_value(store_, cell_);
  return value.is_null() || (value.is_string() && type == Type::text) ||
         (value.is_integer() && type == Type::bounded_counter);
}

Namesakes Name::losers() const {
  Namesakes losers = values_;
  if (type_ && !is_counter()) losers.erase(std::ranges::find(losers, cell_));
  return losers;
}

bool stands_for_name(const Store& store, NodeIndex child) {
  const Node& node = store.tree.node(child);
  if (!store.expiries.lists(child) || is_float_part(node.type, node.key)) return false;
  return !node.shares_name || Name(store, child).cell() == child;
}

NodeIndex find_value(const Store& store, const Path& path) {
  const NodeIndex cell = store.tree.find(path);
  if (cell != no_node && store.expiries.shows(cell)) return cell;
  const bool has_aliases = is_name(path) && path.type() != Type::map &&
                           !is_system_name(path.steps().front().key.contents());
  return has_aliases ? Name(store, path).cell_as(path.type()) : no_node;
}

}  // namespace rejoin
