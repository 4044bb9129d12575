#include "names/number.h"

#include <algorithm>
#include <charconv>

#include "cells/counter_sum.h"
#include "cells/latest.h"

namespace rejoin {
namespace {

constexpr std::size_t number_chars_max = 40;

Number whole_number(std::int64_t integer) { return {FixedDecimal({.units = integer}), true}; }

std::optional<Number> parse_number(std::string_view text) {
  if (text.size() > number_chars_max) return std::nullopt;
  std::int64_t integer = 0;
  const auto [end, failure] = std::from_chars(text.data(), text.data() + text.size(), integer);
  if (failure == std::errc() && end == text.data() + text.size()) return whole_number(integer);
  const std::optional<FixedDecimal> decimal = FixedDecimal::parse(text);
  return decimal ? std::optional(Number{*decimal, false}) : std::nullopt;
}

std::span<const Entry> assignments_of(const Store& store, NodeIndex counter) {
  const NodeIndex base =
      counter == no_node ? no_node : store.tree.find_child(counter, Type::reg, Value(set_to));
  if (base == no_node) return {};
  const auto& entries = std::get<Entries>(store.tree.node(base).cell);
  return {entries.data(), entries.size()};
}

std::span<const CounterEntry> shares_of(const Store& store, NodeIndex counter) {
  if (counter == no_node) return {};
  const auto& entries = std::get<CounterEntries>(store.tree.node(counter).cell);
  return {entries.data(), entries.size()};
}

std::int64_t amount_of(const CounterEntry& share) {
  return share.live() ? saturate(static_cast<WideSum>(share.total) - share.base) : 0;
}

// All parts are assigned in one event, so each has an entry of the same writer.
FixedDecimal assigned_fraction(const Store& store, NodeIndex map, ReplicaIndex writer) {
  FixedDecimal::Parts parts;
  for (std::size_t part = 0; part < float_part_fields.size(); ++part) {
    for (const Entry& entry : assignments_of(store, float_part(store, map, part))) {
      if (entry.replica != writer || !entry.value.is_integer()) continue;
      parts.*float_part_fields[part] = entry.value.as_integer();
    }
  }
  return FixedDecimal(parts);
}

template <class Visit>
void for_each_assignment(const Store& store, const NumberCells& cells, Visit visit) {
  const auto visit_numbers = [&](const auto& entries) {
    for (const Entry& entry : entries) {
      if (const std::optional<Number> number = Number::of(entry.value)) visit(entry, *number);
    }
  };
  if (cells.assigned != no_node) {
    visit_numbers(std::get<Entries>(store.tree.node(cells.assigned).cell));
  }
  visit_numbers(assignments_of(store, cells.integers));
  for (const Entry& entry : assignments_of(store, float_part(store, cells.fractions, 0))) {
    visit(entry, Number{assigned_fraction(store, cells.fractions, entry.replica), false});
  }
}

}  // namespace

std::optional<Number> Number::of(const Value& value) {
  if (value.is_integer()) return whole_number(value.as_integer());
  if (value.is_string()) return parse_number(value.as_string());
  const auto decimal = value.is_real() ? FixedDecimal::of(value.as_real()) : std::nullopt;
  return decimal ? std::optional(Number{*decimal, false}) : std::nullopt;
}

Value Number::value() const {
  return is_integer ? Value(exact.parts().units) : Value(exact.to_double());
}

NodeIndex float_part(const Store& store, NodeIndex map, std::size_t part) {
  if (map == no_node) return no_node;
  // Most such maps have no other children, and comparing three names is quicker than a lookup.
  NodeIndex child = store.tree.node(map).first_child;
  for (std::size_t seen = 0; seen < float_part_names.size() && child != no_node; ++seen) {
    const Node& node = store.tree.node(child);
    if (node.type == Type::counter && node.key.contents() == float_part_names[part]) return child;
    child = node.next_sibling;
  }
  if (child == no_node && !store.tree.node(map).partial) return no_node;
  return store.tree.find_child(map, Type::counter, Value(float_part_names[part]));
}

std::uint32_t live_float_cells(const Store& store, NodeIndex map) {
  std::uint32_t live = 0;
  if (!may_have_float_parts(store.tree.node(map))) return live;
  const std::uint32_t all = store.tree.node(map).live;
  for (std::size_t part = 0; part < float_part_names.size() && live < all; ++part) {
    const NodeIndex counter = float_part(store, map, part);
    if (counter != no_node) live += store.tree.node(counter).live;
  }
  return live;
}

bool is_float_map(const Store& store, NodeIndex cell) {
  const std::uint32_t parts = live_float_cells(store, cell);
  const Node& node = store.tree.node(cell);
  return parts > 0 && node.live == parts + (store.tree.is_live(node) ? 1 : 0);
}

bool NumberCells::accepts(const Value& value) const {
  return Number::of(value) || is_spelling(value);
}

bool NumberCells::is_spelling(const Value& value) const {
  return fractions != no_node && value.is_bytes() && parse_number(value.as_bytes());
}

Number NumberCells::total(const Store& store) const {
  Number total;
  const Entry* last = nullptr;
  for_each_assignment(store, *this, [&](const Entry& entry, const Number& number) {
    if (last != nullptr && is_earlier(store.writers, entry, *last)) return;
    last = &entry;
    total = number;
  });
  const auto sum = [&](NodeIndex counter) {
    return counter == no_node ? 0 : sum_of(std::get<CounterEntries>(store.tree.node(counter).cell));
  };
  total.exact = total.exact + FixedDecimal({.units = sum(integers)});
  if (fractions == no_node) return total;
  FixedDecimal::Parts parts;
  for (std::size_t part = 0; part < float_part_fields.size(); ++part) {
    parts.*float_part_fields[part] = sum(float_part(store, fractions, part));
  }
  return {total.exact + FixedDecimal(parts), false};
}

std::vector<Entry> NumberCells::assignments(const Store& store) const {
  std::vector<Entry> all;
  for_each_assignment(store, *this, [&](const Entry& entry, const Number& number) {
    all.push_back({entry.sequence, entry.replica, entry.time, number.value()});
  });
  std::ranges::sort(
      all, [&](const Entry& a, const Entry& b) { return is_earlier(store.writers, a, b); });
  return all;
}

std::vector<Entry> NumberCells::increments(const Store& store) const {
  std::vector<Entry> all;
  for (const CounterEntry& share : shares_of(store, integers)) {
    if (share.live()) all.push_back({share.sequence, share.replica, {}, Value(amount_of(share))});
  }
  // Every fractional increment writes the first part.
  for (const CounterEntry& first : shares_of(store, float_part(store, fractions, 0))) {
    if (!first.live()) continue;
    FixedDecimal::Parts parts;
    for (std::size_t part = 0; part < float_part_fields.size(); ++part) {
      for (const CounterEntry& share : shares_of(store, float_part(store, fractions, part))) {
        if (share.replica == first.replica) parts.*float_part_fields[part] = amount_of(share);
      }
    }
    all.push_back({first.sequence, first.replica, {}, Value(FixedDecimal(parts).to_double())});
  }
  return all;
}

}  // namespace rejoin
